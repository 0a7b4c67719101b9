using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Tests.Support;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.DataPlane.Tests.Kernel;

/// <summary>Tests SYN cookies with the kernel's TCP at both ends. All servers speak first.</summary>
public sealed class SynCookieTests
{
    private const string OnlySyn = "tcp flags & (syn | ack) == syn", SynAck = "tcp flags & (syn | ack) == syn | ack";
    private const string NoSyn = "tcp flags & syn == 0";

    /// <summary>Begins 2,000 connections per second from an address that hears no answer, at so many ports in turn.</summary>
    private const string Flooder = """
        import itertools, socket, sys, time
        print("flooding", flush=True)
        for first in itertools.count(0, 20):
            for n in range(first, first + 20):
                with socket.socket() as c:
                    c.bind(("10.71.0.3", 10000 + n % int(sys.argv[3])))
                    c.setblocking(False); c.connect_ex((sys.argv[1], int(sys.argv[2])))
            time.sleep(0.01)
        """;

    /// <summary>Sends data with its SYN, and prints the greeting.</summary>
    private const string FastOpener = """
        import socket, sys
        c = socket.socket()
        c.sendto(b"early\n", socket.MSG_FASTOPEN, (sys.argv[1], int(sys.argv[2])))
        c.settimeout(20)
        print(c.makefile().readline().strip())
        """;

    private static uint NowMs => MonotonicClock.Milliseconds(TimeProvider.System);

    /// <summary>A node that always sends cookies answers each SYN, like one whose queue a larger flood has filled.</summary>
    [RootTheory]
    [InlineData(50_000, 1)]
    [InlineData(400, 2)]
    public void Flood_TakesAllSourcePorts_StartsCookiesAndClientsConnect(int portsOfFlood, int nodeCookies)
    {
        using Lab lab = new();
        lab.Nodes[0].Run("sysctl", "-qw", $"net.ipv4.tcp_syncookies={nodeCookies}");
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options() with { SourcePorts = new PortRange(20_000, 20_255) });
        lab.Client.Ip("addr add 10.71.0.3/24 dev eth0");
        Drop(lab.Client, "ip daddr 10.71.0.3");
        lab.Connect(Lab.VipOne, 5).Should().OnlyContain(answer => answer == "node1");
        Counter(plane).CookiesSent.Should().Be(0);

        lab.Client.Start("/usr/bin/python3", "-Sc", Flooder, $"{Lab.VipOne}", $"{Lab.ServicePort}", $"{portsOfFlood}");
        Wait.Until(() => Counter(plane).CookiesSent > 0, "cookies begin");

