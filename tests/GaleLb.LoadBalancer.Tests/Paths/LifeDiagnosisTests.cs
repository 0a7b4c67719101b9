using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>Connects to sockets of this process, on addresses of the loopback interface.</summary>
public sealed class LifeDiagnosisTests : IDisposable
{
    private static readonly IPAddress Address = IPAddress.Parse("192.0.2.1");

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    public LifeDiagnosisTests() => _listener.Start();

    private ushort Port => (ushort)((IPEndPoint)_listener.LocalEndpoint).Port;

    public void Dispose() => _listener.Dispose();

    [Theory]
    [InlineData(ForwardingMode.L2, ProbeAnswer.Refused, ProbeAnswer.Accepted, "Refuses")]
    [InlineData(ForwardingMode.L3, ProbeAnswer.Refused, ProbeAnswer.Accepted, "Refuses")]
    [InlineData(ForwardingMode.L2, ProbeAnswer.Accepted, ProbeAnswer.Accepted, "Stays")]
    [InlineData(ForwardingMode.L2, ProbeAnswer.Silent, ProbeAnswer.Accepted, "Stays")]
    [InlineData(ForwardingMode.L2, ProbeAnswer.Refused, ProbeAnswer.Refused, "Stays")]
    [InlineData(ForwardingMode.L2, ProbeAnswer.Unknown, ProbeAnswer.Accepted, "Undecided")]
    public async Task Run_DirectNodeRefusesAtItsOwnAddress_TheClientsPathDecides(
        ForwardingMode mode, ProbeAnswer own, ProbeAnswer other, string expected)
    {
        await using NodeSide side = WithStandby(Scheduler.Maglev, "127.0.0.3", service => service with { Forwarding = mode });
        await using WatchedPaths paths = new();
        paths.Answers = probe => probe.Node == side.Node("active").Place!.Index ? own : other;

        (await ProbeOf(side, paths).RunAsync(["active"], CancellationToken.None)).Single().Key.Should().Be(Enum.Parse<Life>(expected));
        paths.Sent.Should().OnlyContain(probe => Address.Equals(probe.ServiceAddress) && probe.IsTunneled == (mode == ForwardingMode.L3));
    }

    [Theory]
    [InlineData("writer")]
    [InlineData("range")]
    [InlineData("listening")]
    public async Task Run_DirectNodeMayStillWork_GetsNoProbeOnTheClientsPath(string why)
    {
        await using NodeSide side = WithStandby(
            why == "writer" ? Scheduler.First : Scheduler.Maglev, "127.0.0.1",
            service => service with { Forwarding = ForwardingMode.L2, LastPort = (ushort)(Port + (why == "range" ? 1 : 0)) });
        await using WatchedPaths paths = new();
        using TcpListener server = new(IPAddress.Parse("127.0.0.2"), Port);
        if (why == "listening")
            server.Start();

        (await FindStayingAsync(ProbeOf(side, paths), ["active"])).Should().Equal("active");
        paths.Sent.Should().BeEmpty();
    }

    [Theory]
    [InlineData("nothing", true)]
    [InlineData("hash", true)]
    [InlineData("persistence", true)]
    [InlineData("check at the port", true)]
    [InlineData("check elsewhere", false)]
    [InlineData("backup", false)]
    public async Task Run_NodeRefusesWithL4_StaysIfItsRingTakesTheClientsAndACheckNotices(string special, bool answers)
    {
        await using NodeSide side = WithStandby(Scheduler.Maglev, "127.0.0.1", service => special switch
        {
            "hash" => service with { BackupNodes = [], Hash = HashPolicy.Source },
            "persistence" => service with { BackupNodes = [], Persistence = Persistence.None with { TimeMs = 60_000 } },
            "check at the port" => service with { BackupNodes = [], HealthCheck = new() { Port = Port } },
            "check elsewhere" => service with { BackupNodes = [], HealthCheck = new() { Port = 9 } },
            "backup" => service,
            _ => service with { BackupNodes = [] },
        });

        (await FindStayingAsync(ProbeOf(side), ["active"])).Contains("active").Should().Be(answers);
    }

