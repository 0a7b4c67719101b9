using System.Globalization;
using System.Text;
using GaleLb.E2E.Tests.Harness;
using GaleLb.State.Backups;

namespace GaleLb.E2E.Tests.Recovery;

/// <summary>Damages the memory of a replica, and repairs it with the commands of docs/operations/recovery.md.</summary>
[Trait("Category", "Long")]
public sealed class DamagedStateTests(RecoveryPageFixture fixture) : ManualPageTests(fixture), IClassFixture<RecoveryPageFixture>
{
    public const string Heading = "Replicas that differ";

    private const string Meant = "the meant reason", Wrong = "the wrong reason", Finding = "states_differ";
    private const int Damaged = 3;

    /// <summary>Two comparisons fit into this time, since a replica may miss one.</summary>
    private static readonly TimeSpan Comparisons = TimeSpan.FromMinutes(3);

    private ManualPage Page => field ??= new(RecoveryPage.Name, Cluster);

    [RootFact]
    public Task Remedy_ForDamageInMemoryAndThenInASnapshot_EndsTheFinding() => ObserveAsync(async () =>
    {
        await WaitForVotersAsync();
        await Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = "203.0.113.0/24", reason = Meant });

        await DamageAsync();
        await WriteAsync(1);
        await WaitUntilAsync("lb-3 differs", async () => (await Page.TryAsync(1, "galectl health")).Output.Contains(
            $"differs from that of {Topology.PrivateAddress(Damaged)}:", StringComparison.Ordinal));
        (await Cluster.Api(1).FindingLinesAsync()).Should().Contain(problem => problem.Contains("First run `galectl backup"));
        (await SavedReasonsAsync()).Should().Equal(Meant, Meant, Wrong);
        await Page.RunBlockAsync(Heading, 1, Damaged);
        await WaitForAgreementAsync();

        await DamageAsync();
        var before = await SnapshotIndexAsync();
        await WaitUntilAsync("lb-3 has a new snapshot, and differs in a busy cluster", async () =>
        {
            await WriteAsync(16);
            return await SnapshotIndexAsync() > before && await DiffersAsync(1);
        });
        await Page.RunBlockAsync(Heading, 1, Damaged);
        await WaitUntilAsync("the restarted lb-3 differs too", async () =>
            (await Cluster.Api(Damaged).GetAsync("/api/v1/status")).GetProperty("warnings").GetRawText()
                .Contains("state here differs", StringComparison.Ordinal));

        await Page.RunBlockAsync(Heading, 2, Damaged);
        await Page.RunBlockAsync(Heading, 3, 1);
        await WaitForVotersAsync();
        await WaitForAgreementAsync();
        (await SavedReasonsAsync()).Should().Equal(Meant, Meant, Meant);
    });

    private static Task<TimeSpan> WaitUntilAsync(string what, Func<Task<bool>> holds) => Eventually.HoldsAsync(what, Comparisons, holds);

    /// <summary>Overwrites a text wherever it is in the memory of a process, which does not run meanwhile.</summary>
    private static void Overwrite(int process, byte[] text, byte[] with)
    {
        using var memory = File.OpenHandle($"/proc/{process}/mem", FileMode.Open, FileAccess.ReadWrite);
        var regions = File.ReadAllLines($"/proc/{process}/maps").Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        foreach (var region in regions.Where(fields => fields is [_, "rw-p", _, _, "0"]))
        {
            long[] bounds = [.. region[0].Split('-').Select(hex => long.Parse(hex, NumberStyles.HexNumber, CultureInfo.InvariantCulture))];
            var bytes = new byte[bounds[1] - bounds[0]];
            RandomAccess.Read(memory, bytes, bounds[0]);
            for (var at = 0; bytes.AsSpan(at).IndexOf(text) is >= 0 and var next; at += next + text.Length)
            {
                RandomAccess.Write(memory, with, bounds[0] + at + next);
            }
        }
    }

    private async Task DamageAsync()
    {
        await Cluster.Api(Damaged).CatchUpAsync();
        var replica = Cluster.Replica(Damaged);
        replica.Pause();
        Overwrite(replica.Id, Encoding.Unicode.GetBytes(Meant), Encoding.Unicode.GetBytes(Wrong));
        replica.Resume();
        (await Cluster.Api(Damaged).GetTextAsync("/api/v1/blocks")).Should().Contain(Wrong);
    }

    private Task<System.Text.Json.JsonElement[]> WriteAsync(int clients) => Task.WhenAll(Enumerable.Range(0, clients).Select(client =>
        Cluster.Api(1).WriteAsync(HttpMethod.Post, "/api/v1/blocks", new { cidr = $"192.0.2.{client}" })));

    private async Task<long> SnapshotIndexAsync() =>
        (await Cluster.Api(Damaged).GetAsync("/api/v1/status")).GetProperty("raft").GetProperty("snapshot_index").GetInt64();

    private async Task<bool> DiffersAsync(int replica) =>
        (await Cluster.Api(replica).FindingLinesAsync()).Exists(problem => problem.Contains(Finding, StringComparison.Ordinal));

    private Task<TimeSpan> WaitForAgreementAsync() =>
        WaitUntilAsync("no replica differs", async () => !(await Task.WhenAll(All.Select(DiffersAsync))).Contains(true));

    /// <summary>Runs the first step on each replica, and returns the reason of the block in each backup.</summary>
    private async Task<List<string>> SavedReasonsAsync()
    {
        List<string> reasons = [];
        foreach (var replica in All)
        {
            await Page.RunBlockAsync(Heading, 0, replica);
            var saved = Backup.Decode(await File.ReadAllBytesAsync(Directory.GetFiles(Page.Backups).Single())).State;
            reasons.Add(saved.Blocks.Values.Single(block => block.Reason is Meant or Wrong).Reason);
        }

        return reasons;
    }
}
