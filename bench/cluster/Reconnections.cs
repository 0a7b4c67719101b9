using System.Diagnostics;

namespace GaleLb.Bench.Cluster;

/// <summary>Measures how nodes with their own connections get through the restart and the loss of a replica.</summary>
internal sealed class Reconnections(Replicas replicas, NodeCredentials credentials, int count, Report report)
{
    private static readonly TimeSpan ReturnMax = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    /// <summary>Longer than checks_timeout, so that each removal has happened.</summary>
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(6);

    /// <summary>The requirements that were missed.</summary>
    public List<string> Failures { get; } = [];

    /// <summary>Restarts the only replica that the nodes know.</summary>
    public async Task RestartAsync()
    {
        int only = await replicas.LeaderAsync(Replicas.All);
        await using ConnectedFleet fleet = new(count, [only], credentials);
        await JoinAsync(fleet);
        long killed = Stopwatch.GetTimestamp();
        TimeSpan simulated = Environment.CpuUsage.TotalTime;
        replicas.Kill(only);
        await UntilAsync("the nodes notice the end of their replica", () => fleet.ServedBy(only) == 0);
        replicas.Start(only);
        int inTime = 0;
        try
        {
            await UntilAsync("the nodes return", () =>
            {
                int back = fleet.ServedBy(only);
                inTime = Stopwatch.GetElapsedTime(killed) <= ReturnMax ? back : inTime;
                return back == count;
            });
        }
        finally
        {
            report.Add($"restart: nodes back within {ReturnMax.TotalSeconds} s", "", inTime);
        }

        report.Add("restart: all nodes back after", "s", Stopwatch.GetElapsedTime(killed).TotalSeconds);
        report.Add("restart: processor time of the replica", "s", replicas.ProcessorTime(only).TotalSeconds);
        report.Add("restart: processor time of the nodes", "s", (Environment.CpuUsage.TotalTime - simulated).TotalSeconds);
        if (inTime < count)
            Failures.Add($"only {inTime} of {count} nodes were back within {ReturnMax.TotalSeconds} s");
    }

    /// <summary>Takes one of the three replicas away, in three ways.</summary>
    public async Task LoseAsync()
    {
        await using ConnectedFleet fleet = new(count, Replicas.All, credentials);
        await JoinAsync(fleet);
        await LoseAsync(fleet, await replicas.LeaderAsync(Replicas.All), "leader loses power", replicas.CutPower, replicas.RestorePower);
        await LoseAsync(fleet, Replicas.All.MaxBy(fleet.ServedBy), "busiest replica hangs", replicas.Pause, replicas.Resume);
        await LoseAsync(fleet, Replicas.All.MaxBy(fleet.ServedBy), "busiest replica is killed", replicas.Kill, replicas.Start);
    }

    private async Task LoseAsync(ConnectedFleet fleet, int victim, string what, Action<int> lose, Action<int> bringBack)
    {
        int[] others = [.. Replicas.All.Where(replica => replica != victim)];
        long index = (await replicas.StateAsync(others[0]))!.Applied;
        report.Add($"{what}: nodes that it served", "", fleet.ServedBy(victim));
        long lost = Stopwatch.GetTimestamp();
        lose(victim);
        await UntilAsync("the nodes use the other replicas", () => others.Sum(fleet.ServedBy) == count);
        report.Add($"{what}: all nodes moved after", "s", Stopwatch.GetElapsedTime(lost).TotalSeconds);
        await Task.Delay(Settling);
        int failed = (await replicas.EventsAsync(others[0], index, "node_down")).Count
            + (await replicas.EventsAsync(others[0], index, "node_suspect")).Count;
        report.Add($"{what}: nodes removed or suspect", "", failed);
        if (failed > 0)
            Failures.Add($"{what}: {failed} healthy nodes were removed or suspect");
        bringBack(victim);
        await JoinAsync(fleet);
    }

    private async Task JoinAsync(ConnectedFleet fleet)
    {
        await UntilAsync("the nodes connect", () => Replicas.All.Sum(fleet.ServedBy) == count);
        await UntilAsync("the nodes are routable", async () =>
            (await Task.WhenAll(Replicas.All.Select(replicas.StateAsync))).All(s => s is { HasLeader: true } && s.Routable == count));
    }

    private static Task UntilAsync(string what, Func<bool> holds) => UntilAsync(what, () => Task.FromResult(holds()));

    private static async Task UntilAsync(string what, Func<Task<bool>> holds)
    {
        for (long started = Stopwatch.GetTimestamp(); !await holds(); await Task.Delay(100))
        {
            if (Stopwatch.GetElapsedTime(started) > Limit)
                throw new TimeoutException($"Not within {Limit.TotalSeconds} s: {what}.");
        }
    }
}
