using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Recovery;

public class RecoveryPageFixture : ClusterFixture
{
    protected override string[] Settings => ["GALE_FAILOVER=arp", "GALE_MOVING_SOURCES=true", "GALE_ENFORCE_SINGLE_CONFIGURATION=true"];

    protected override ClusterShape Shape => ClusterShape.Plain with { HasPriority = true };
}

public sealed class KeylessRecoveryPageFixture : RecoveryPageFixture
{
    protected override ClusterShape Shape => base.Shape with { HasKey = false };
}

[Trait("Category", "Long")]
public sealed class RecoveryPageTests(RecoveryPageFixture fixture) : RecoveryPage(fixture), IClassFixture<RecoveryPageFixture>;

[Trait("Category", "Long")]
public sealed class KeylessRecoveryPageTests(KeylessRecoveryPageFixture fixture)
    : RecoveryPage(fixture), IClassFixture<KeylessRecoveryPageFixture>;

/// <summary>Runs the commands of docs/operations/recovery.md. Each procedure continues with the cluster of the one before.</summary>
public abstract class RecoveryPage(RecoveryPageFixture fixture) : ManualPageTests(fixture)
{
    public const string Name = "recovery.md";

    public static readonly string[] Headings =
    [
        "Replacing a replica", "Backup", "Every day", "Without a leader", "Restore", "Undoing changes", "A large backup",
        "When only one replica is left", "Reading a copy", DamagedStateTests.Heading,
    ];

    private ManualPage Page => field ??= new(Name, Cluster);

    [RootFact]
    public Task Procedures_TypedAsTheyStand_DoWhatThePageSays() => ObserveAsync(async () =>
    {
        await WaitForVotersAsync();
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/services", new { name = "db", port = 5432, nodes = new[] { "*" } });
        await Cluster.Api(1).WriteAsync(HttpMethod.Put, "/api/v1/nodes/node-1/weight", new { weight = 7 });
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/nodes/node-2/drain?force=true");
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blacklist?force=true", new { node = "node-3", duration = "2h" });
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "203.0.113.0/24", duration = "2h" });
        var decisions = await DecisionsAsync(1);

