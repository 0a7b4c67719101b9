using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Failover;

/// <summary>Base of tests that change failover_time under open connections.</summary>
public abstract class FailoverTimeChangeTests(ClusterFixture fixture) : SingleHolderTests(fixture)
{
    /// <summary>Runs a test while connections through all replicas are open. All of them must continue.</summary>
    protected async Task WithConnectionsAsync(Func<Task> test)
    {
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        await Cluster.SpreadAddressesAsync();
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(200));
        var names = await held.OpenCopiedAsync(30, MovingAddresses.Services, Cluster, Cluster.AllReplicas);
        await test();
        await held.ShouldContinueAsync(names);
    }

    /// <param name="milliseconds">Null for a file without the key.</param>
    protected async Task RestartAsync(int? milliseconds, params IEnumerable<int> replicas)
    {
        foreach (var replica in replicas)
        {
            (await Cluster.Replica(replica).TerminateAsync()).Should().Be(0);
            var file = Path.Combine(Cluster.Directory, $"lb-{replica}", "lb.toml");
            var lines = (await File.ReadAllLinesAsync(file)).Where(l => !l.StartsWith("failover_time", StringComparison.Ordinal));
            var key = milliseconds is null ? "" : $"failover_time = \"{milliseconds}ms\"";
            await File.WriteAllTextAsync(file, $"{string.Join('\n', lines).WithKeys(ConfigurationText.Quorum, key)}\n");
            await Cluster.MendAsync();
            await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
        }
    }

    protected Task WaitForTimeAsync(int milliseconds) => Eventually.HoldsAsync($"{milliseconds} ms are in force", async () =>
        (await Cluster.Api(1).GetAsync("/api/v1/addresses")).GetProperty("failover_time_ms").GetInt32() == milliseconds);

    protected Task WaitForWarningAsync(string text) => Eventually.HoldsAsync($"lb-1 warns: {text}", async () =>
        (await Cluster.Api(1).GetTextAsync("/api/v1/status")).Contains(text, StringComparison.Ordinal));

    /// <summary>Cuts the leader off until others have its addresses. It answers clients for as long as its leases last.</summary>
    protected async Task CutLeaderOffAsync()
    {
        await Cluster.SpreadAddressesAsync();
        var leader = await Cluster.WaitForLeaderAsync(Cluster.AllReplicas);
        await Topology.PlugAsync($"lb-{leader}", plugged: false);
        try
        {
            await Cluster.WaitForTakeoverAsync(leader);
            await ProbeAsync(times: 3);
        }
        finally
        {
            await Topology.PlugAsync($"lb-{leader}", plugged: true);
        }

        await Cluster.MendAsync();
        await Cluster.WaitForSourcesAsync(Cluster.AllReplicas);
    }
}

public sealed class FailoverTimeFixture : ConnectionFailoverFixture
{
    protected override string[] Settings =>
        [.. base.Settings, "GALE_FAILOVER_TIME=5s", "GALE_ELECTION_TIMEOUT=", "GALE_ENFORCE_SINGLE_CONFIGURATION=true"];
}

[Trait("Category", "Long")]
public sealed class FailoverTimeStallTests(FailoverTimeFixture fixture)
    : FailoverTimeChangeTests(fixture), IClassFixture<FailoverTimeFixture>
{
    [RootFact]
    public Task Replicas_AllStallForTwoSeconds_LoseNoAddress() => WatchAsync(() => WithConnectionsAsync(async () =>
    {
        await WaitForTimeAsync(5000);
        var before = await Cluster.Api(1).CatchUpAsync();
        var replicas = Cluster.AllReplicas.Select(Cluster.Replica).ToList();

        for (var stall = 0; stall < 3; stall++)
        {
            replicas.ForEach(replica => replica.Pause());
            try
            {
                // The kernels answer only under a lease, and nothing renews it meanwhile.
                await Task.Delay(TimeSpan.FromSeconds(2));
                await ProbeAsync(times: 2);
            }
            finally
            {
                replicas.ForEach(replica => replica.Resume());
            }

            await ProbeAsync(times: 25);
        }

        (await Cluster.Api(1).EventsAsync(before)).Should().NotContain(e => e.Kind == "address_assigned");
        (await Command.InAsync(Topology.Replica(1), Repository.Binary("galectl"), "addresses")).Output
            .Should().EndWith("failover_time in force: 5s\n");
    }));
}

[Trait("Category", "Long")]
public sealed class FailoverTimeTests(FailoverTimeFixture fixture) : FailoverTimeChangeTests(fixture), IClassFixture<FailoverTimeFixture>
{
    [RootFact]
    public Task Time_RaisedToTheLongestAndLoweredToTheShortest_KeepsOneHolderAndOpenConnections() =>
        WatchAsync(() => WithConnectionsAsync(async () =>
        {
            await RestartAsync(10_000, 3);
            await WaitForTimeAsync(10_000);
            await RestartAsync(200, 1, 2);
            await WaitForWarningAsync("failover_time is 200ms here, but 10s in the cluster");
            await CutLeaderOffAsync();

            await RestartAsync(200, 3);
            await WaitForTimeAsync(200);
            await CutLeaderOffAsync();
        }));
}

public sealed class FailoverTimeReleaseFixture : ConnectionFailoverFixture
{
    protected override string[] Settings => [.. base.Settings, .. Timeouts.Generous, "GALE_ENFORCE_SINGLE_CONFIGURATION=true"];

    protected override ClusterShape Shape => base.Shape with { StartsReleased = true };
}

/// <summary>The key comes with an upgrade, in which one replica goes back for a while.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
public sealed class FailoverTimeReleaseTests(FailoverTimeReleaseFixture fixture)
    : FailoverTimeChangeTests(fixture), IClassFixture<FailoverTimeReleaseFixture>
{
    [RootFact]
    public Task Time_SetBesideReleasedReplicas_AppliesToThemToo() => WatchAsync(() => WithConnectionsAsync(async () =>
    {
        Cluster.Binary = Repository.Binary;
        await RestartAsync(2000, 1);
        await WaitForTimeAsync(2000);
        await CutLeaderOffAsync();

        Cluster.Binary = Repository.ReleasedBinary;
        await RestartAsync(null, 1);

        Cluster.Binary = Repository.Binary;
        await RestartAsync(2000, Cluster.AllReplicas);
        await WaitForTimeAsync(2000);
        await CutLeaderOffAsync();
    }));
}
