using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests nodes behind interfaces without Ethernet headers. TUN devices replace those of WireGuard.</summary>
public sealed class HeaderlessTests
{
    /// <summary>
    /// Prints the path MTU after datagrams of two sizes have come back and a third one was too big for the path to the node. The larger of
    /// the two comes back in fragments.
    /// </summary>
    private const string DatagramClient = """
        import socket, sys, time
        six = ":" in sys.argv[1]
        level, discover, path_mtu, headers = (socket.IPPROTO_IPV6, 23, 24, 48) if six else (socket.IPPROTO_IP, 10, 14, 28)
        s = socket.socket(socket.AF_INET6 if six else socket.AF_INET, socket.SOCK_DGRAM); s.settimeout(1); s.connect((sys.argv[1], int(sys.argv[2])))
        def ask(size):
            question = bytes([size % 251]) * size
            for _ in range(10): # the first one may only teach the sender a size
                try:
                    s.send(question)
                    if s.recv(65536) == question: return
                except (TimeoutError, OSError): pass
            sys.exit(f"no answer to {size} bytes")
        ask(100)
        s.setsockopt(level, discover, 2) # IP_PMTUDISC_DO
        s.send(bytes(1500 - headers))
        for _ in range(100):
            if s.getsockopt(level, path_mtu) < 1500: break
            time.sleep(0.02)
        s.setsockopt(level, discover, 1) # IP_PMTUDISC_WANT
        ask(4000)
        print(s.getsockopt(level, path_mtu))
        """;

    /// <summary>Sends data until the connection is closed, and prints the reason.</summary>
    private const string TalkingServer = """
        import socket, sys, time
        s = socket.create_server(("", int(sys.argv[1])))
        print("listening", flush=True)
        c, _ = s.accept()
        try:
            for _ in range(400): c.sendall(b"tick"); time.sleep(0.05)
        except OSError as e: print(type(e).__name__, flush=True)
        """;

