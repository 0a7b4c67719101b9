using System.Diagnostics;

namespace GaleLb.Bench.Raft;

/// <summary>The results of one case, with times in microseconds.</summary>
internal sealed record LoadResult(double PerSecond, double P50, double P99, double ProcessorEach, int Failures);

/// <summary>Clients that send write requests, one after the other, each on its own connection.</summary>
internal static class Load
{
    /// <summary>Sends write requests to the leader for a while.</summary>
    public static async Task<LoadResult> RunAsync(Contender contender, int leader, int clients, TimeSpan duration)
    {
        Writer[] writers = await Task.WhenAll(Enumerable.Range(0, clients).Select(client => contender.ConnectAsync(leader, client)));
        try
        {
            // Opening the connections would be much of a short round. A first write shows that the server has accepted each one.
            bool[] first = await Task.WhenAll(writers.Select(writer => writer.WriteAsync().AsTask()));
            LoadResult result = await MeasureAsync(contender, writers, duration);
            return result with { Failures = result.Failures + first.Count(isAcknowledged => !isAcknowledged) };
        }
        finally
        {
            foreach (Writer writer in writers)
                writer.Connection.Dispose();
        }
    }

    private static async Task<LoadResult> MeasureAsync(Contender contender, Writer[] writers, TimeSpan duration)
    {
        TimeSpan before = contender.ProcessorTime();
        long start = Stopwatch.GetTimestamp();
        (List<double> Times, int Failures)[] each = await Task.WhenAll(
            writers.Select(writer => Task.Run(() => ClientAsync(writer, duration))));
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;
        TimeSpan used = contender.ProcessorTime() - before;
        List<double> times = [.. each.SelectMany(e => e.Times)];
        if (times.Count == 0)
            throw new InvalidOperationException($"{contender.Name}: no write of {writers.Length} clients was acknowledged.");
        times.Sort();
        return new LoadResult(
            times.Count / seconds, times[times.Count / 2], times[(int)((times.Count - 1) * 0.99)], used.TotalMicroseconds / times.Count,
            each.Sum(e => e.Failures));
    }

    private static async Task<(List<double> Times, int Failures)> ClientAsync(Writer writer, TimeSpan duration)
    {
        List<double> times = [];
        int failures = 0;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < duration;)
        {
            long sent = Stopwatch.GetTimestamp();
            if (await writer.WriteAsync())
                times.Add(Stopwatch.GetElapsedTime(sent).TotalMicroseconds);
            else
                failures++;
        }

        return (times, failures);
    }
}
