using System.Diagnostics;

namespace GaleLb.Harness;

/// <summary>Waits for a condition in a cluster of real processes.</summary>
public static class Eventually
{
    /// <summary>
    /// After this time the cluster is broken, even on a slow machine. The demo and the benchmarks measure how fast it is.
    /// </summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>How long a test waits for one response that must come.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    /// <summary>Waits until <paramref name="holds"/> returns true, and returns how long that took. An exception counts as false.</summary>
    /// <exception cref="TimeoutException">The condition was not met within <see cref="Limit"/>.</exception>
    public static Task<TimeSpan> HoldsAsync(string what, Func<Task<bool>> holds) => HoldsAsync(what, Limit, holds);

    /// <summary>Like the other overload, with a longer timeout.</summary>
    /// <exception cref="TimeoutException">The condition was not met within <paramref name="limit"/>.</exception>
    public static async Task<TimeSpan> HoldsAsync(string what, TimeSpan limit, Func<Task<bool>> holds)
    {
        var watch = Stopwatch.StartNew();
        Exception? last = null;
        while (true)
        {
            try
            {
                if (await holds())
                {
                    return watch.Elapsed;
                }

                last = null;
            }
            catch (Exception error) when (error is HttpRequestException or TaskCanceledException or KeyNotFoundException or IOException)
            {
                last = error;
            }

            if (watch.Elapsed > limit)
            {
                throw new TimeoutException(
                    $"Not within {limit.TotalSeconds:0} s: {what}{(last is null ? "" : $" ({last.Message})")}", last);
            }

            // The longer it takes, the more the tested processes need the processors.
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Clamp(watch.Elapsed.TotalMilliseconds / 10, 50, 250)));
        }
    }
}
