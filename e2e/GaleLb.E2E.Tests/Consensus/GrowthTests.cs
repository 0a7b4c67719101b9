using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Consensus;

/// <summary>One replica grows to three. The two new ones are a majority of their list, and must not create a second cluster.</summary>
public sealed class GrowthTests : BareReplicaTests
{
    private static readonly string[] Alone = ["GALE_LISTED=1"];

    [RootFact]
    public async Task NewReplicas_TheFirstOneRefusesThemOrIsDown_WaitUntilTheyAreAdded()
    {
        await Replicas.RestartAsync(1, Alone);
        await Replicas.AgreeAsync(1);
        await Replicas.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "203.0.113.0/24" });
        await StartNewAsync([], "It may belong to a cluster");
        Replicas.Process(1).Log.Should().Contain($"galectl cluster add {BareReplicas.Address(2)}");

        Replicas.KillAll();
        await StartNewAsync(["GALE_JOIN_ONLY=true"], "has join_only");
        await Replicas.RestartAsync(1, Alone);
        await Replicas.AgreeAsync(1);

        foreach (var added in new[] { 2, 3 })
        {
            var result = await Command.InAsync(
                Topology.Replica(1), Repository.Binary("galectl"), "cluster", "add", BareReplicas.Address(added));
            result.ExitCode.Should().Be(0, "{0}", result);
            await Replicas.AgreeAsync([.. Enumerable.Range(1, added)]);
        }

        (await Replicas.Api(3).GetTextAsync("/api/v1/blocks")).Should().Contain("203.0.113.0/24");
    }

    private async Task StartNewAsync(string[] settings, string reason)
    {
        await Replicas.RestartAsync(2, settings);
        await Replicas.RestartAsync(3, settings);
        await Eventually.HoldsAsync("both say why they wait", () => Task.FromResult(Says(2) && Says(3)));

        bool Says(int replica) => Replicas.Process(replica).Log.Contains(reason, StringComparison.Ordinal);
    }
}