        await UnnoticedAsync(async () =>
        {
            await BackUpAndUndoAsync();
            await WaitForDecisionsAsync(decisions);
        });
        await ReplaceAsync();
        await RecoverAsync(decisions);
        await RestoreLargeAsync();
        await Page.RunLineAsync(1, "galectl groups remove large-0 --force && galectl groups remove large-1 --force");
        await RestoreElsewhereAsync(decisions);
    });

    private async Task BackUpAndUndoAsync()
    {
        await Page.RunAsync("Backup", [2]);
        await Page.RunAsync("Every day", [3]);
        Directory.GetFiles(Path.Combine(Page.Backups, "gale-lb")).Should().ContainSingle()
            .Which.Should().MatchRegex(@"/[A-Z][a-z]{2}\.backup$");
        await Cluster.Api(1).WriteAsync(HttpMethod.Delete, "/api/v1/services/db");
        (await Page.TryAsync(1, "galectl restore /var/backups/gale-lb.backup")).Errors.Should().Contain("the cluster is in use");
        await Page.RunAsync("Undoing changes", [1]);
    }

    private async Task ReplaceAsync()
    {
        await Page.RunLineAsync(3, "systemctl stop gale-lb");
        await Page.RunAsync("Reading a copy", [3]);
        await Page.RunBlockAsync("Without a leader", 1, 3);
        await Page.RunLineAsync(3, "rm -r /var/lib/gale-lb");
        await Cluster.WaitForSourcesAsync([1, 2]);
        await UnnoticedAsync(async () =>
        {
            // The machine still has its programs and files. NewcomerTests also runs the first block, which copies them.
            await Page.RunAsync("Replacing a replica", [], [3], [1], [3]);
            await WaitForVotersAsync();
        });
    }

    /// <summary>The survivor has restarted too, as after a power failure, so that it has not applied its log.</summary>
    private async Task RecoverAsync(string decisions)
    {
        await InterruptedAsync(async () =>
        {
            Daemon.KillTogether([.. All.Select(Cluster.Replica)]);
            await Page.RunLineAsync(1, "systemctl start gale-lb");
            await Page.RunLineAsync(1, "curl -sS http://127.0.0.1:5555/readyz # → galectl cluster recover");
            (await Page.TryAsync(1, "galectl backup /var/backups/gale-lb.backup")).Errors.Should().Contain("--local");
            (await Page.RunBlockAsync("Without a leader", 0, 1)).Should().Contain("services: 2, nodes: 3, bans: 1, blocks: 1");
            (await Page.RunBlockAsync("When only one replica is left", 0, 1))
                .Should().Contain("are lost").And.Contain("recovered as cluster");
        });
        await UnnoticedAsync(async () =>
        {
            await Page.RunLineAsync(2, "systemctl start gale-lb");
            await Page.RunLineAsync(1, "galectl cluster # → empty its data_directory");
            await Page.RunLineAsync(2, "systemctl stop gale-lb");
            foreach (var replica in AllButTheFirst)
            {
                await Page.RunLineAsync(replica, "rm -r /var/lib/gale-lb");
            }

            await Page.RunBlockAsync("When only one replica is left", 1, AllButTheFirst);
            await WaitForVotersAsync();
        });
        await WaitForDecisionsAsync(decisions);
        await Page.RunLineAsync(1, "galectl replay /var/lib/gale-lb/before-recovery-* -o json # → 203.0.113.0/24");
    }

    /// <summary>Two groups list 31 MB of random names, each in one log entry that is nearly as large as possible.</summary>
    private async Task RestoreLargeAsync()
    {
        Random random = new(1);
        foreach (var group in Enumerable.Range(0, 2))
        {
            var file = Path.Combine(Page.Backups, "large.toml");
            await File.WriteAllLinesAsync(file, Enumerable.Range(20_000 + (100 * group), 60).Select(port => LargeService(port, random)));
            await Page.RunLineAsync(2, $"galectl apply --group large-{group} {file} >{file}.out");
        }

        (await Page.TryAsync(1, "galectl backup /var/backups/gale-lb.backup")).Errors.Should().Contain("--restore");
        (await Page.TryAsync(1, "galectl restore /var/backups/gale-lb.backup --force")).Errors.Should().Contain("--restore");
        var decisions = await DecisionsAsync(1);
        await InterruptedAsync(async () =>
        {
            await Page.RunBlockAsync("Restore", 0, All);
            await Page.RunAsync("A large backup", [1], AllButTheFirst);
            await WaitForVotersAsync();
        });
        await WaitForDecisionsAsync(decisions);
        foreach (var replica in All)
        {
            await Page.RunLineAsync(replica, "rm -r /var/lib/gale-lb.old");
        }
    }

    private static string LargeService(int port, Random random)
    {
        const string letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
        var nodes = Enumerable.Range(0, 1024).Select(_ => $"'{random.GetString(letters, 250)}'");
        return $"[[services]]\nname = 's{port}'\nport = {port}\nnodes = [{string.Join(", ", nodes)}]";
    }

    /// <summary>The new replicas have other addresses, and files with other settings.</summary>
    private async Task RestoreElsewhereAsync(string decisions)
    {
        await Page.RunAsync("Backup", [1]);
        var shares = await Cluster.Api(1).RingAsync(Cluster.Service);
        await InterruptedAsync(async () =>
        {
            await Page.RunBlockAsync("Restore", 0, All);
            foreach (var replica in All)
            {
                await Page.RunLineAsync(replica, $"ip address add 10.98.2.20{replica}/24 dev priv");
                await Page.RunLineAsync(
                    replica, @"sed -i 's/ip = ""10.98.2./&20/; s/^black_list_expiry.*/black_list_expiry = ""7m""/' /etc/gale-lb/lb.toml");
            }

            await Page.RunBlockAsync("Restore", 1, All);
            // With a key, the nodes are refused until the backup has brought their token back.
            await (Cluster.Shape.HasKey ? RestoreTokenAsync() : Cluster.WaitForRoutableAsync(3, All));
        });
        if (!Cluster.Shape.HasKey)
        {
            await RestoreUnderTrafficAsync();
        }

        await WaitForDecisionsAsync(decisions);
        (await Cluster.Api(3).RingAsync(Cluster.Service)).Should().Equal(shares);
        (await Cluster.Api(3).RefusedAsync()).Should().BeEmpty();
        (await Cluster.Api(3).GetAsync("/api/v1/blocks")).GetProperty("blocks")[0].GetProperty("ms_left").GetInt64()
            .Should().BeInRange(3_600_000, 7_200_000);
    }

    private async Task RestoreTokenAsync()
    {
        await Cluster.WaitForReadyAsync();
        var logged = Cluster.Node(1).Log.Length;
        await Page.RunBlockAsync("Restore", 2, 2);
        await Eventually.HoldsAsync(
            "node-1 is back", () => Task.FromResult(Cluster.Node(1).Log[logged..].Contains("connected to", StringComparison.Ordinal)));
    }

    private async Task RestoreUnderTrafficAsync()
    {
        await using var held = new HeldConnections(TimeSpan.FromMilliseconds(500));
        await held.OpenAsync(24, Services);

        await Page.RunBlockAsync("Restore", 2, 2);

        await held.AnswerAsync(100);
        (await held.StopAsync()).Where(connection => connection.Node != "node-3").Should().NotBeEmpty()
            .And.OnlyContain(connection => connection.Failure == null, "the backup bans only node-3");
    }
}
