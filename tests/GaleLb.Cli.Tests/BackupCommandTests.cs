using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.Cli.Tests;

public sealed class BackupCommandTests : IDisposable
{
    private const string Plan = """{"dry_run":true,"outcome":"would_recover","detail":"changes are lost"}""";

    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-backup-").FullName;

    private string Saved => Path.Combine(_directory, "backup");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Backup_OfADirectory_HasItsLastStateAndLeavesItUnchanged()
    {
        using ReplicaDirectory replica = ReplicaDirectory.WithNineEntries();
        var before = replica.Contents();

        GalectlRun run = await GalectlRun.OfAsync("backup", Saved, "--directory", replica.Path);

        run.Output.Should().EndWith("at index 9, state version 1; services: 1, nodes: 2, bans: 0, blocks: 1\n");
        run.Error.Should().Contain("may not be committed");
        StateSnapshotCodec.Encode(Read(Saved).State).Should().Equal(StateSnapshotCodec.Encode(replica.States[9]));
        replica.Contents().Should().Equal(before);
        Directory.GetFiles(_directory).Should().Equal(Saved);
    }

    [Fact]
    public async Task Backup_WithoutAClusterOrOfAnotherServer_FailsAndKeepsTheFormerFile()
    {
        using ReplicaDirectory empty = new();
        empty.Append(EntryKind.Empty, []);
        await using ReplicaDouble other = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/backup", "{}");
        await File.WriteAllTextAsync(Saved, "former");

        GalectlRun stopped = await GalectlRun.OfAsync("backup", Saved, "--directory", empty.Path);
        GalectlRun running = await GalectlRun.OfAsync("backup", Saved, "--api", other.Url);

        (stopped.ExitCode, running.ExitCode).Should().Be((1, 1));
        stopped.Error.Should().Contain("contains no cluster");
        running.Error.Should().Contain("not a backup");
        (await File.ReadAllTextAsync(Saved)).Should().Be("former");
    }

    [Theory]
    [InlineData(2, 1, 1, "format version 2")]
    [InlineData(1, 1, 200, "state version 200")]
    [InlineData(1, 9, 200, "state version 200")]
    public async Task Backup_OfALaterRelease_IsSavedWithAWarning(byte format, byte snapshotFormat, byte stateVersion, string words)
    {
        byte[] later = BackupWith(format, snapshotFormat, stateVersion);
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        replica.AnswerBytes("GET /api/v1/backup", later);

        GalectlRun run = await GalectlRun.OfAsync("backup", Saved, "--api", replica.Url);
        GalectlRun json = await GalectlRun.OfAsync("backup", Saved, "--api", replica.Url, "-o", "json");

        (run.ExitCode, run.Output).Should().Be((0, $"{Saved}: {later.Length} bytes of a later release\n"));
        run.Error.Should().Match($"warning: {Saved}: the backup has {words}, *length and checksum were verified; upgrade galectl\n");
        (await File.ReadAllBytesAsync(Saved)).Should().Equal(later);
        (json.ExitCode, JsonElement.Parse(json.Output).GetProperty("file").GetString()).Should().Be((0, Saved));
        (await GalectlRun.OfAsync("restore", Saved, "--api", replica.Url)).Error.Should().Contain("use the release that wrote it");
    }

