using System.Diagnostics;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>
/// Runs seeds in parallel and reports each failure with its faults, the state of all members, and the command that repeats it.
/// </summary>
internal sealed class CampaignRunner(CampaignOptions options, Action<string> print)
{
    private const int ParallelMin = 3;
    private const string Summary = "fuzz consensus:";

    private readonly Lock _gate = new();
    private readonly Dictionary<string, int> _unfinished = [];
    private readonly Dictionary<PartitionOutcome, int> _partitions = [];
    private int _running;
    private int _runs;
    private int _failed;
    private long _acknowledged;
    private long _leaders;
    private long _taken;
    private long _compared;
    private int _missedChanges;
    private int _rollbacks;
    private int _repairs;

    /// <summary>Returns the number of seeds that failed.</summary>
    public async Task<int> RunAsync(CancellationToken cancellation = default)
    {
        // Snapshots that are slow to encode block threads of the pool.
        ThreadPool.SetMinThreads(64, 64);
        long start = Stopwatch.GetTimestamp();
        await using PunctualClock clock = new(Storm.ElectionTimeout);
        ParallelOptions parallel = new() { MaxDegreeOfParallelism = options.Parallel, CancellationToken = cancellation };
        IEnumerable<StormPlan> plans = Enumerable.Range(options.Seed, options.Seeds).Select(StormPlan.Draw)
            .Where(plan => !options.ProvePlants || Planter.MayShow(options.Plant, plan))
            .SelectMany(plan => Enumerable.Repeat(plan, options.Times));
        await Parallel.ForEachAsync(plans, parallel, async (plan, ended) =>
        {
            await WaitForCapacityAsync(clock, ended);
            Interlocked.Increment(ref _running);
            StormResult result = await Storm.RunAsync(plan, options.Plant, clock, options.Trace ? print : null, ended);
            Interlocked.Decrement(ref _running);
            Report(result);
        });
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        string unfinished = string.Concat(_unfinished.Select(u => $", {u.Value} not checked to the end ({u.Key})"));
        print(
            $"{Summary} {_runs} seeds, {_failed} failed{unfinished}, {_acknowledged:N0} writes acknowledged, {_leaders:N0} leaders "
            + $"elected, {_taken:N0} addresses taken, {_compared:N0} digests compared, {_missedChanges} changes of members missed, "
            + $"{_rollbacks} rollbacks with {_repairs} logs set aside, "
            + $"{_partitions.Values.Sum()} partial partitions ({_partitions.GetValueOrDefault(PartitionOutcome.NoCandidate)} without a "
            + $"candidate, {_partitions.GetValueOrDefault(PartitionOutcome.Disturbed)} disturbed by delays), "
            + $"{seconds:F0} s, {Environment.CpuUsage.TotalTime.TotalSeconds / _runs:F2} s of processor time per seed");
        return _failed;
    }

    /// <summary>Plants each bug and runs seeds until one fails. Returns whether all bugs were found within the number of seeds.</summary>
    public static async Task<bool> ProvePlantsAsync(CampaignOptions options, Action<string> print)
    {
        bool areFound = true;
        foreach (PlantedBug bug in options.Plant == PlantedBug.None ? Enum.GetValues<PlantedBug>()[1..] : [options.Plant])
        {
            string found = await FindAsync(options, bug, print);
            areFound &= found.Length > 0;
            print($"{bug,-24}{(found.Length > 0 ? found : "NOT FOUND")}");
        }

        return areFound;
    }

    /// <summary>Returns the first failure with a planted bug; empty if there is none.</summary>
    private static async Task<string> FindAsync(CampaignOptions options, PlantedBug bug, Action<string> print)
    {
        using CancellationTokenSource found = new();
        string first = "";
        CampaignRunner runner = new(options with { Plant = bug }, text =>
        {
            // The summary comes only if the bug was not found, and says which runs were not checked to the end.
            if (options.Trace || text.StartsWith(Summary, StringComparison.Ordinal))
                print(text);
            if (!text.StartsWith("FAILED", StringComparison.Ordinal) || found.IsCancellationRequested)
                return;
            first = string.Join(' ', text.Split('\n').Take(2));
            found.Cancel();
        });
        try
        {
            await runner.RunAsync(found.Token);
        }
        catch (OperationCanceledException) when (found.IsCancellationRequested)
        {
            // The rest of the seeds need not run.
        }

        return first;
    }

    /// <summary>Waits until the clusters that already run leave enough processor time for another one.</summary>
    private async Task WaitForCapacityAsync(PunctualClock clock, CancellationToken cancellation)
    {
        for (long timeouts = clock.Timeouts; clock.Timeouts == timeouts && Volatile.Read(ref _running) >= ParallelMin;)
            await Task.Delay(50, cancellation);
    }

    private void Report(StormResult result)
    {
        lock (_gate)
        {
            _runs++;
            _acknowledged += result.Acknowledged;
            _leaders += result.Leaders;
            _taken += result.Taken;
            _compared += result.Compared;
            _missedChanges += result.HasMissedChange ? 1 : 0;
            _rollbacks += result.Repairs is null ? 0 : 1;
            _repairs += result.Repairs ?? 0;
            if (result.Partition is { } outcome)
                _partitions[outcome] = _partitions.GetValueOrDefault(outcome) + 1;
            if (result.Unfinished.Length > 0)
                _unfinished[result.Unfinished] = _unfinished.GetValueOrDefault(result.Unfinished) + 1;
            if (result.Violations.Count == 0)
                return;
            _failed++;
            StormPlan plan = result.Plan;
            string plant = options.Plant == PlantedBug.None ? "" : $" --plant {options.Plant}";
            print(string.Join('\n', [
                $"FAILED seed {plan.Seed}, {plan.Count} members",
                .. result.Violations.Take(5).Select(v => $"  {v.ReplaceLineEndings(" ")}"),
                $"  network: {plan.Loss} of 1000 messages lost, {plan.Repetition} repeated, up to {plan.DelayMax} ms late; syncs "
                + $"{plan.SyncTime} ms; "
                    + $"snapshots after {plan.SnapshotEntries} entries, {plan.SnapshotTime} ms; "
                    + $"{(plan.LeaseReads ? "lease reads; " : "")}{(plan.HasState ? "state and addresses; " : "")}"
                    + $"starts at {string.Join(", ", plan.Starts)} ms",
                .. result.HasMissedChange ? [$"  first, a replica misses a change of members: {plan.Missed}"] : Array.Empty<string>(),
                .. plan.Faults.Select(f => $"  {f}"),
                .. result.Members.Select(m => $"  replica {m}"),
                $"  repeat: ./build.sh fuzz consensus --seed {plan.Seed} --times 20{plant}",
            ]));
        }
    }
}
