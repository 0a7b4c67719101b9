using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;
using GaleLb.E2E.Tests.Routing;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>The second replica is drained, restarted and put back into service, while connections are open and new ones come.</summary>
public abstract class ReplicaDrainTests(ClusterFixture fixture) : ClusterTests(fixture)
{
    /// <param name="isOut">Whether the replica gets no clients.</param>
    protected async Task DrainAsync(ImmutableArray<IPEndPoint> services, Func<Task<bool>> isOut)
    {
        await using var connections = new HeldConnections(TimeSpan.FromMilliseconds(200));
        var copied = await connections.OpenCopiedAsync(30, services, Cluster, Cluster.AllReplicas);
        await Eventually.HoldsAsync("another replica is known to be ready", async () =>
            (await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), Arguments("drain", "--dry-run"))).ExitCode == 0);
        await using var handshakes = new Handshakes(services);

        await RunAsync("drain");
        await Eventually.HoldsAsync("the replica gets no clients", isOut);
        await handshakes.ShouldBeAcceptedAsync();

        (await Cluster.Replica(2).TerminateAsync()).Should().Be(0);
        Cluster.StartReplica(2);
        await Eventually.HoldsAsync("only the drain keeps it from being ready", async () =>
            (await Command.InAsync(Topology.Replica(2), "curl", "-s", "http://127.0.0.1:5555/readyz")).Output
                .Contains("this replica is drained", StringComparison.Ordinal));
        await connections.EachAnswersAsync();
        await Eventually.HoldsAsync("it still gets no clients", isOut);

        await RunAsync("undrain");
        await Eventually.HoldsAsync("it is back in service", async () => !await isOut());
        await connections.EachAnswersAsync();
        await connections.ShouldContinueAsync(copied);
    }

    private static string[] Arguments(string verb, string option) => ["cluster", verb, $"{Topology.PrivateAddress(2)}", option];

    private static async Task RunAsync(string verb)
    {
        var result = await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), Arguments(verb, "--wait=25s"));
        result.ExitCode.Should().Be(0, result.ToString());
    }
}

[Collection(nameof(MovingAddressesFixture))]
[Trait("Category", "Native")]
public sealed class ReplicaDrainTestsByArp(MovingAddressesFixture fixture) : ReplicaDrainTests(fixture)
{
    [RootFact]
    public Task Replica_IsDrainedAndRestarted_HoldsNothingAndLosesNoConnection() => ObserveAsync(async () =>
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();

        await DrainAsync(MovingAddresses.Services, async () => (await Cluster.Api(1).HoldersAsync()).All(held => held.Value != 2));
    });
}

[Trait("Category", "Routing")]
public sealed class ReplicaDrainTestsByBgp(RoutedConnectionFixture fixture)
    : ReplicaDrainTests(fixture), IClassFixture<RoutedConnectionFixture>
{
    [RoutingFact]
    public Task Replica_IsDrainedAndRestarted_HasNoRouteAndLosesNoConnection() => ObserveAsync(async () =>
    {
        await Eventually.HoldsAsync("the router has all routes", () => RoutingDaemons.HasRoutesThroughAsync(Cluster.AllReplicas));

        await DrainAsync(
            [new IPEndPoint(Topology.Address(9, 50, AddressFamily.InterNetwork), Topology.ClientsPort)],
            () => RoutingDaemons.HasRoutesThroughAsync(1, 3));
    });
}