    [Fact]
    public async Task Backup_DamagedOrOfNoRelease_FailsAndKeepsTheFormerFile()
    {
        byte[] later = BackupWith(format: 2, snapshotFormat: 1, stateVersion: 200);
        (byte[] Answer, string Words)[] cases =
        [
            (later[..^1], $"expected {later.Length}"), ([.. later[..^1], (byte)~later[^1]], "checksum does not match"),
            (BackupWith(format: 0, snapshotFormat: 1, stateVersion: 1), "format version 0"),
            (BackupWith(format: 1, snapshotFormat: 9, stateVersion: 1), "9 found"),
        ];
        await File.WriteAllTextAsync(Saved, "former");

        foreach ((byte[] answer, string words) in cases)
        {
            await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
            replica.AnswerBytes("GET /api/v1/backup", answer);
            GalectlRun run = await GalectlRun.OfAsync("backup", Saved, "--api", replica.Url);

            run.Error.Should().Contain(words);
            (run.ExitCode, await File.ReadAllTextAsync(Saved)).Should().Be((1, "former"));
        }
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public async Task Backup_StateThatCannotBeDecoded_IsKeptAsEvidenceIfItHasArrivedWhole(int bytesLost, bool isKept)
    {
        byte[] damaged = BackupWith(format: 1, snapshotFormat: 9, stateVersion: 1)[..^bytesLost];
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        replica.AnswerBytes("GET /api/v1/backup", damaged);

        GalectlRun run = await GalectlRun.OfAsync("backup", Saved, "--api", replica.Url);

        (run.ExitCode, run.Error.Contains($"saved as {Saved}.damaged", StringComparison.Ordinal)).Should().Be((1, isKept));
        Directory.GetFiles(Path.GetDirectoryName(Saved)!, $"{Path.GetFileName(Saved)}*").Select(File.ReadAllBytes)
            .Should().BeEquivalentTo(isKept ? new[] { damaged } : []);
    }

    [Fact]
    public async Task Restore_DamagedFile_SendsNothing()
    {
        using ReplicaDirectory saved = ReplicaDirectory.WithNineEntries();
        await File.WriteAllBytesAsync(Saved, new Backup(saved.States[9], 0).Encode()[..^1]);
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();

        GalectlRun run = await GalectlRun.OfAsync("restore", Saved, "--api", replica.Url);

        (run.ExitCode, replica.Received.Count).Should().Be((1, 0));
        run.Error.Should().StartWith($"galectl: {Saved}: the backup is damaged");
    }

    [Fact]
    [Trait("Category", "Extended")]
    public async Task Backup_TooLargeForAnEntry_IsSavedAndNamesTheOfflineRestore()
    {
        ClusterState state = WithRandomBlocks(count: 18_000);
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        replica.AnswerBytes("GET /api/v1/backup", new Backup(state, 0).Encode());

        GalectlRun saved = await GalectlRun.OfAsync("backup", Saved, "--api", replica.Url, "-o", "json");
        GalectlRun restored = await GalectlRun.OfAsync("restore", Saved, "--api", replica.Url);

        (saved.ExitCode, restored.ExitCode, replica.Received.Count).Should().Be((0, 1, 1));
        saved.Output.Should().MatchRegex("\"needs_offline_restore\": ?true");
        saved.Error.Should().StartWith("warning: ").And.Contain("gale-lb --config FILE --restore");
        restored.Error.Should().Contain("gale-lb --config FILE --restore");
    }

    [Fact]
    public async Task Export_WithAWarning_ShowsItBesideTheFile()
    {
        const string file = "# The group a.\n# Warning: too large\n\nservices = []\n";
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/config/export", file);

        GalectlRun run = await GalectlRun.OfAsync("config", "export", "--api", replica.Url);

        (run.ExitCode, run.Output, run.Error).Should().Be((0, file, "warning: too large\n"));
    }

    [Theory]
    [InlineData("restore /dev/zero", 1, "/dev/zero: it is not a backup")]
    [InlineData("apply /dev/zero", 2, "/dev/zero: is larger than 64 MiB")]
    [InlineData("status --token-file /dev/zero", 2, "/dev/zero cannot be read: it is larger than 16 MiB")]
    public async Task Command_WithADeviceThatNeverEnds_IsRefused(string words, int exitCode, string error)
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();

        GalectlRun run = await GalectlRun.OfAsync([.. words.Split(' '), "--api", replica.Url]);

        run.Error.Should().Contain(error);
        (run.ExitCode, replica.Received.Count).Should().Be((exitCode, 0));
    }