    [RootTheory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Echo_ByL4_ComesBackWhole(bool leavesChecksums, bool isSix)
    {
        const int Bytes = 3_000_000;
        using Lab lab = new();
        lab.ReplaceSwitchByTun(leavesChecksums);
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, Service(), isSix ? [Lab.NodeOneSix, Lab.NodeTwoSix] : [Lab.NodeOne, Lab.NodeTwo]);
        IPAddress vip = isSix ? Lab.VipSix : Lab.VipOne;

        lab.Connect(vip, 20).Distinct().Order(StringComparer.Ordinal).Should().Equal("node1", "node2");
        lab.Echo(vip, Bytes).Should().Be($"same {Bytes}");

        Packets(plane, "returned_l4").Should().BePositive();
        lab.Balancer.Do(() => plane.Status).Attached.Should().BeTrue();
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Datagrams_OfAnySize_AreAnsweredAndFollowTheMtu(bool isSix)
    {
        using Lab lab = new();
        lab.ReplaceSwitchByTun();
        lab.StartDatagramServers();
        using KernelDataPlane plane = Start(
            lab, Service().With(d => d with { Protocol = Protocol.Udp }), isSix ? Lab.NodeOneSix : Lab.NodeOne);

        lab.Client.Run("/usr/bin/python3", "-c", DatagramClient, (isSix ? Lab.VipSix : Lab.VipOne).ToString(), $"{Lab.ServicePort}").Trim()
            .Should().Be($"{Lab.TunMtu}");
    }

    /// <summary>The program itself answers the node, with a packet without an Ethernet header.</summary>
    [RootTheory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Answers_TooBigForTheClientsNetwork_NotifyTheNode(bool leavesChecksums, bool isSix)
    {
        const int Bytes = 500_000;
        using Lab lab = new();
        lab.ReplaceSwitchByTun(leavesChecksums);
        lab.StartServers();
        lab.Balancer.Ip("link set pub0 mtu 1300");
        lab.Client.Ip("link set eth0 mtu 1300");
        lab.Client.Ip(
            isSix
                ? "route replace fd71::/64 dev eth0 proto kernel metric 256 advmss 1440"
                : "route replace 10.71.0.0/24 dev eth0 proto kernel src 10.71.0.2 advmss 1460");
        using KernelDataPlane plane = Start(lab, Service(), isSix ? Lab.NodeOneSix : Lab.NodeOne);

        lab.Echo(isSix ? Lab.VipSix : Lab.VipOne, Bytes).Should().Be($"same {Bytes}");

        Packets(plane, "answered_too_big").Should().BePositive();
    }

    [RootTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void Node_ThatIsGivenUp_IsResetByThePrograms(bool leavesChecksums)
    {
        using Lab lab = new();
        lab.ReplaceSwitchByTun(leavesChecksums);
        Process node = lab.Nodes[0].Start("/usr/bin/python3", "-c", TalkingServer, $"{Lab.TargetPort}");
        using KernelDataPlane plane = Start(lab, Service(), Lab.NodeOne);
        using TcpClient client = lab.Open();

        lab.Client.Ip("link set eth0 down"); // so that the client acknowledges nothing, which would be refused first
        lab.Balancer.Do(
            () => plane.Apply(Tables.Of(2, [Service() with { Ring = null }], [], [Tables.Node(0, Lab.NodeOne, flows: NodeFlows.Refuse)])));

        node.StandardOutput.ReadLine().Should().Be("ConnectionResetError");
    }

    [TcLinkTheory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Echo_ByL3_ComesBackWhole(bool leavesChecksums, bool isSix)
    {
        const int Bytes = 1_000_000;
        IPAddress vip = IPAddress.Parse(isSix ? "fd71:9::1" : "10.71.9.1");
        using Lab lab = new();
        lab.ReplaceSwitchByTun(leavesChecksums);
        lab.StartServers(Lab.ServicePort);
        lab.Client.Ip($"route add {vip} via {(isSix ? Lab.VipSix : Lab.VipOne)}");
        lab.Balancer.Run("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
        lab.Nodes[0].Ip($"addr add {vip} dev lo");
        lab.Nodes[0].Ip(isSix ? "route add fd71::/64 dev eth0" : "route add 10.71.0.0/24 dev eth0");
        using KernelDataPlane plane = Start(
            lab, Service().With(d => d with { Forwarding = ForwardingMode.L3 }) with { Address = vip }, Lab.NodeOne);
        using Decapsulator program = lab.Nodes[0].Do(() =>
        {
            using NetlinkSocket netlink = NetlinkSocket.Open();
            return Decapsulator.Attach(NetworkSnapshot.Read(netlink).Find("eth0")!, DecapsulationHook.Auto, []);
        });
        program.Hold(Lab.NodeOne, [vip]);

        lab.Echo(vip, Bytes).Should().Be($"same {Bytes}");

        program.Mode.Should().Be(XdpMode.Tc);
        program.ReadPackets()[GaleNodeOutcome.Unwrapped].Should().BePositive();
    }

    [RootFact]
    public void Service_ByL2_IsRefusedAndSaysWhy()
    {
        const string Cause = "*forwarding \"l2\" addresses a node by its MAC, and the private interface priv0 has no Ethernet headers*";
        using Lab lab = new();
        lab.ReplaceSwitchByTun();
        Action start = () => lab.StartDataPlane(lab.Options(XdpMode.Tc) with { L2Services = ["web"] }).Dispose();
        start.Should().Throw<DataPlaneException>().WithMessage($"service web: {Cause}");

        // The cluster may still have such a service. Its clients are refused as without nodes.
        using KernelDataPlane plane = Start(lab, Service().With(d => d with { Forwarding = ForwardingMode.L2 }), Lab.NodeOne);
        plane.L2Obstacle.Should().Match(Cause);
        lab.Balancer.Do(() => plane.Status).Warnings.Texts().Should().ContainSingle().Which
            .Should().Match($"service service-0 receives no packets on this replica: {Cause}");
        lab.Connect(Lab.VipOne, 1).Should().Equal("ConnectionRefused");
        Packets(plane, "drop_no_nodes").Should().BePositive();
    }

    [RootFact]
    public void PublicInterface_WithoutEthernetHeaders_IsRefused()
    {
        using Lab lab = new();
        lab.ReplaceSwitchByTun();
        Action start = () => lab.StartDataPlane(lab.Options(XdpMode.Tc) with { PublicInterface = "priv0" }).Dispose();
        start.Should().Throw<DataPlaneException>()
            .WithMessage(
                "the public interface \"priv0\" has no Ethernet headers (WireGuard, TUN): only the private one may be such an interface");
    }

    [RootFact]
    public void Trace_OfANodesPacket_ReportsWhatCameAndWhatLeft()
    {
        using Lab lab = new();
        lab.ReplaceSwitchByTun();
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, Service(), Lab.NodeOne);
        IPacketTrace trace = lab.Balancer.Do(
            () => plane.TryTrace(PacketFilter.Everything with { Range = IPNetwork.Parse($"{Lab.ClientOne}/32") }))!;

        lab.Connect(Lab.VipOne, 1).Should().Equal("node1");

        TracedPacket answer = trace.Take().First(p => p.Side == "private");
        lab.Balancer.Do(trace.Dispose);
        (answer.Came.Source, answer.Left!.Value.Destination.Address, answer.Decision.Reason).Should().Be(
            (new IPEndPoint(Lab.NodeOne, Lab.TargetPort), Lab.ClientOne, "returned_l4"));
    }

    private static ServiceRow Service() => Tables.Service(0, null, Lab.ServicePort, 0);

    private static KernelDataPlane Start(Lab lab, ServiceRow service, params IPAddress[] nodes)
    {
        KernelDataPlane plane = lab.StartDataPlane(lab.Options(XdpMode.Tc));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [service], [Tables.Ring(0, [.. Enumerable.Range(0, nodes.Length)])],
            nodes.Select((address, index) => Tables.Node(index, address)))));
        lab.Balancer.Do(() => plane.Status).NextHops.Should().OnlyContain(h => h.Resolved, "nobody has to be asked for a MAC");
        return plane;
    }

    private static ulong Packets(KernelDataPlane plane, string reason) =>
        plane.ReadCounters().Reasons.Single(r => r.Reason == reason).Packets;
}