    [Fact]
    public async Task Run_AllNodesOfTheRingRefuse_TheyMakeWayForABackup()
    {
        await using NodeSide side = WithStandby(Scheduler.Maglev, "127.0.0.1");
        Route(side, "second", "127.0.0.3");

        (await FindStayingAsync(ProbeOf(side), ["active", "second"])).Should().BeEmpty();

        using TcpListener restarted = new(IPAddress.Parse("127.0.0.3"), Port);
        restarted.Start();
        (await FindStayingAsync(ProbeOf(side), ["active", "second"])).Should().HaveCount(2);
    }

    [Fact]
    public async Task Run_NodeUnknownOrWithoutTcp_IsGivenTheBenefitOfTheDoubt()
    {
        ForwardingTable table = Table(ForwardingMode.L4, ("node", "127.0.0.2"));
        LifeDiagnosis probe = ProbeOf(table.With(d => d with { Protocol = Protocol.Udp }));

        (await FindStayingAsync(probe, ["node", "unknown"])).Should().BeEquivalentTo("node", "unknown");
    }

    /// <summary>A firewall on the replica, or on all nodes, may admit clients' packets only.</summary>
    [Fact]
    public async Task Run_NoOtherNodeAnswersEither_IsUndecided()
    {
        LifeDiagnosis probe = ProbeOf(Table(ForwardingMode.L4, ("one", "127.0.0.2"), ("two", "127.0.0.3")));

        (await FindStayingAsync(probe, ["one", "two"])).Should().BeEquivalentTo("one", "two");
    }

    [Fact]
    public async Task Run_NodeAlsoServesUdp_TakesARefusalForAnAnswer()
    {
        ForwardingTable table = TableWithLoneNode(Port);
        ServiceRow dns = table.Services[0].With(d => d with { Name = "dns", Protocol = Protocol.Udp }) with { Id = new ServiceId(3) };
        LifeDiagnosis probe = ProbeOf(table with { Services = table.Services.Add(dns) });

        (await FindStayingAsync(probe, ["refusing"])).Should().BeEquivalentTo("refusing");
    }

    /// <summary>MariaDB blocks an address after many connections without a login.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Run_ListeningServer_DoesNotSeeTheConnection(bool proxyProtocol)
    {
        ForwardingTable table = Table(ForwardingMode.L4, ("listening", "127.0.0.1"));
        LifeDiagnosis probe = ProbeOf(table with { Services = [table.Services[0].With(d => d with { ProxyProtocol = proxyProtocol })] });
        int unseen = 0;

        for (int n = 0; n < 20; n++)
        {
            (await FindStayingAsync(probe, ["listening"])).Should().BeEquivalentTo("listening");
            if (_listener.Pending())
                (await _listener.AcceptSocketAsync()).Dispose();
            else
                unseen++;
        }

        unseen.Should().BePositive("the kernel completes the handshake only if the probe takes 200 ms, as on a busy machine");
    }

    [Theory]
    [InlineData(8, 0, true, false)]
    [InlineData(9, 0, true, true)]
    [InlineData(9, 0, false, false)]
    [InlineData(3, 1, true, true)]
    public async Task Run_NotAllPortsOfTheNodeAreTried_TakesARefusalForAnAnswer(
        int services, int furtherPorts, bool areOfTheNode, bool answers)
    {
        ForwardingTable table = TableWithLoneNode(Port);
        ServiceRow other = (table.Services[0] with { Ring = new RingId(areOfTheNode ? 1u : 3u) })
            .With(d => d with { LastPort = (ushort)(Port + furtherPorts) });
        LifeDiagnosis probe = ProbeOf(table with { Services = [.. table.Services, .. Enumerable.Repeat(other, services - 2)] });

        (await FindStayingAsync(probe, ["refusing"])).Contains("refusing").Should().Be(answers);
    }