    [Theory]
    [InlineData(6, "services: 4, nodes: 2")]
    [InlineData(7, "services: 3, nodes: 2")]
    [InlineData(8, "services: 10, nodes: 4")]
    [InlineData(9, "services: 12, nodes: 4")]
    [InlineData(10, "services: 12, nodes: 4")]
    [InlineData(11, "services: 14, nodes: 4")]
    public void Restore_FixtureOfFormat1_GivesANewClusterAllOfIt(uint version, string content)
    {
        byte[] file = ReleasedData.ReadBackup(version);
        using ReplicaDirectory fresh = ReplicaDirectory.WithNineEntries();
        fresh.Append(EntryKind.Command, CommandCodec.Encode(
            new(new RaiseStateVersion(ClusterState.StateVersionMax)), CommandCodec.LastUntagged));

        Backup fixture = Backup.Decode(file);
        fresh.Append(EntryKind.Command, CommandCodec.Encode(new(RestoreState.Of(fixture.State, force: true)), CommandCodec.LastUntagged));

        fixture.State.StateVersion.Should().Be(version);
        fixture.Encode().AsSpan().SequenceEqual(file).Should().BeTrue("nothing is lost in reading");
        ClusterState restored = fresh.States[^1];
        restored.Events[^1].Cause.Should().Contain(content);
        restored.Services.Values.Select(s => s.Definition).Should().Equal(fixture.State.Services.Values.Select(s => s.Definition));
        restored.Blocks.Keys.Should().NotBeEmpty().And.Equal(fixture.State.Blocks.Keys);
    }

    [Theory]
    [InlineData("yes\n", 0)]
    [InlineData("y\n", 1)]
    [InlineData("", 1)]
    public async Task Recover_AfterItHasShownThePlan_GoesOnOnlyIfConfirmed(string typed, int exitCode)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("POST /api/v1/cluster/recover?dry_run=true", Plan)
            .Answer("POST /api/v1/cluster/recover?force=true", """{"index":10,"outcome":"recovering"}""")
            .Refuse("GET /api/v1/status", 503, "Stopping", "")
            .Answer("GET /api/v1/status", """{"replica":{"cluster_id":"d1"},"raft":{"leader_contact":true,"snapshot_index":10}}""");
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(
            new Dictionary<string, string>(StringComparer.Ordinal), false, output, error);

        GalectlRun run = await GalectlRun.OfAsync(
            environment with { Input = () => new StringReader(typed), Delay = (_, _) => Task.CompletedTask },
            "cluster", "recover", "--api", replica.Url);

