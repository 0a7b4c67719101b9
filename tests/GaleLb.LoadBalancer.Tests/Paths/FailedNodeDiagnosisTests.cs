using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>The cluster has the nodes "down", "suspect" and "healthy". The name of a service says of which kind it is.</summary>
public sealed class FailedNodeDiagnosisTests
{
    private readonly ScriptedPorts _ports = new();

    [Theory]
    [InlineData("tcp", "Open", "Open", "Reached")]
    [InlineData("tcp", "Absent", "Open", "Unreachable")]
    [InlineData("tcp", "Closed", "Open", "Unreachable")]
    [InlineData("tcp", "Absent", "Absent", "Unknown")]
    [InlineData("tcp", "Absent", "Closed", "Unknown")]
    [InlineData("udp", "Closed", "Quiet", "Unreachable")]
    [InlineData("udp", "Absent", "Quiet", "Unreachable")]
    [InlineData("udp", "Quiet", "Open", "Unknown")]
    [InlineData("udp", "Unknown", "Open", "Unknown")]
    [InlineData("udp", "Closed", "Closed", "Unknown")]
    [InlineData("udp", "Closed", "Unknown", "Unknown")]
    [InlineData("l2", "Absent", "Closed", "Unreachable")]
    [InlineData("l2", "Closed", "Open", "Unreachable")]
    [InlineData("range", "Absent", "Closed", "Unreachable")]
    [InlineData("range", "Closed", "Open", "Unknown")]
    [InlineData("list", "Closed", "Open", "Unknown")]
    [InlineData("unprobed", "Absent", "Open", "Unknown")]
    [InlineData("tcp l2", "Closed Closed", "Open Closed", "Unknown")]
    [InlineData("tcp l2", "Absent Absent", "Open Absent", "Unreachable")]
    [InlineData("tcp udp", "Absent Unknown", "Open Unknown", "Unreachable")]
    [InlineData("tcp udp", "Closed Closed", "Open Closed", "Unreachable")]
    [InlineData("tcp udp", "Closed Unknown", "Open Unknown", "Unknown")]
    [InlineData("tcp udp", "Absent Quiet", "Open Quiet", "Unknown")]
    [InlineData("tcp backup", "Closed Open", "Open Open", "Reached")]
    public async Task Run_Suspect_IsComparedWithAHealthyNode(string services, string own, string healthy, string expected)
    {
        await using NodeSide side = Start(services);
        _ports.Finds = (service, node) => StateOf(service, services, node == "suspect" ? own : healthy);

        (await RunAsync(side, "suspect")).Should().Be(Enum.Parse<NodeReach>(expected));
    }

    [Theory]
    [InlineData("tcp", "Open", true)]
    [InlineData("tcp", "Closed", false)]
    [InlineData("l2", "Closed", true)]
    [InlineData("l2", "Absent", false)]
    [InlineData("tcp udp", "Closed Open", false)]
    [InlineData("tcp backup", "Closed Open", false)]
    [InlineData("backup", "Open", true)]
    public async Task Run_UnansweredNode_IsReachedByTheServicesThatWouldUseIt(string services, string found, bool isReached)
    {
        await using NodeSide side = Start(services);
        _ports.Finds = (service, _) => StateOf(service, services, found);

        (await RunAsync(side, "down")).Should().Be(isReached ? NodeReach.Reached : NodeReach.Unknown);
        _ports.Probed.Should().Equal("down");
    }

    [Theory]
    [InlineData("l2", "Closed", NodeReach.Unknown)]
    [InlineData("l2", "Open", NodeReach.Reached)]
    [InlineData("range", "Closed", NodeReach.Reached)]
    public async Task Run_NodeHasLeftForRefusals_MustAcceptAProbe(string service, string found, NodeReach expected)
    {
        await using NodeSide side = Start(service);
        _ports.Finds = (_, _) => Enum.Parse<PortState>(found);

        (await _ports.DiagnosisOf(side).RunAsync(["down"], ["down"], CancellationToken.None)).Single().Key.Should().Be(expected);
    }

