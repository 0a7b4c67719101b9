using System.Collections.Immutable;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>The fixed case of <see cref="SoakTests"/>: the changes of a cluster of three, a restart and a banned server.</summary>
[Trait(ParallelTestFramework.First, "")]
public sealed class FixedSoakTests
{
    private const int Direct = 2;

    /// <summary>The long times let a busy machine keep its leases and nodes. Each step reads the small tables whole.</summary>
    private static readonly SetUp Calm = new(3, Failover.Arp, Interfaces.Two, Protection.Key, Keys.Of(
        "load_balancer_quorum.failover_time = '3s'", "node_health.checks_before_routing = 1", "data_plane.established_flows = 32768",
        "data_plane.half_open_flows = 8192"))
    {
        HasSourceAddresses = true,
        AgentKeys = Keys.Of("health_check.interval = '1s'", "health_check.fall = 4"),
    };

    /// <summary>
    /// The drain changes the writer, which the restore must keep and which is then renamed and removed. Addresses move while a drained node
    /// has connections, and again while a removed one has.
    /// </summary>
    private static readonly ImmutableArray<Step> Steps =
    [
        new(ChangeKind.Backup),
        new(ChangeKind.DrainNode, Server: 1, Replica: 2),
        new(ChangeKind.MoveAddresses),
        new(ChangeKind.UndrainNode, Server: 1, Replica: 3),
        new(ChangeKind.Restore, Replica: 2),
        new(ChangeKind.WeightByCommand, Server: 3, Value: 50),
        new(ChangeKind.WeightInFile, Server: 3, Value: 150, Variant: true),
        new(ChangeKind.RenameNode, Server: 2, Replica: 2, Variant: true),
        new(ChangeKind.RenameService, Replica: 3),
        new(ChangeKind.NewServicePort),
        new(ChangeKind.NewNodePort, Server: 2, Replica: 2),
        new(ChangeKind.WrongPort, Replica: 3, Variant: true),
        new(ChangeKind.WrongPath, Service: Direct),
        new(ChangeKind.RemoveNode, Server: 2),
        new(ChangeKind.DrainReplica, Replica: 2),
        new(ChangeKind.AddNode, Server: 2, Variant: true),
        new(ChangeKind.UndrainReplica),
        new(ClusterFault.Restart, Replica: 0),
        new(ServerFault.ServerBanned, Server: 3),
    ];

    [RootFact]
    public async Task Events_InAFixedOrder_CostOnlyWhatTheManualAllows()
    {
        var definitions = new Definitions(
            Calm,
            [
                Service(0, "target_port = 8080", "proxy_protocol = true"), Service(1, "forwarding = 'l3'"),
                Service(Direct, "forwarding = 'l2'"),
                Service(3, "scheduler = 'first'") with { Servers = [1, 2, 3] },
            ],
            SetUp.Servers.ToImmutableSortedDictionary(server => server, server => new DefinedNode(server)));
        var coverage = new Coverage();

        await SoakRun.RunAsync(new("fixed", definitions, Steps) { IsPatient = true }, coverage);

        coverage.Events.Should().Be(Steps.Length);
    }

    private static DefinedService Service(int number, params string[] keys) => new(
        number, Topology.PublicAddress(60 + number), SetUp.Servers,
        Keys.Of(["check.type = 'http'", "check.path = '/health'", "check.interval = '1s'", "check.rise = 1", "check.fall = 4", .. keys]));
}
