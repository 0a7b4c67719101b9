using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>Starts of clusters on the consensus engine.</summary>
public sealed class ConsensusEngineTests : BareReplicaTests
{
    /// <summary>A cluster may be installed while one machine is down.</summary>
    [RootFact]
    public async Task Cluster_StartedByTwoOfThreeReplicas_TakesTheThirdLater()
    {
        await Replicas.RestartAsync(1, []);
        await Replicas.RestartAsync(2, []);
        await Replicas.AgreeAsync(1, 2);
        await BlockAsync("203.0.113.1");

        await Replicas.RestartAsync(3, []);

        await Replicas.AgreeAsync([.. Cluster.AllReplicas]);
        (await BlockedAsync(3)).Should().Equal("203.0.113.1/32");
        await Eventually.HoldsAsync(
            "all three may vote", async () => (await Replicas.Api(3).GetAsync("/api/v1/cluster")).GetProperty("members").EnumerateArray()
            .Count(
                member => member.GetProperty("role").GetString() is "leader" or "voter"
                && !member.GetProperty("vacant").GetBoolean()) == 3);
    }

    private async Task BlockAsync(string cidr) => await Replicas.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr });

    private async Task<string[]> BlockedAsync(int replica) =>
        [.. (await Replicas.Api(replica).GetAsync("/api/v1/blocks")).GetProperty("blocks").EnumerateArray()
            .Select(block => block.GetProperty("cidr").GetString()!)];
}