        run.ExitCode.Should().Be(exitCode, run.Error);
        run.Output.Should().StartWith("changes are lost\nAre the other members gone");
        replica.Received.Should().HaveCount(exitCode == 0 ? 4 : 1);
    }

    [Theory]
    [InlineData("table", "changes are lost")]
    [InlineData("json", "\"would_recover\"")]
    public async Task Recover_DryRun_PrintsOnlyThePlan(string format, string part)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync()).Answer("POST /api/v1/cluster/recover?dry_run=true", Plan);

        GalectlRun run = await GalectlRun.OfAsync("cluster", "recover", "--dry-run", "-o", format, "--api", replica.Url);

        run.ExitCode.Should().Be(0, run.Error);
        run.Output.Should().Contain(part);
        run.Output.StartsWith('{').Should().Be(format == "json");
        replica.Received.Should().ContainSingle();
    }

    [Fact]
    public async Task Recover_IgnoringRunningReplicas_SaysSoInBothRequests()
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("POST /api/v1/cluster/recover?dry_run=true&ignore_running=true", Plan)
            .Answer("POST /api/v1/cluster/recover?force=true&ignore_running=true", """{"index":10,"outcome":"recovering"}""")
            .Answer("GET /api/v1/status", """{"replica":{"cluster_id":"d1"},"raft":{"leader_contact":true,"snapshot_index":10}}""");
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(
            new Dictionary<string, string>(StringComparer.Ordinal), false, output, error);

        GalectlRun run = await GalectlRun.OfAsync(
            environment with { Delay = (_, _) => Task.CompletedTask },
            "cluster", "recover", "--yes", "--ignore-running", "--api", replica.Url);

        run.ExitCode.Should().Be(0, run.Error);
    }

    [Fact]
    public async Task Restore_IntactFile_SendsIt()
    {
        using ReplicaDirectory saved = ReplicaDirectory.WithNineEntries();
        await File.WriteAllBytesAsync(Saved, new Backup(saved.States[9], 0).Encode());
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("POST /api/v1/restore", """{"index":3,"outcome":"committed"}""");

        GalectlRun run = await GalectlRun.OfAsync("restore", Saved, "--api", replica.Url);

        (run.ExitCode, run.Output).Should().Be((0, "committed at index 3\n"));
        replica.Received.Single().Body.Should().Be(await File.ReadAllTextAsync(Saved));
    }

    [Theory]
    [InlineData("""{"leader_contact":false,"snapshot_index":10}""")]
    [InlineData("""{"leader_contact":true,"snapshot_index":9}""")]
    public async Task Recover_ReplicaIsNotTheNewClusterYet_WaitsForIt(string raft)
    {
        GalectlRun run = await RecoverAsync(
            $$"""{"replica":{"cluster_id":"c1"},"raft":{{raft}}}""",
            """{"replica":{"cluster_id":"d1"},"raft":{"leader_contact":true,"snapshot_index":10}}""");

        run.Error.Should().Contain("recovered as cluster d1.");
        run.Lines.Should().Equal("{", "\"index\": 10", "}");
    }

    [Fact]
    public async Task Recover_ReplicaNeverBecomesTheNewCluster_Fails()
    {
        GalectlRun run = await RecoverAsync("{}");

        (run.ExitCode, run.Output).Should().Be((1, ""));
        run.Error.Should().Contain("the replica has not recovered: it is not the new cluster");
    }

    [Fact]
    public async Task Recover_SeveralReplicas_AsksNone()
    {
        await using ReplicaDouble replica = await ReplicaDouble.StartAsync();
        using ClosedPort other = new();

        GalectlRun run = await GalectlRun.OfAsync("cluster", "recover", "--yes", "--api", replica.Url, "--api", other.Url);

        (run.ExitCode, replica.Received.Count).Should().Be((2, 0));
        run.Error.Should().Contain("expected the address of one replica");
    }

    /// <summary>Recovers at index 10, with JSON output. The replica then reports the statuses in turn.</summary>
    private static async Task<GalectlRun> RecoverAsync(params string[] statuses)
    {
        await using ReplicaDouble replica = (await ReplicaDouble.StartAsync())
            .Answer("POST /api/v1/cluster/recover?dry_run=true", Plan)
            .Answer("POST /api/v1/cluster/recover?force=true", """{"index":10}""");
        foreach (string status in statuses)
            replica.Answer("GET /api/v1/status", status);
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error);
        return await GalectlRun.OfAsync(
            environment with { Delay = (_, _) => Task.CompletedTask }, "cluster", "recover", "--yes", "-o", "json", "--api", replica.Url);
    }

    /// <summary>Returns a state that cannot be compressed much: each block has a reason of 1,200 random bytes.</summary>
    private static ClusterState WithRandomBlocks(int count)
    {
        using ReplicaDirectory replica = ReplicaDirectory.WithNineEntries();
        ClusterState state = replica.States[9];
        Random random = new(1);
        byte[] reason = new byte[1200];
        for (int i = 0; i < count; i++)
        {
            random.NextBytes(reason);
            ClientPrefix client = new(new IPAddress([10, 200, (byte)(i >> 8), (byte)i]), 32);
            state = state with { Blocks = state.Blocks.Add(client, new(client, null, Convert.ToBase64String(reason), state.AppliedIndex)) };
        }

        return state;
    }

    /// <summary>Returns a backup with these versions and the right checksum.</summary>
    private static byte[] BackupWith(byte format, byte snapshotFormat, byte stateVersion)
    {
        using ReplicaDirectory replica = ReplicaDirectory.WithNineEntries();
        byte[] content = new Backup(replica.States[9], 0).Encode()[..^SHA256.HashSizeInBytes];
        (content[8], content[24], content[25]) = (format, snapshotFormat, stateVersion);
        return [.. content, .. SHA256.HashData(content)];
    }

    private static Backup Read(string path) => Backup.Decode(File.ReadAllBytes(path));
}
