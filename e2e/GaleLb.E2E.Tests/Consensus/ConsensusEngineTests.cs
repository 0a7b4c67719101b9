using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>Starts of clusters on the consensus engine, also with directories and files that name the built-in one.</summary>
public sealed class ConsensusEngineTests : BareReplicaTests
{
    [RootFact]
    public async Task Cluster_WithDirectoriesAndFilesOfTheBuiltInEngine_KeepsItsStateAndWarns()
    {
        await StartAllAsync("dotnext");
        await BlockAsync("203.0.113.1");

        await ExportAllAsync("builtin");
        await StartAllAsync("builtin");
        await BlockAsync("203.0.113.2");

        (await BlockedAsync(3)).Should().Equal("203.0.113.1/32", "203.0.113.2/32");
        Replicas.Process(3).Log.Should().Contain("\"builtin\" has no effect");
    }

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

    private async Task StartAllAsync(string engine)
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, [$"GALE_CONSENSUS={engine}", BareReplicas.NoKey]);
        }

        await Replicas.AgreeAsync([.. Cluster.AllReplicas]);
        (await EngineOfAsync(1)).Should().Be("dotnext");
    }

    private async Task ExportAllAsync(string engine)
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            (await Replicas.Process(replica).TerminateAsync()).Should().Be(0);
        }

        foreach (var directory in Cluster.AllReplicas.Select(Replicas.DataDirectory))
        {
            await Command.SucceedAsync(Repository.Binary("galectl"), "export", directory, $"{directory}.{engine}", "--consensus", engine);
            Directory.Delete(directory, recursive: true);
            Directory.Move($"{directory}.{engine}", directory);
        }
    }

    private async Task BlockAsync(string cidr) => await Replicas.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr });

    private async Task<string[]> BlockedAsync(int replica) =>
        [.. (await Replicas.Api(replica).GetAsync("/api/v1/blocks")).GetProperty("blocks").EnumerateArray()
            .Select(block => block.GetProperty("cidr").GetString()!)];

    private async Task<string?> EngineOfAsync(int replica) =>
        (await Replicas.Api(replica).GetAsync("/api/v1/status")).GetProperty("raft").GetProperty("engine").GetString();
}
