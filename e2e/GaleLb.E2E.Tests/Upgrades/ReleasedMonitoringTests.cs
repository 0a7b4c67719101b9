using System.Text.RegularExpressions;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Upgrades;

public sealed class ReleasedMonitoringFixture : ClusterFixture
{
    protected override ClusterShape Shape => ClusterShape.Plain with { StartsReleased = true, HasShortTimeouts = false };
}

/// <summary>Another machine monitors an upgraded cluster with the alert rules, the galectl and a token of the last release.</summary>
/// <remarks>As <see cref="UpgradeTests"/>.</remarks>
[Trait("Category", "Release")]
[Trait("Replicas", "3")]
public sealed partial class ReleasedMonitoringTests(ReleasedMonitoringFixture fixture)
    : ClusterTests(fixture), IClassFixture<ReleasedMonitoringFixture>
{
    private static NetworkNamespace Monitor => Topology.Node(Topology.Nodes);

    private static string Galectl => Repository.ReleasedBinary("galectl");

    [RootFact]
    public Task AlertsAndHealth_AfterTheUpgrade_ReportALostQuorumAndNothingElse() => ObserveAsync(async () =>
    {
        var rules = await Repository.ReadReleasedAsync("configs/kubernetes/chart/alerts.yml");
        await File.WriteAllTextAsync(PathOf("alerts.yml"), rules);
        AlertRules alerts = new(PathOf("alerts.yml"));
        await SaveAsync("gale.pem", "key", "show", Cluster.Key.KeyFile);
        await SaveAsync("reader.token", "tokens", "create", "monitor", "reader");
        await SaveAsync("revoked.token", "tokens", "create", "revoked", "reader");
        string[] used = [.. NamesIn(await WaitForHealthyAsync()).Intersect(Word().Matches(rules).Select(word => word.Value))];

        await Cluster.FinishUpgradeAsync();

        await SaveAsync("revocation", "tokens", "revoke", "revoked");
        var healthy = await WaitForHealthyAsync();
        used.Should().HaveCountGreaterThan(15).And.BeSubsetOf(NamesIn(healthy));
        await alerts.ShouldFireAsync(healthy);

        // The power fails, and only one replica returns.
        await Cluster.Api(1).CatchUpAsync();
        Daemon.KillTogether([.. Cluster.AllReplicas.Select(Cluster.Replica)]);
        Cluster.StartReplica(1);

        await WaitForHealthAsync(1, exitCode: 1, "no_quorum");
        var status = await RemoteAsync(1, "status");
        status.Output.Should().Contain("1 of 3 reachable", "{0}", status);
        await alerts.ShouldFireAsync(
            await ScrapeAllAsync(),
            "GaleLbDown", "GaleLbNoLeader", "GaleLbNoLeaderContact", "GaleLbNotReady", "GaleLbRisk", "GaleLbTableNotInKernel");
        (await ScrapeAsync(1, "revoked.token")).Should().BeNull();
        (await RemoteAsync(1, "nodes", "--local")).Errors.Should().Contain("only for metrics, health and status");
    });

    private static IEnumerable<string> NamesIn(IEnumerable<string?> scrapes) =>
        scrapes.SelectMany(metrics => MetricType().Matches(metrics ?? "")).Select(match => match.Groups["name"].Value);

    /// <summary>Runs the released galectl on the first replica, and saves its output.</summary>
    private async Task SaveAsync(string name, params string[] arguments)
    {
        var result = await Command.InAsync(Topology.Replica(1), Galectl, arguments);
        result.ExitCode.Should().Be(0, "{0}", result);
        await File.WriteAllTextAsync(PathOf(name), result.Output);
    }

    /// <summary>Waits until no replica has a finding above a note, and returns their metrics.</summary>
    private async Task<string?[]> WaitForHealthyAsync()
    {
        foreach (var replica in Cluster.AllReplicas)
        {
            await WaitForHealthAsync(replica, exitCode: 0, "OK");
        }

        return await ScrapeAllAsync();
    }

    private Task<TimeSpan> WaitForHealthAsync(int replica, int exitCode, string words) => Eventually.HoldsAsync(
        $"galectl health of lb-{replica} says {words}",
        async () => await RemoteAsync(replica, "health") is var health
            && health.ExitCode == exitCode && health.Output.Contains(words, StringComparison.Ordinal)
            ? true
            : throw new IOException($"{health}"));

    private Task<CommandResult> RemoteAsync(int replica, params string[] arguments) =>
        Command.InAsync(Monitor, Galectl, ["--api", AddressOf(replica), "--token-file", PathOf("reader.token"), .. arguments]);

    private Task<string?[]> ScrapeAllAsync() => Task.WhenAll(Cluster.AllReplicas.Select(replica => ScrapeAsync(replica, "reader.token")));

    /// <summary>Returns null if the replica is down, or refuses.</summary>
    private async Task<string?> ScrapeAsync(int replica, string tokenFile)
    {
        var token = (await File.ReadAllTextAsync(PathOf(tokenFile))).Trim();
        var result = await Command.InAsync(
            Monitor, "curl", "-fsS", "-m", "60", "--noproxy", "*", "--cacert", PathOf("gale.pem"), "-H", $"Authorization: Bearer {token}",
            $"https://{AddressOf(replica)}/metrics");
        return result.ExitCode == 0 ? result.Output : null;
    }

    private static string AddressOf(int replica) => $"{Topology.PrivateAddress(replica)}:{Topology.ApiPort}";

    private string PathOf(string name) => Path.Combine(Cluster.Directory, name);

    [GeneratedRegex(@"^# TYPE (?<name>\S+)", RegexOptions.Multiline, Timeout.Infinite)]
    private static partial Regex MetricType();

    [GeneratedRegex(@"\w+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex Word();
}
