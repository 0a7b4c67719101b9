using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>A replica loses all nodes while clients connect, and still reaches the other replicas.</summary>
[Trait("Category", "Long")]
public sealed class LostNodesTests(ConnectionFailoverFixture fixture) : ClusterTests(fixture), IClassFixture<ConnectionFailoverFixture>
{
    private const int Holder = 2;

    [RootFact]
    public Task Holder_LosesItsNodesWhileClientsConnect_HandsOverAfterAComparison() => ObserveAsync(async () =>
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();
        var id = await Cluster.Api(Holder).IdAsync();
        var before = await Cluster.Api(1).CatchUpAsync();
        // Each client waits for its handshake, so many are needed to reach several nodes.
        await using var handshakes = new Handshakes(Enumerable.Repeat(MovingAddresses.Services[Holder - 1], 30));
        try
        {
            var cuts = Cluster.Shape.Nodes.Select(node => ($"lb-{Holder}", $"node-{node}"));
            await Partition.SetSwitchCutsAsync(Topology.PrivateSwitch, cuts);
            await Cluster.WaitForTakeoverAsync(from: Holder);
            await handshakes.ShouldBeAcceptedAsync();

            Cluster.AllReplicas.Select(replica => Cluster.Replica(replica).Log)
                .Should().Contain(log => log.Contains($"No node answers replica {id} or its clients", StringComparison.Ordinal));
            await Eventually.HoldsAsync("its periodic probes agree", async () =>
                (await Cluster.Api(Holder).GetTextAsync("/api/v1/status"))
                    .Contains("this replica reaches no node of service", StringComparison.Ordinal));
            var events = await Cluster.Api(1).EventsAsync(before);
            events.Select(e => e.Kind).Should().ContainInOrder("address_move_requested", "address_assigned");
            events.Should().NotContain(
                e => e.Kind == "address_assigned" && e.Cause.StartsWith($"to {id}:", StringComparison.Ordinal), "no address has returned");
            await Cluster.ShouldHaveLostNoNodeAsync(before, asked: 1);
        }
        finally
        {
            await Partition.SetSwitchCutsAsync(Topology.PrivateSwitch, []);
        }

        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
    });
}
