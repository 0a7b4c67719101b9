using System.Diagnostics;

namespace GaleLb.Bench.Raft;

/// <summary>Measures how long no write is acknowledged after the leader was killed.</summary>
internal static class Failover
{
    /// <summary>The timeout of an attempt. Clients then send the request again.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    public static async Task MeasureAsync(Site site, Comparison report, TimeSpan election, int kills)
    {
        using Contenders contenders = new(site, election);
        await contenders.FoundAsync();
        string name = $"leader killed, election {election.TotalMilliseconds} ms";
        for (int round = 1; round <= kills; round++)
        {
            foreach (Contender contender in contenders.InTurn())
                report.Add(round, name, "ms", contender.Name, await RunAsync(contender));
        }
    }

    /// <summary>
    /// Returns the time in milliseconds from SIGKILL until another replica acknowledges a write. On return, the killed replica is running
    /// again and up to date.
    /// </summary>
    public static async Task<double> RunAsync(Contender contender)
    {
        int leader = await contender.SettleAsync();
        using CancellationTokenSource first = new();
        contender.Kill(leader);
        long killed = Stopwatch.GetTimestamp();
        Task<double>[] asking = [.. Enumerable.Range(1, Site.Replicas).Where(n => n != leader)
            .Select(n => AskAsync(contender, n, killed, first.Token))];
        double milliseconds = await await Task.WhenAny(asking);
        await first.CancelAsync();
        await Task.WhenAll(asking);
        contender.Start(leader);
        await contender.SettleAsync();
        return double.IsFinite(milliseconds)
            ? milliseconds : throw new TimeoutException(
                $"{contender.Name}: nothing was acknowledged within {Limit.TotalSeconds} s of the leader's end.");
    }

    private static async Task<double> AskAsync(Contender contender, int replica, long killed, CancellationToken first)
    {
        while (!first.IsCancellationRequested && Stopwatch.GetElapsedTime(killed) < Limit)
        {
            if (await contender.IsAcknowledgedAsync(replica, Patience))
                return Stopwatch.GetElapsedTime(killed).TotalMilliseconds;
            await Task.Delay(1, CancellationToken.None);
        }

        return double.PositiveInfinity;
    }
}
