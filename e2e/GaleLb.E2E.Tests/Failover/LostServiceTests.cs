using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>A replica loses the only node of one service, and still reaches those of another.</summary>
[Trait("Category", "Long")]
public sealed class LostServiceTests(ConnectionFailoverFixture fixture) : ClusterTests(fixture), IClassFixture<ConnectionFailoverFixture>
{
    [RootFact]
    public Task Replica_LosesOneService_HandsOverItsSourcesUntilThatAnswers() => ObserveAsync(async () =>
    {
        await Command.SucceedAsync(
            "nsenter", $"--net={Topology.Replica(1).Path}", Repository.Binary("galectl"), "services", "add", "db",
            "--address", $"{MovingAddresses.All[1]}", "--port", "5432", "--target-port", "8080", "--node", "node-1");
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await MovingAddresses.WaitForAnswersAsync();
        await using var connections = new HeldConnections(TimeSpan.FromMilliseconds(200));
        var copied = await connections.OpenCopiedAsync(30, MovingAddresses.Services, Cluster, Cluster.AllReplicas);
        try
        {
            await Partition.CutServicesAsync(2, node: 1);
            await Eventually.HoldsAsync(
                "the replica holds no address", async () => (await Cluster.Api(1).HoldersAsync()).All(held => held.Value != 2));
            await connections.EachAnswersAsync();
        }
        finally
        {
            await Partition.HealAsync();
        }

        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await connections.ShouldContinueAsync(copied);
    });
}
