using System.Collections.Immutable;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Logs each new warning of the data plane.</summary>
internal sealed class DataPlaneWarningLogger(Func<ImmutableArray<string>> warnings, TimeProvider time, ILogger<DataPlaneWarningLogger> log)
    : PeriodicWork(TimeSpan.FromSeconds(5), time, log)
{
    private ImmutableArray<string> _lastLogged = [];

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        ImmutableArray<string> now = warnings();
        foreach (string warning in now.Except(_lastLogged))
            Log.LogWarning("Data plane: {Warning}", warning);
        _lastLogged = now;
        return ValueTask.CompletedTask;
    }
}
