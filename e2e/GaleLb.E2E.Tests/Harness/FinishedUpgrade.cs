using GaleLb.State;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Brings a cluster of the last release to this one, without clients.</summary>
public static class FinishedUpgrade
{
    /// <summary>Upgrades all replicas and nodes, and waits until the cluster has the newest state version.</summary>
    public static async Task FinishUpgradeAsync(this Cluster cluster)
    {
        cluster.Binary = Repository.Binary;
        foreach (var replica in Cluster.AllReplicas)
        {
            (await cluster.Replica(replica).TerminateAsync()).Should().Be(0);
            cluster.StartReplica(replica);
            await cluster.WaitForReadyAsync();
        }

        foreach (var node in cluster.Shape.Nodes)
        {
            (await cluster.Node(node).TerminateAsync()).Should().Be(0);
            await Eventually.HoldsAsync($"node-{node} has left", async () =>
                (await cluster.Api(1).NodeAsync($"node-{node}"))?.State != "routable");
            await cluster.MendAsync();
        }

        await Eventually.HoldsAsync("the cluster has the newest state version", async () =>
            (await cluster.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetUInt32() == ClusterState.StateVersionMax);
    }
}
