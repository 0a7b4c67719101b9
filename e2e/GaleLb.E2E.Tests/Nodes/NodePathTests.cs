using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Nodes;

/// <summary>A cluster that gives nodes more time to find another replica before they are removed.</summary>
public sealed class PatientClusterFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_CHECKS_TIMEOUT=10s", "GALE_CHECKS_BEFORE_ROUTING=1"];
}

/// <summary>
/// Interrupts the connection between a node and its replica, or between that replica and the leader. The node must switch to another
/// replica, and no node may be removed.
/// </summary>
public sealed class NodePathTests(PatientClusterFixture fixture) : ClusterTests(fixture), IClassFixture<PatientClusterFixture>
{
    [RootFact]
    public Task Node_ThatItsReplicaDoesNotHear_GoesToAnother() => MovesOnAsync((node, replica) => Partition.CutNodeAsync(node, replica));

    [RootFact]
    public Task Node_ThatDoesNotHearItsReplica_GoesToAnother() => MovesOnAsync((node, replica) => Partition.CutAnswersAsync(replica, node));

    [RootFact]
    public Task Follower_WithoutItsLeader_SendsItsNodesToOthers() => ObserveAsync(async () =>
    {
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var follower = await FollowerWithANodeAsync(leader);
        await using var load = ClientRequests.LoadThrough(Cluster.AllReplicas);
        var before = (await Cluster.Api(leader).StatusAsync()).AppliedIndex;
        await Partition.CutBothAsync(leader, follower);
        try
        {
            await Eventually.HoldsAsync($"no node stays at lb-{follower}", async () =>
                await HeardByAsync() is { Count: 3 } heard && !heard.ContainsValue(follower));
        }
        finally
        {
            await Partition.HealAsync();
        }

        await NobodyWasEjectedAsync(before);
        (await load.StopAsync()).Should().OnlyContain(answer => answer.Failure == null);
    });

    private Task MovesOnAsync(Func<int, int, Task> cut) => ObserveAsync(async () =>
    {
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        var replica = (await Cluster.WaitForHeartbeatsAsync(Cluster.AllReplicas))["node-1"];
        var before = (await Cluster.Api(leader).StatusAsync()).AppliedIndex;
        await cut(1, replica);
        try
        {
            await Eventually.HoldsAsync($"node-1 is heard by another than lb-{replica}", async () =>
                (await HeardByAsync()).TryGetValue(1, out var now) && now != replica);
        }
        finally
        {
            await Partition.HealAsync();
        }

        await NobodyWasEjectedAsync(before);
    });

    /// <summary>Returns a follower with at least one connected node. If necessary, moves a node to one.</summary>
    private async Task<int> FollowerWithANodeAsync(int leader)
    {
        var heard = await Cluster.WaitForHeartbeatsAsync(Cluster.AllReplicas);
        if (heard.Values.FirstOrDefault(replica => replica != leader) is > 0 and var follower)
        {
            return follower;
        }

        await Partition.CutNodeAsync(1, leader);
        await Eventually.HoldsAsync("node-1 is at a follower", async () =>
            (await HeardByAsync()).TryGetValue(1, out var now) && now != leader);
        await Partition.HealAsync();
        return await FollowerWithANodeAsync(leader);
    }

    /// <summary>
    /// Returns the replica to which each node is connected, according to the current leader. A former leader may have old data.
    /// </summary>
    private async Task<Dictionary<int, int>> HeardByAsync() =>
        (await Cluster.Api(await Cluster.WaitForLeaderAsync(Cluster.AllReplicas)).GetAsync("/api/v1/nodes?consistency=local"))
            .GetProperty("nodes").EnumerateArray()
            .Where(node => node.GetProperty("replica").GetString() is not null)
            .ToDictionary(
                node => int.Parse(node.GetProperty("id").GetString()!["node-".Length..]),
                node => Cluster.AllReplicas.Single(
                    replica => node.GetProperty("replica").GetString()!.StartsWith(
                        $"{Topology.PrivateAddress(replica)}:", StringComparison.Ordinal)));

    private async Task NobodyWasEjectedAsync(long after)
    {
        await Cluster.WaitForRoutableAsync(3, Cluster.AllReplicas);
        await Cluster.ShouldHaveLostNoNodeAsync(after, asked: 1);
    }
}
