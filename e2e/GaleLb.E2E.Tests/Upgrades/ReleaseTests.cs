using GaleLb.E2E.Tests.Harness;
using Xunit.Abstractions;

namespace GaleLb.E2E.Tests.Upgrades;

/// <summary>An upgrade with a file that every release can read.</summary>
public sealed class ReleaseTests(ReleasedClusterFixture fixture, ITestOutputHelper output)
    : UpgradeTests(fixture, output, isLeaderFirst: false), IClassFixture<ReleasedClusterFixture>;

public sealed class FailoverReleaseFixture : ReleasedClusterFixture
{
    public override bool HasFailover => true;
}

/// <summary>An upgrade while service addresses and connections move.</summary>
public sealed class FailoverReleaseTests(FailoverReleaseFixture fixture, ITestOutputHelper output)
    : UpgradeTests(fixture, output, isLeaderFirst: true), IClassFixture<FailoverReleaseFixture>;

public sealed class WitnessReleaseFixture : ReleasedClusterFixture
{
    public override bool HasFailover => true;

    public override bool HasWitness => true;
}

/// <summary>The same with a witness.</summary>
public sealed class WitnessReleaseTests(WitnessReleaseFixture fixture, ITestOutputHelper output)
    : UpgradeTests(fixture, output, isLeaderFirst: false), IClassFixture<WitnessReleaseFixture>;

/// <summary>A machine may be replaced during an upgrade.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
public sealed class ReleaseReplacementTests(ReleasedClusterFixture fixture) : ClusterTests(fixture), IClassFixture<ReleasedClusterFixture>
{
    [RootFact]
    public Task Replica_OfThisReleaseWithoutData_JoinsAReleasedCluster() => ObserveAsync(async () =>
    {
        Cluster.Binary = Repository.Binary;
        (await Cluster.Replica(3).TerminateAsync()).Should().Be(0);
        // As docs/operations/recovery.md says.
        var directory = Path.Combine(Cluster.Directory, "lb-3");
        Directory.Delete(Path.Combine(directory, "data"), recursive: true);
        var detached = await Command.InAsync(
            Topology.Replica(3), Repository.Binary("gale-lb"), "--config", Path.Combine(directory, "lb.toml"), "--detach");
        detached.ExitCode.Should().Be(0, "{0}", detached);
        Cluster.StartReplica(3);

        var member = await Cluster.Api(1).FormerMemberAsync(3);
        var replaced = await Command.InAsync(Topology.Replica(1), Repository.ReleasedBinary("galectl"), "cluster", "replace", member);

        replaced.ExitCode.Should().Be(0, "{0}", replaced);
        await Eventually.HoldsAsync("lb-3 is ready as the new release", () => Cluster.Api(3).IsReadyAsync());
        await Cluster.WaitForSameTableAsync(Cluster.AllReplicas);
    });
}