    [Theory]
    [InlineData("Open Quiet", "Reached")]
    [InlineData("Closed Quiet", "Unknown")]
    public async Task Run_OutageOfAllNodesEndsAfterTheFirstProbes_KeepsTheSuspect(string later, string expected)
    {
        await using NodeSide side = Start("tcp udp");
        _ports.Finds = (service, node) =>
            _ports.Probed.Count <= 2 ? PortState.Absent : StateOf(service, "tcp udp", node == "suspect" ? later : "Open Quiet");

        (await RunAsync(side, "suspect")).Should().Be(Enum.Parse<NodeReach>(expected));
    }

    [Theory]
    [InlineData("10.0.0.3", true)]
    [InlineData("fd00::3", false)]
    public async Task Run_HealthyNodeIsLocalOrHasAnotherIpVersion_ProvesNothing(string address, bool isLocal)
    {
        await using NodeSide side = Start("tcp", healthy: address);
        _ports.Local = isLocal ? IPAddress.Parse(address) : null;
        _ports.Finds = (_, node) => node == "healthy" ? PortState.Open : PortState.Absent;

        (await RunAsync(side, "suspect")).Should().Be(NodeReach.Unknown);
    }

    [Fact]
    public async Task Run_Suspect_IsComparedNeitherWithSuspectsNorWithNodesThatAreDown()
    {
        await using NodeSide side = Start("tcp");
        _ports.Finds = (_, node) => node == "down" ? PortState.Open : PortState.Absent;

        (await RunAsync(side, "suspect")).Should().Be(NodeReach.Unknown);
        _ports.Probed.Should().BeEquivalentTo("suspect", "suspect", "healthy");
    }

    [Fact]
    public async Task Run_UnansweredSuspect_IsNotReachedByTheServiceOfWhichItIsAStandby()
    {
        await using NodeSide side = Start("tcp backup", suspicion: DownReason.Unanswered);
        _ports.Finds = (service, node) => (service, node) is ("tcp", "suspect") ? PortState.Closed : PortState.Open;

        (await RunAsync(side, "suspect")).Should().Be(NodeReach.Unreachable);
    }

    [Fact]
    public async Task Run_SuspectMayWork_ProbesNoHealthyNode()
    {
        await using NodeSide side = Start("udp");

        await _ports.DiagnosisOf(side).RunAsync(["suspect", "healthy", "removed"], [], CancellationToken.None);

        _ports.Probed.Should().Equal("suspect");
    }

    [Theory]
    [InlineData("udp", "Quiet", 0, 1, "Unreachable", "Unknown")]
    [InlineData("udp", "Quiet", 0, 0, "Unknown", "Unknown")]
    [InlineData("udp", "Open", 0, 1, "Reached", "Reached")]
    [InlineData("udp", "Closed", 1, 1, "Reached", "Unreachable")]
    [InlineData("tcp", "Absent", 1, 0, "Reached", "Unreachable")]
    [InlineData("range", "Absent", 0, 1, "Unreachable", "Unreachable")]
    public async Task Run_ClientsFareOtherwiseThanProbes_TheyCountForFiveSeconds(
        string service, string probed, int served, int refused, string atFirst, string later)
    {
        await using NodeSide side = Start(service);
        _ports.Finds = (_, node) => node == "healthy" ? PortState.Open : Enum.Parse<PortState>(probed);
        SuspectTraffic clients = new(side.Time);
        ForwardingTable table = ForwardingTableBuilder.Derive(side.State);
        Handshakes counts = service == "udp" ? new(Answered: served, Refused: refused) : new(Completed: served, Refused: refused);
        PathHandshakes round = new(table.Services[0].Id, side.Node("suspect").Place!.Index, counts);

        clients.Add([round], side.State, table);
        (await RunAsync(side, "suspect", clients)).Should().Be(Enum.Parse<NodeReach>(later), "that round began before the failure");
        clients.Add([round], side.State, table);

        side.Time.Advance(TimeSpan.FromSeconds(4));
        clients.Add([], side.State, table);
        (await RunAsync(side, "suspect", clients)).Should().Be(Enum.Parse<NodeReach>(atFirst));
        side.Time.Advance(TimeSpan.FromSeconds(1));
        (await RunAsync(side, "suspect", clients)).Should().Be(Enum.Parse<NodeReach>(later));
    }

