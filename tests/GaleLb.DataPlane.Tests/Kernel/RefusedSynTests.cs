using System.Net;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>New connections to a service whose first node has no server, with the kernel's TCP at both ends.</summary>
public sealed class RefusedSynTests
{
    private const int Connections = 40;

    /// <summary>Prints the first words of the greetings, and how many SYNs it has repeated.</summary>
    private const string Client = """
        import socket, struct, sys
        repeated, names = 0, set()
        for n in range(int(sys.argv[3])):
            with socket.create_connection((sys.argv[1], int(sys.argv[2])), 60) as c:
                repeated += struct.unpack_from("I", c.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 104), 100)[0]
                names.add(c.makefile().readline().split()[0])
        print(*sorted(names), "after", repeated, "repeated SYNs")
        """;

    public enum Link
    {
        Plain,
        Offloads,
        Headerless,
        HeaderlessWithOffloads,
    }

    [RootTheory]
    [InlineData(XdpMode.Native, Link.Plain, false, false)]
    [InlineData(XdpMode.Native, Link.Offloads, true, true)] // TC behind XDP gets the SYNs
    [InlineData(XdpMode.Tc, Link.Offloads, false, true)]
    [InlineData(XdpMode.Tc, Link.Headerless, true, false)]
    [InlineData(XdpMode.Tc, Link.HeaderlessWithOffloads, false, false)]
    public void Clients_OneNodeRefuses_ReachTheOtherAndRepeatNoSyn(XdpMode mode, Link link, bool six, bool byIcmp)
    {
        using Lab lab = new();
        if (link is Link.Headerless or Link.HeaderlessWithOffloads)
            lab.ReplaceSwitchByTun(leavesChecksums: link == Link.HeaderlessWithOffloads);
        else if (link == Link.Offloads)
            lab.LeaveChecksumsToTheCard();
        if (byIcmp)
        {
            lab.Nodes[0].Run("sysctl", "-qw", "net.ipv4.icmp_ratelimit=0", "net.ipv6.icmp.ratelimit=0");
            lab.Nodes[0].Run(
                "nft", $"table inet host {{ chain input {{ type filter hook input priority 0; tcp dport {Lab.TargetPort} reject; }}; }}");
        }

        using KernelDataPlane plane = Start(lab, mode, six);
        using EchoServer server = new(lab.Nodes[1], Lab.TargetPort, _ => "node2");

        Connect(lab.Client, new IPEndPoint(six ? Lab.VipSix : Lab.VipOne, Lab.ServicePort), plane)
            .Should().Be("node2 after 0 repeated SYNs");

        lab.Nodes[1].Run("nstat", "-saz", "TcpInCsumErrors").Should().MatchRegex("TcpInCsumErrors +0 ");
    }

    [RootFact]
    public void Clients_AllNodesRefuse_AreRefusedAndRepeatNoSyn()
    {
        using Lab lab = new();
        using KernelDataPlane plane = Start(lab, XdpMode.Native, six: false);

        lab.Connect(Lab.VipOne, Connections).Should().OnlyContain(answer => answer == "ConnectionRefused");

        lab.Client.Run("nstat", "-saz", "TcpExtTCPSynRetrans").Should().MatchRegex("TcpExtTCPSynRetrans +0 ");
    }

    /// <summary>The machine's firewall tracks connections, and drops segments that it takes for invalid.</summary>
    [RootTheory]
    [InlineData(XdpMode.Tc, 0, SharedLab.Native)]
    [InlineData(XdpMode.Native, 1, SharedLab.Native)]
    [InlineData(XdpMode.Tc, 1, SharedLab.Remote)]
    [InlineData(XdpMode.Native, 0, SharedLab.Remote)]
    public void Clients_WithANodeOnThisMachine_ReachTheOneWithAServer(XdpMode mode, int version, ushort port)
    {
        using SharedLab lab = new(mode);
        lab.Machine.Run("nft", $"add rule inet host input tcp dport {SharedLab.Remote} accept");
        lab.Start();
        IPAddress[] nodes = [Lab.PrivateOne, Lab.PrivateOneSix, Lab.NodeOne, Lab.NodeOneSix];
        lab.Machine.Do(() => lab.Plane.Apply(Tables.Of(
            2, [Tables.Service(0, lab.Addresses[version], port, 0, port)], [Tables.Ring(0, version, 2 + version)],
            nodes.Select((address, n) => Tables.Node(n, address)))));

        Connect(lab.Lab.Client, new IPEndPoint(lab.Addresses[version], port), lab.Plane)
            .Should().Be($"server-{port} after 0 repeated SYNs");
    }

    private static KernelDataPlane Start(Lab lab, XdpMode mode, bool six)
    {
        KernelDataPlane plane = lab.StartDataPlane(lab.Options(mode));
        lab.Balancer.Do(() => plane.Apply(Tables.Of(
            1, [Tables.Service(0, null, Lab.ServicePort, 0)], [Tables.Ring(0, 0, 1)],
            [Tables.Node(0, six ? Lab.NodeOneSix : Lab.NodeOne), Tables.Node(1, six ? Lab.NodeTwoSix : Lab.NodeTwo)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the nodes are resolved");
        return plane;
    }

    private static string Connect(NetworkNamespace client, IPEndPoint service, KernelDataPlane plane)
    {
        string result = client.Run("/usr/bin/python3", "-Sc", Client, $"{service.Address}", $"{service.Port}", $"{Connections}").Trim();
        plane.ReadCounters().Reasons.Single(r => r.Reason == "answered_refusal").Packets.Should().BePositive();
        return result;
    }
}
