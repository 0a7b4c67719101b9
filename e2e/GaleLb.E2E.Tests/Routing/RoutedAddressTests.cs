using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Routing;

/// <summary>Replicas whose service addresses BIRD announces to the client, which spreads its connections over them.</summary>
public class RoutedAddressFixture : ClusterFixture
{
    private RoutingDaemons? _daemons;

    protected override string[] Settings => ["GALE_FAILOVER=bgp"];

    protected override ClusterShape Shape => ClusterShape.Dual;

    /// <summary>
    /// The intervals of BFD. Processes wait for each other on a busy machine, and no connection may move for that reason.
    /// </summary>
    private const string Detection = "interval 500 ms; multiplier 20;";

    public override async Task InitializeAsync()
    {
        if (RoutingDaemons.Executable is null)
        {
            return;
        }

        await base.InitializeAsync();
        if (RootFactAttribute.CanRun)
        {
            _daemons = await RoutingDaemons.StartAsync(Cluster.Directory, Detection);
        }
    }

    public override async Task DisposeAsync()
    {
        _daemons?.Dispose();
        await base.DisposeAsync();
    }
}

/// <summary>Service addresses that a routing daemon beside each replica announces (failover = "bgp").</summary>
public sealed class RoutedAddressTests(RoutedAddressFixture fixture) : ClusterTests(fixture), IClassFixture<RoutedAddressFixture>
{
    private const int Connections = 60;

    private static readonly IPEndPoint Service = new(Topology.Address(9, 50, AddressFamily.InterNetwork), Topology.ClientsPort);

    /// <summary>The router would send open connections to other replicas if a route went away, and those would reset them.</summary>
    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task Replicas_StoppedOrKilledAndStartedAgain_LoseNoConnection() => RouteAsync(async () =>
    {
        await using var held = new HeldConnections();
        await held.OpenAsync(Connections, [Service]);

        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
        Cluster.Replica(3).Kill();
        await AnswerAsync();
        Cluster.StartReplica(2);
        Cluster.StartReplica(3);
        await Eventually.HoldsAsync(
            "they are ready again", async () => await Cluster.Api(2).IsReadyAsync() && await Cluster.Api(3).IsReadyAsync());
        await held.AnswerAsync(Connections);

        (await held.StopAsync()).Where(connection => connection.Failure is not null).Should().BeEmpty();
    });

    [RoutingFact]
    public Task Machine_Disappears_TheRouterSendsConnectionsToTheOthers() => RouteAsync(async () =>
    {
        await Command.SucceedAsync("ip", "-n", Topology.PublicSwitch.Name, "link", "set", "lb-2", "down");
        try
        {
            await Eventually.HoldsAsync("the router knows", () => RoutingDaemons.HasRoutesThroughAsync(1, 3));
            await AnswerAsync();
        }
        finally
        {
            await Command.SucceedAsync("ip", "-n", Topology.PublicSwitch.Name, "link", "set", "lb-2", "up");
        }
    });

    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task Replica_Detached_LosesItsRoutesFirst() => RouteAsync(async () =>
    {
        (await Cluster.Replica(1).TerminateAsync()).Should().Be(0);

        await Command.SucceedAsync(
            "nsenter", $"--net={Topology.Replica(1).Path}", Repository.Binary("gale-lb"), "--config",
            Path.Combine(Cluster.Directory, "lb-1", "lb.toml"), "--detach");

        (await Command.SucceedAsync("ip", "-n", Topology.Replica(1).Name, "address", "show", "dev", "lo"))
            .Should().NotContain("10.98.9.").And.NotContain("fd98:9:");
        await Eventually.HoldsAsync("the router knows", () => RoutingDaemons.HasRoutesThroughAsync(2, 3));
        await AnswerAsync();
    });

    /// <summary>Every kernel forwards on, so the route to the whole range has to remain.</summary>
    [Trait("Category", "Routing")]
    [RoutingFact]
    public Task AllReplicas_KilledForGood_StillForward() => RouteAsync(async () =>
    {
        Daemon.KillTogether([.. Cluster.AllReplicas.Select(Cluster.Replica)]);
        await AnswerAsync();

        await Eventually.HoldsAsync("the lifetime of the addresses ends", () => RoutingDaemons.HasRoutesThroughAsync());
        await AnswerAsync();
    });

    /// <summary>Runs a test while the client has routes to the service addresses through all replicas.</summary>
    private Task RouteAsync(
        Func<Task> test, [System.Runtime.CompilerServices.CallerMemberName] string name = "") => ObserveAsync(async () =>
    {
        await Eventually.HoldsAsync(
            "the router has routes through all replicas", () => RoutingDaemons.HasRoutesThroughAsync(Cluster.AllReplicas));
        await test();
    }, name);

    private static async Task AnswerAsync() =>
        (await ClientRequests.ManyAsync(Service, Connections)).Where(answer => answer.Failure is not null).Should().BeEmpty();
}
