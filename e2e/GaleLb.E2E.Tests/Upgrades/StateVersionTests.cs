using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Upgrades;

/// <summary>
/// Tests replicas of two releases in one cluster. The older one is the same build with GALE_STATE_VERSION_MAX: it supports and advertises
/// only the state version of the floor.
/// </summary>
public sealed class StateVersionTests : BareReplicaTests
{
    private const uint Floor = State.ClusterState.StateVersionFloor;
    private const uint Newest = State.ClusterState.StateVersionMax;
    private static readonly string OfTheOlderRelease = $"GALE_STATE_VERSION_MAX={Floor}";
    private static readonly TimeSpan LongEnoughToRaise = TimeSpan.FromSeconds(3);

    private int _writes;

    [RootFact]
    public async Task Upgrade_OneReplicaAfterTheOther_RaisesTheVersionOnceAllCanApplyIt()
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, [BareReplicas.NoKey], OfTheOlderRelease);
        }

        await AgreeAsync(Floor);
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, [BareReplicas.NoKey]);
            await Replicas.AgreeAsync([.. Cluster.AllReplicas]);
            await WriteThroughEachAsync();
            if (replica < Topology.Replicas)
            {
                await Task.Delay(LongEnoughToRaise);
                await AgreeAsync(Floor);
            }
        }

        await AgreeAsync(Newest);
        await WriteThroughEachAsync();
        await AgreeAsync(Newest);
    }

    [RootFact]
    public async Task Downgrade_BehindTheStatesVersion_ReportsAnErrorWhileTheOthersGoOn()
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.RestartAsync(replica, [BareReplicas.NoKey]);
        }

        await AgreeAsync(Newest);
        await Replicas.RestartAsync(3, [BareReplicas.NoKey], OfTheOlderRelease);

        foreach (var replica in new[] { 1, 2 })
        {
            await Eventually.HoldsAsync($"lb-{replica} refuses the older release, and says what makes it one", async () =>
                (await Replicas.Api(replica).RefusedAsync()).TryGetValue(BareReplicas.Address(3), out var refusal)
                && refusal.GetProperty("reason").GetString() ==
                    $"GALE_STATE_VERSION_MAX limits {BareReplicas.Address(3)} to state version {Floor}, but the cluster's state has "
                    + $"version {Newest}: unset it there");
        }

        await Replicas.AgreeAsync(1, 2);
        await Replicas.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "203.0.113.250" });

        await Replicas.RestartAsync(3, [BareReplicas.NoKey]);
        await AgreeAsync(Newest);
    }

    [RootFact]
    public async Task Bootstrap_TwoOfThreeReplicas_HasTheNewestVersionAndAnOlderThirdJoinsOnceItIsUpgraded()
    {
        await Replicas.RestartAsync(1, [BareReplicas.NoKey]);
        await Replicas.RestartAsync(2, [BareReplicas.NoKey]);
        await Eventually.HoldsAsync("two replicas have the newest state version", async () =>
            (await Replicas.Api(2).GetAsync("/api/v1/state")).GetProperty("state_version").GetUInt32() == Newest);

        await Replicas.RestartAsync(3, [BareReplicas.NoKey], OfTheOlderRelease);
        await Eventually.HoldsAsync("lb-1 refuses the older release", async () =>
            (await Replicas.Api(1).RefusedAsync()).TryGetValue(BareReplicas.Address(3), out var refusal)
            && refusal.GetProperty("reason").GetString()!.Contains($"state has version {Newest}", StringComparison.Ordinal));

        await Replicas.RestartAsync(3, [BareReplicas.NoKey]);
        await AgreeAsync(Newest);
    }

    private async Task WriteThroughEachAsync()
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await Replicas.Api(replica).WriteAsync(
                HttpMethod.Post, "/api/v1/blocks", new { cidr = $"203.0.113.{++_writes}", reason = $"through lb-{replica}" });
        }
    }

    /// <summary>Waits until all three replicas have the same state with this version.</summary>
    private Task<TimeSpan> AgreeAsync(uint version) => Eventually.HoldsAsync(
        $"the replicas have the same state, of version {version}", async () =>
    {
        var states = await Task.WhenAll(Cluster.AllReplicas.Select(replica => Replicas.Api(replica).GetAsync("/api/v1/state")));
        return states.Select(
            state => (state.GetProperty("applied_index").GetUInt64(), state.GetProperty("state_digest").GetString(), state.GetProperty(
                "table_digest").GetString()))
                .Distinct().Count() == 1
            && states[0].GetProperty("state_version").GetUInt32() == version;
    });
}