        lab.Connect(Lab.VipOne, 50).Should().OnlyContain(answer => answer == "node1");
        Counter(plane).CookiesAccepted.Should().BeGreaterThanOrEqualTo(50);
    }

    [RootTheory]
    [InlineData(XdpMode.Native, false, false)]
    [InlineData(XdpMode.Native, true, true)]
    [InlineData(XdpMode.Tc, false, true)]
    [InlineData(XdpMode.Tc, true, false)]
    public void Transfer_WithLostSegments_ArrivesUnchangedWithValidSacks(XdpMode mode, bool six, bool proxy)
    {
        using Lab lab = new();
        lab.StartServers(proxyProtocol: proxy);
        if (mode == XdpMode.Tc)
            lab.LeaveChecksumsToTheCard();
        using KernelDataPlane plane = Start(lab, lab.Options(mode), six, d => d with { ProxyProtocol = proxy });
        IPAddress service = six ? Lab.VipSix : Lab.VipOne, client = six ? Lab.ClientOneSix : Lab.ClientOne;
        SimulateFlood(lab);
        lab.Connect(service, 1).Should().Equal(proxy ? $"node1 {client} {service} {Lab.ServicePort}" : "node1");
        lab.Lose(every: 47);
        NetworkNamespace[] ends = [lab.Client, lab.Nodes[0]];
        // Segmentation copies the report of a duplicate into each segment of a burst. Linux counts the copies as discarded SACKs.
        foreach (NetworkNamespace end in ends)
            end.Run("sysctl", "-qw", "net.ipv4.tcp_dsack=0");

        // Merged segments are few, so one transfer may lose none that a SACK reports.
        Wait.Until(TransferAndLookForSacks, "both ends have recovered by SACKs");

        Counter(plane).CookiesAccepted.Should().BeGreaterThanOrEqualTo(2);
        foreach (NetworkNamespace end in ends)
            end.Run("nstat", "-saz").Should().MatchRegex("TcpInCsumErrors +0 ").And.MatchRegex("TcpExtTCPSACKDiscard +0 ");

        bool TransferAndLookForSacks()
        {
            SimulateFlood(lab);
            lab.Echo(service, 3_000_000).Should().Be("same 3000000");
            return ends.All(end => end.Run("nstat", "-sa").Contains("TcpExtTCPSackRecovery ", StringComparison.Ordinal));
        }
    }

    [RootFact]
    public void Transfer_ToANodeWithoutEthernetAndWithASmallerMtu_ArrivesUnchanged()
    {
        using Lab lab = new();
        lab.ReplaceSwitchByTun(leavesChecksums: true);
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options());

        // The first cookie is sent before the MSS of the node is known.
        for (int i = 0; i < 2; i++)
        {
            SimulateFlood(lab);
            lab.Echo(Lab.VipOne, 500_000).Should().Be("same 500000");
        }

        Counter(plane).CookiesAccepted.Should().BeGreaterThanOrEqualTo(2);
    }

    /// <summary>A node that sends cookies itself repeats nothing, and a client that waits for the greeting sends nothing.</summary>
    [RootTheory]
    [InlineData("node", OnlySyn, false)]
    [InlineData("switch", SynAck, false)]
    [InlineData("node", NoSyn, false)]
    [InlineData("node", NoSyn, true)]
    [InlineData("client", NoSyn, false)]
    public void Greeting_AfterALostSegmentOfTheHandshake_Arrives(string place, string lost, bool proxy)
    {
        using Lab lab = new();
        lab.Nodes[0].Run("sysctl", "-qw", "net.ipv4.tcp_syncookies=2");
        lab.StartServers(proxyProtocol: proxy);
        using KernelDataPlane plane = Start(lab, lab.Options(), change: d => d with { ProxyProtocol = proxy });
        NetworkNamespace loser = place switch { "node" => lab.Nodes[0], "client" => lab.Client, _ => lab.Switch };
        Drop(loser, $"{lost} numgen inc mod 1000000 == 0 counter", place == "switch" ? "bridge" : "inet");
        SimulateFlood(lab);

        lab.Connect(Lab.VipOne, 1, timeoutSeconds: 20).Should().ContainSingle().Which.Should().StartWith("node1");

        loser.Run("nft", "list ruleset").Should().Contain("counter packets 1 ");
        Counter(plane).CookiesAccepted.Should().BePositive();
    }

    /// <summary>The node misses the SYNs of the first two seconds, so that the client must acknowledge a prompt.</summary>
    [RootFact]
    public void Client_WithFastOpenAndASilentNode_WaitsForTheGreeting()
    {
        using Lab lab = new();
        lab.Client.Run("sysctl", "-qw", "net.ipv4.tcp_fastopen=5");
        lab.StartServers();
        using KernelDataPlane plane = Start(lab, lab.Options());
        Drop(lab.Nodes[0], $"{OnlySyn} numgen inc mod 1000000 < 4");
        SimulateFlood(lab);

        lab.Client.Run("/usr/bin/python3", "-Sc", FastOpener, $"{Lab.VipOne}", $"{Lab.ServicePort}").Should().StartWith("node1");

        Counter(plane).CookiesAccepted.Should().BePositive();
    }

    [RootFact]
    public void Connection_AcrossRestartsWithOtherSizes_ContinuesAndEndsWithResetsAtBothEnds()
    {
        using Lab lab = new();
        lab.StartServers();
        KernelDataPlane plane = Start(lab, lab.Options());
        SimulateFlood(lab);
        using TcpClient connection = lab.Open();

        foreach (uint size in (uint[])[lab.Options().EstablishedFlows, 1024, 100_000])
        {
            plane.Dispose();
            plane = Start(lab, lab.Options() with { EstablishedFlows = size });
            Lab.Exchange(connection);
        }

        Counter(plane).CookiesAccepted.Should().Be(1);
        plane.EndFlows(FlowFilter.Everything).Should().Be(1);
        ShouldBeResetAtBothEnds(lab, connection);
    }

    [RootFact]
    public void Connection_IsIdleForTooLong_EndsWithResetsAtBothEnds()
    {
        const uint TimeoutMs = 3_600_000;
        using Lab lab = new();
        lab.StartServers();
        using KernelDataPlane plane = Start(
            lab, lab.Options() with { Timeouts = new FlowTimeoutOptions { Established = TimeSpan.FromMilliseconds(TimeoutMs) } });
        plane.Sweeper.Stop();
        using BpfMap config = BpfMap.OpenPinned($"{lab.PinDirectory}/config");
        config.TryLookUp(0u, out GaleConfig settings).Should().BeTrue();
        using FlowTable table = FlowTable.OpenPinned(lab.PinDirectory, settings.FlowSeed);
        SimulateFlood(lab);
        using TcpClient connection = lab.Open();
        Lab.Exchange(connection);

        Wait.Until(() => AgeAndTake() is [var flow] && plane.Idle.TryEnd(flow, uint.MaxValue, uint.MaxValue), "the connection is ended");

        ShouldBeResetAtBothEnds(lab, connection);
        Counter(plane).CookiesAccepted.Should().Be(1);

        IReadOnlyList<IdleFlow> AgeAndTake()
        {
            for (int slot = 0; slot < table.Sets * GaleLimit.FlowSlots; slot++)
                table.At(slot / GaleLimit.FlowSlots).Slot[slot % GaleLimit.FlowSlots].LastSeenMs = NowMs - (2 * TimeoutMs);
            ((IdleFlows)plane.Idle).Mark(0, int.MaxValue);
            return plane.Idle.Take();
        }
    }

    [RootFact]
    public void Restart_WithPinsOfAReleaseWithoutCookies_KeepsConnectionsAndSendsCookies()
    {
        using Lab lab = new() { SharesPrograms = false };
        lab.StartServers();
        KernelDataPlane plane = Start(lab, lab.Options());
        using TcpClient before = lab.Open();
        plane.Dispose();
        File.Delete($"{lab.PinDirectory}/floods");
        File.Delete($"{lab.PinDirectory}/cookie_flows");

        plane = Start(lab, lab.Options());
        SimulateFlood(lab);

        using TcpClient after = lab.Open();
        Lab.Exchange(before);
        Lab.Exchange(after);
        Counter(plane).CookiesAccepted.Should().Be(1);
    }

    [RootFact]
    public void Connection_ToTheLastPortOfARange_ReachesThatPort()
    {
        using Lab lab = new();
        lab.StartServers(Lab.ServicePort);
        using KernelDataPlane plane = lab.StartDataPlane();
        const ushort First = Lab.ServicePort - 50;
        Apply(lab, plane, Tables.Service(0, null, First, 0, First).With(d => d with { LastPort = Lab.ServicePort }), Lab.NodeOne);
        SimulateFlood(lab);

        lab.Echo(Lab.VipOne, 100_000).Should().Be("same 100000");

        Counter(plane).CookiesAccepted.Should().Be(1);
    }

    [RootTheory]
    [InlineData(XdpMode.Tc, false)]
    [InlineData(XdpMode.Native, false)]
    [InlineData(XdpMode.Tc, true)]
    public void SharedMachine_EveryClientAndEveryServer_ExchangeData(XdpMode mode, bool oneInterface)
    {
        using SharedLab lab = new(mode, oneInterface);
        lab.Start(change: row => row with { SynCookies = row.Definition.Protocol == Protocol.Tcp });
        var paths =
            from client in new[] { lab.Lab.Client, lab.Machine, lab.Container }
            from address in lab.Addresses
            from port in new[] { SharedLab.Native, SharedLab.Published, SharedLab.Remote }
            select (client, address, port);

        foreach ((NetworkNamespace client, IPAddress address, ushort port) in paths)
        {
            SimulateFlood(lab.Lab);
            long before = Accepted();
            string path = $"{client.Name} to {address} port {port}";
            FluentActions.Invoking(() => GreetedClient.ByTcp(client, address, port)).Should().NotThrow(path)
                .Which.Should().StartWith($"server-{port} ");
            Accepted().Should().BeGreaterThan(before, path);
        }

        long Accepted() => lab.Plane.ReadServiceCounters().Sum(service => (long)service.CookiesAccepted);
    }

    /// <summary>Gives all services cookies for the next 10 s.</summary>
    private static void SimulateFlood(Lab lab)
    {
        using BpfMap floods = BpfMap.OpenPinned($"{lab.PinDirectory}/floods");
        using BpfMappedArray memory = floods.MapMemory();
        foreach (ref GaleFlood service in MemoryMarshal.AsRef<GaleFloods>(memory.Bytes).Services)
            service.FloodedMs = NowMs | 1;
    }

    private static KernelDataPlane Start(
        Lab lab, DataPlaneOptions options, bool six = false, Func<ServiceDefinition, ServiceDefinition>? change = null)
    {
        KernelDataPlane plane = lab.StartDataPlane(options);
        Apply(lab, plane, Tables.Service(0, null, Lab.ServicePort, 0).With(change ?? (d => d)), six ? Lab.NodeOneSix : Lab.NodeOne);
        return plane;
    }

    private static void Apply(Lab lab, KernelDataPlane plane, ServiceRow service, IPAddress node)
    {
        lab.Balancer.Do(() => plane.Apply(Tables.Of(1, [service with { SynCookies = true }], [Tables.Ring(0, 0)], [Tables.Node(0, node)])));
        Wait.Until(() => lab.Balancer.Do(() => plane.Status).NextHops.All(h => h.Resolved), "the node is resolved");
    }

    private static ServiceCounter Counter(KernelDataPlane plane) => plane.ReadServiceCounters().Single();

    private static void Drop(NetworkNamespace space, string match, string family = "inet") => space.Run(
        "nft", $"add table {family} drops; add chain {family} drops in {{ type filter hook prerouting priority -300; }}; "
        + $"add rule {family} drops in {match} drop");

    private static void ShouldBeResetAtBothEnds(Lab lab, TcpClient connection)
    {
        connection.Client.Invoking(socket => socket.Receive(new byte[1])).Should().Throw<SocketException>()
            .Which.SocketErrorCode.Should().Be(SocketError.ConnectionReset);
        Wait.Until(() => lab.Nodes[0].Run("ss", "-Htn", "state", "established").Length == 0, "the node is told");
    }
}
