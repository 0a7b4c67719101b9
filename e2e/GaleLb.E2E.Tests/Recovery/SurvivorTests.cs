using GaleLb.E2E.Tests.Harness;
using GaleLb.E2E.Tests.Upgrades;

namespace GaleLb.E2E.Tests.Recovery;

/// <summary>The short case of <see cref="RecoveryPageTests"/>, without traffic.</summary>
public sealed class SurvivorTests : BareReplicaTests
{
    [RootFact]
    public async Task Recover_BesideAnEmptyReplica_KeepsTheStateAndLetsItJoin()
    {
        await Replicas.RestartAsync(1, []);
        await Replicas.RestartAsync(2, []);
        await Replicas.AgreeAsync(1, 2);
        await Replicas.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "203.0.113.0/24" });
        Replicas.Process(2).Kill();
        Directory.Delete(Replicas.DataDirectory(2), recursive: true);
        await Replicas.RestartAsync(2, []);
        await Eventually.HoldsAsync("lb-2 is told how to go on", async () =>
            (await Replicas.Api(2).RefusedAsync()).TryGetValue(BareReplicas.Address(1), out var refusal)
            && refusal.GetProperty("reason").GetString()!.Contains("galectl cluster recover", StringComparison.Ordinal));
        Replicas.Process(2).Log.Should().NotContain("accepted again");

        var recovered = await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), "cluster", "recover", "--yes");

        recovered.ExitCode.Should().Be(0, "{0}", recovered);
        await Replicas.AgreeAsync(1, 2);
        (await Replicas.Api(2).GetTextAsync("/api/v1/blocks")).Should().Contain("203.0.113.0/24");
    }
}

/// <summary>A new section with commands needs a step in the test of its page.</summary>
public sealed class ManualPageCoverageTests
{
    [Fact]
    public void Headings_WithCommands_AreThoseThatTheTestsRun()
    {
        ManualPage.Blocks(RecoveryPage.Name).Select(block => block.Heading).Distinct().Should().Equal(RecoveryPage.Headings);
        ManualPage.Blocks(UpgradePage.Name).Select(block => block.Heading).Distinct().Should().Equal(UpgradePageTests.Headings);
    }
}