    [Theory]
    [InlineData("tcp", "Open", true)]
    [InlineData("tcp", "Closed", false)]
    [InlineData("tcp", "Absent", false)]
    [InlineData("udp", "Quiet", true)]
    [InlineData("udp", "Closed", false)]
    [InlineData("udp", "Unknown", null)]
    [InlineData("l2", "Closed", null)]
    [InlineData("l2", "Absent", false)]
    [InlineData("range", "Closed", null)]
    [InlineData("list", "Closed", null)]
    [InlineData("unprobed", "Absent", null)]
    public async Task TryPorts_Suspect_IsClosedOnlyIfNoClientCouldConnect(string service, string found, bool? isOpen)
    {
        await using NodeSide side = Start(service);
        _ports.Finds = (_, _) => Enum.Parse<PortState>(found);

        var ports = await _ports.DiagnosisOf(side).TryPortsAsync(["suspect", "healthy", "down", "removed"], CancellationToken.None);

        ports.Select(port => (port.Node, port.Service, port.IsOpen))
            .Should().Equal(isOpen is { } known ? [("suspect", service, known)] : []);
    }

    [Theory]
    [InlineData("tcp", false)]
    [InlineData("l2", true)]
    [InlineData("range", true)]
    public async Task TryPorts_SparedNodeRefuses_IsReachedIfItMayServeItsClients(string service, bool isOpen)
    {
        await using NodeSide side = Start(service);
        side.Apply(new NodeSuspectCleared("suspect", side.Node("suspect").LastChange));
        side.Apply(new NodeDown("healthy", side.Node("healthy").LastChange, DownReason.Leaving));
        side.Time.Advance(TimeSpan.FromMinutes(1));
        side.Apply(new NodeSpared("suspect", side.Node("suspect").LastChange, [service]));
        side.Node("suspect").IsSpared.Should().BeTrue();
        _ports.Finds = (_, _) => PortState.Closed;

        var ports = await _ports.DiagnosisOf(side).TryPortsAsync(["suspect"], CancellationToken.None);

        ports.Select(port => port.IsOpen).Should().Equal(isOpen);
    }

    private static PortState StateOf(string service, string services, string states) =>
        Enum.Parse<PortState>(states.Split(' ')[Array.IndexOf(services.Split(' '), service)]);

    private async Task<NodeReach> RunAsync(NodeSide side, string node, SuspectTraffic? clients = null) =>
        (await _ports.DiagnosisOf(side, clients).RunAsync([node], [], CancellationToken.None)).Single().Key;

    private static NodeSide Start(string services, string healthy = "10.0.0.3", DownReason suspicion = DownReason.Timeout)
    {
        NodeSide side = new();
        side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        foreach ((int index, string name) in services.Split(' ').Index())
        {
            side.Apply(new AddService(Define(name, (ushort)(1000 + (100 * index)))));
            if (side.State.Services[name] is { Pending: not null } added)
                side.Apply(new ServiceChecked(name, added.CheckChange, []));
        }

        side.Apply(new RemoveService("default"));
        foreach ((string name, string address) in new[] { ("down", "10.0.0.1"), ("suspect", "10.0.0.2"), ("healthy", healthy) })
        {
            side.Apply(new NodeRegister(name, LogIndex.Zero, NodeSide.Heartbeat(name, address).Description, Serving: true));
            side.Route(name);
        }

        side.Apply(new NodeDown("down", side.Node("down").LastChange, DownReason.Unanswered));
        side.Apply(new NodeDown("suspect", side.Node("suspect").LastChange, suspicion));
        side.Node("suspect").IsSuspect.Should().BeTrue();
        return side;
    }

    private static ServiceDefinition Define(string name, ushort port)
    {
        ServiceDefinition tcp =
            new(name, [IPAddress.Parse("192.0.2.1")], port, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, port);
        return name switch
        {
            "udp" => tcp with { Protocol = Protocol.Udp },
            "l2" => tcp with { Forwarding = ForwardingMode.L2, Addresses = [IPAddress.Parse("192.0.2.2")] },
            "range" => tcp with { LastPort = (ushort)(port + 9) },
            "list" => tcp with { FurtherPorts = [(ushort)(port + 9)] },
            "backup" => tcp with { BackupNodes = ["down", "suspect"] },
            "unprobed" => tcp with { Probes = false },
            _ => tcp,
        };
    }
}
