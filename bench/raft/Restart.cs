using System.Diagnostics;

namespace GaleLb.Bench.Raft;

/// <summary>
/// Measures how long a replica needs after many writes, from its start until it knows the leader and has applied all changes.
/// </summary>
internal static class Restart
{
    private const int Clients = 256;
    private static readonly TimeSpan Slice = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    public static async Task MeasureAsync(Site site, Comparison report, int rounds, int entries)
    {
        using Contenders contenders = new(site, TimeSpan.FromSeconds(1));
        await contenders.FoundAsync();
        foreach (Contender contender in contenders.InTurn())
        {
            int leader = await contender.SettleAsync();
            while (await contender.AppliedAsync(leader) < entries)
            {
                await Load.RunAsync(contender, leader, Clients, Slice);
                await contender.CompactAsync(leader, shrinks: true);
            }
        }

        for (int round = 1; round <= rounds; round++)
        {
            foreach (Contender contender in contenders.InTurn())
                report.Add(round, $"restart after {entries:N0} writes", "ms", contender.Name, await RunAsync(contender));
        }
    }

    private static async Task<double> RunAsync(Contender contender)
    {
        int leader = await contender.SettleAsync();
        int follower = leader % Site.Replicas + 1;
        contender.Kill(follower);
        long applied = await contender.AppliedAsync(leader);
        long started = Stopwatch.GetTimestamp();
        contender.Start(follower);
        while (await contender.AppliedAsync(follower) < applied)
        {
            if (Stopwatch.GetElapsedTime(started) > Limit)
                throw new TimeoutException($"{contender.Name}: replica {follower} is not back within {Limit.TotalSeconds} s.");
            await Task.Delay(5);
        }

        return Stopwatch.GetElapsedTime(started).TotalMilliseconds;
    }
}