    [Theory]
    [InlineData(Scheduler.First, true, false)]
    [InlineData(Scheduler.First, false, true)]
    [InlineData(Scheduler.Maglev, true, false)]
    [Trait("Category", "Extended")]
    public async Task Run_OnlyNodeInTheRingIsSilent_IsComparedWithAStandby(Scheduler scheduler, bool standbyWorks, bool answers)
    {
        // A full queue makes the kernel drop further SYNs.
        using TcpListener silent = new(IPAddress.Parse("127.0.0.2"), Port);
        silent.Start(backlog: 0);
        using TcpClient waiting = new();
        await waiting.ConnectAsync((IPEndPoint)silent.LocalEndpoint);
        silent.Server.Poll(-1, SelectMode.SelectRead);
        await using NodeSide side = WithStandby(scheduler, standbyWorks ? "127.0.0.1" : "127.0.0.3");

        Task<IReadOnlySet<string>> finding = FindStayingAsync(ProbeOf(side), ["active"]);
        side.Time.Advance(TimeSpan.FromMilliseconds(1199));
        finding.IsCompleted.Should().BeFalse("the node may only pause");
        side.Time.Advance(TimeSpan.FromMilliseconds(1));

        (await finding).Contains("active").Should().Be(answers);
    }

    [Theory]
    [InlineData(Scheduler.First, true)]
    [InlineData(Scheduler.Maglev, false)]
    public async Task Run_ServerRestarts_LeavesAWriterToItsCheck(Scheduler scheduler, bool answers)
    {
        await using NodeSide side = WithStandby(scheduler, "127.0.0.1");

        (await FindStayingAsync(ProbeOf(side), ["active"])).Contains("active").Should().Be(answers);
    }

    internal static LifeDiagnosis ProbeOf(ForwardingTable table) => new(
        Given.Table(() => table), Given.State(() => ClusterState.Empty), new PathProber(null, new ManualTime()), new ManualTime());

    private static LifeDiagnosis ProbeOf(NodeSide side, IPathObserver? paths = null) => new(
        Given.Table(() => ForwardingTableBuilder.Derive(side.State)), Given.State(() => side.State), new PathProber(paths, side.Time),
        side.Time);

    private static async Task<IReadOnlySet<string>> FindStayingAsync(LifeDiagnosis probe, string[] nodes) =>
        (await probe.RunAsync(nodes, CancellationToken.None))[Life.Stays].ToHashSet(StringComparer.Ordinal);

    /// <summary>Returns a cluster whose service uses the node "active" at 127.0.0.2, and has a backup node.</summary>
    private NodeSide WithStandby(Scheduler scheduler, string standby, Func<ServiceDefinition, ServiceDefinition>? change = null)
    {
        NodeSide side = new();
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        ServiceDefinition service = new("default", [Address], Port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, Port)
        {
            Scheduler = scheduler,
            BackupNodes = ["standby"],
        };
        side.Apply(new ReplaceService(change?.Invoke(service) ?? service));
        Route(side, "active", "127.0.0.2");
        Route(side, "standby", standby);
        return side;
    }

    private static void Route(NodeSide side, string name, string address)
    {
        side.Apply(new NodeRegister(name, LogIndex.Zero, NodeSide.Heartbeat(name, address).Description, Serving: true));
        side.Route(name);
    }

    /// <summary>A table in which the node "refusing" shares one service with the node "listening", and is alone in another.</summary>
    internal static ForwardingTable TableWithLoneNode(ushort port)
    {
        ForwardingTable table = TableOf(port, ForwardingMode.L4, ("listening", "127.0.0.1"), ("refusing", "127.0.0.2"));
        return table with
        {
            Services = table.Services.Add(ServiceRows.Tcp(2, "lone", null, port, port, ring: 2)),
            Rings = table.Rings.Add(new RingRow(new RingId(2), [new NodeIndex(1)])),
        };
    }

    private ForwardingTable Table(ForwardingMode mode, params (string Name, string Address)[] nodes) => TableOf(Port, mode, nodes);

    /// <summary>A table with one TCP service and these nodes.</summary>
    private static ForwardingTable TableOf(ushort port, ForwardingMode mode, params (string Name, string Address)[] nodes) => new(
        new LogIndex(1),
        [ServiceRows.Tcp(1, "web", null, port, port, ring: 1).With(d => d with { Forwarding = mode })],
        [new RingRow(new RingId(1), [.. nodes.Select((_, index) => new NodeIndex((ushort)index))])],
        [.. nodes.Select(
            (node, index) => new NodeRow(
                new NodeIndex((ushort)index), new Generation(1), node.Name, IPAddress.Parse(node.Address), 0, NodeFlows.Keep))])
    {
        Digest = "",
    };
}
