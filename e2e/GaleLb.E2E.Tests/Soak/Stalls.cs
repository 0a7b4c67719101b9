namespace GaleLb.E2E.Tests.Soak;

/// <summary>Measures when this process did not run. Clients and servers stood still then, and probably the replicas too.</summary>
internal sealed class Stalls : IDisposable
{
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private readonly ManualResetEventSlim _stop = new(initialState: false, spinCount: 0);
    private readonly Thread _thread;

    /// <param name="report">Takes the beginning and the end of each stall that lasts at least <paramref name="shortest"/>.</param>
    public Stalls(TimeSpan shortest, Action<DateTime, DateTime> report)
    {
        _thread = new(() =>
        {
            var before = DateTime.UtcNow;
            while (!_stop.Wait(Tick))
            {
                // Clients and servers need the thread pool too.
                Task.Delay(1).Wait();
                var now = DateTime.UtcNow;
                if (now - before >= Tick + shortest)
                {
                    report(before, now);
                }

                before = now;
            }
        });
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }
}
