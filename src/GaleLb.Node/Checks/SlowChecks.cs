using GaleLb.Checks;

namespace GaleLb.Node.Checks;

/// <summary>Lets checks go on beyond their interval, so that a slow server does not delay the checks of the other services.</summary>
internal sealed class SlowChecks(CheckRunner runner, TimeSpan interval, TimeSpan timeout, TimeProvider time)
{
    private readonly Dictionary<CheckTarget, Task<CheckResult>> _running = [];

    /// <summary>Starts the checks that are not running, and waits for at most an interval.</summary>
    /// <returns>The result of each target; null if its check goes on.</returns>
    public async Task<CheckResult?[]> RunAsync(CheckTarget[] targets, CancellationToken stop)
    {
        foreach (CheckTarget target in targets.Where(target => !_running.ContainsKey(target)))
            _running[target] = StartAsync(target);
        Task all = Task.WhenAll(_running.Values);
        await all.WaitAsync(interval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Dictionary<CheckTarget, Task<CheckResult?>> results = targets.Distinct().ToDictionary(target => target, TakeAsync);
        return await Task.WhenAll(targets.Select(target => results[target]));
    }

    private async Task<CheckResult> StartAsync(CheckTarget target)
    {
        using CancellationTokenSource limit = new(timeout, time);
        return await runner.RunAsync(target, limit.Token);
    }

    private async Task<CheckResult?> TakeAsync(CheckTarget target)
    {
        Task<CheckResult> check = _running[target];
        if (!check.IsCompleted)
            return null;
        _running.Remove(target);
        return await check;
    }
}
