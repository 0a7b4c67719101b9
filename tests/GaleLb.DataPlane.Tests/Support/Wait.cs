using System.Diagnostics;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>
/// Polls until a condition is true or a time limit is exceeded. Polling is necessary because neighbours, packets and timeouts are processed
/// by the kernel, which does not notify this process.
/// </summary>
internal static class Wait
{
    private const int SecondsMax = 60;

    public static void Until(Func<bool> condition, string what)
    {
        Stopwatch watch = Stopwatch.StartNew();
        while (!condition())
        {
            if (watch.Elapsed.TotalSeconds > SecondsMax)
                throw new TimeoutException($"not within {SecondsMax} s: {what}");
            Thread.Sleep(20);
        }
    }
}
