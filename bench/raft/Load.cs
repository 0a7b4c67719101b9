using System.Diagnostics;
using System.Net;

namespace GaleLb.Bench.Raft;

/// <summary>The results of one case, with times in microseconds.</summary>
internal sealed record LoadResult(double PerSecond, double P50, double P99, double ProcessorEach, int Failures);

/// <summary>Clients that send write requests, one after the other, each on its own connection.</summary>
internal static class Load
{
    /// <summary>Sends write requests to the leader for a while.</summary>
    public static async Task<LoadResult> RunAsync(Contender contender, int leader, int clients, TimeSpan duration)
    {
        HttpConnection[] connections = [.. Enumerable.Range(0, clients).Select(_ => new HttpConnection(contender.Endpoint(leader)))];
        try
        {
            // Opening the connections would be much of a short round. A first write shows that the server has accepted each one.
            int[] statuses = await Task.WhenAll(connections.Select(async (connection, client) =>
            {
                await connection.ConnectAsync(CancellationToken.None);
                return (await connection.CallAsync(contender.Write(client), CancellationToken.None)).Status;
            }));
            LoadResult result = await MeasureAsync(contender, connections, duration);
            return result with { Failures = result.Failures + statuses.Count(status => status != 200) };
        }
        finally
        {
            foreach (HttpConnection connection in connections)
                connection.Dispose();
        }
    }

    private static async Task<LoadResult> MeasureAsync(Contender contender, HttpConnection[] connections, TimeSpan duration)
    {
        TimeSpan before = contender.ProcessorTime();
        long start = Stopwatch.GetTimestamp();
        (List<double> Times, int Failures)[] each = await Task.WhenAll(
            connections.Select((connection, client) => Task.Run(() => ClientAsync(connection, contender.Write(client), duration))));
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        TimeSpan used = contender.ProcessorTime() - before;
        List<double> times = [.. each.SelectMany(e => e.Times)];
        if (times.Count == 0)
            throw new InvalidOperationException($"{contender.Name}: no write of {connections.Length} clients was acknowledged.");
        times.Sort();
        return new LoadResult(
            times.Count / seconds, times[times.Count / 2], times[(int)((times.Count - 1) * 0.99)], used.TotalMicroseconds / times.Count,
            each.Sum(e => e.Failures));
    }

    private static async Task<(List<double> Times, int Failures)> ClientAsync(HttpConnection connection, byte[] write, TimeSpan duration)
    {
        List<double> times = [];
        int failures = 0;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < duration;)
        {
            long sent = Stopwatch.GetTimestamp();
            if ((await connection.CallAsync(write, CancellationToken.None)).Status == 200)
                times.Add(Stopwatch.GetElapsedTime(sent).TotalMicroseconds);
            else
                failures++;
        }

        return (times, failures);
    }
}
