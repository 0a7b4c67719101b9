using System.Net;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.Node.SecondAddress;

/// <summary>Repeats the check of the second address while the node needs one, and keeps the result for heartbeats.</summary>
internal sealed class SecondAddressMonitor(SecondAddressCheck check, TimeSpan interval, TimeProvider time) : IAsyncDisposable
{
    /// <summary>A connection within this machine takes longer only if a firewall drops it.</summary>
    private static readonly TimeSpan CatchUpTime = TimeSpan.FromMilliseconds(500);

    private Round _next = new();
    private CancellationTokenSource? _stop;
    private Task _running = Task.CompletedTask;
    private volatile SecondReport? _latest;

    /// <summary>Null if the node has no second address.</summary>
    public SecondReport? Latest => _latest;

    /// <summary>Follows a configuration. It waits for the first result, so that a restarted node does not lose its address.</summary>
    public async Task UseAsync(GetConfigResponse config, IPAddress first, CancellationToken cancellation)
    {
        await DisposeAsync();
        first = first.IsIPv4MappedToIPv6 ? first.MapToIPv4() : first;
        if (!check.IsWanted(config, first))
        {
            _latest = null;
            return;
        }

        await CheckAsync(config, first, cancellation);
        _stop = new CancellationTokenSource();
        _running = RepeatAsync(config, first, _stop.Token);
    }

    /// <summary>
    /// Checks a failing address now. Called before a service returns at the first one: with the last result, a new writer would refuse the
    /// clients of the other IP version.
    /// </summary>
    public async Task CatchUpAsync(CancellationToken stop)
    {
        if (_latest is not { NotServing.IsEmpty: false })
            return;
        Round round = Volatile.Read(ref _next);
        round.Wanted.TrySetResult();
        await round.Done.Task.WaitAsync(CatchUpTime, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stop.ThrowIfCancellationRequested();
    }

    public async ValueTask DisposeAsync()
    {
        if (_stop is null)
            return;
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        _stop = null;
    }

    private async Task RepeatAsync(GetConfigResponse config, IPAddress first, CancellationToken stop)
    {
        while (true)
        {
            await _next.Wanted.Task.WaitAsync(interval, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
            Round round = Interlocked.Exchange(ref _next, new Round());
            await CheckAsync(config, first, stop);
            round.Done.SetResult();
        }
    }

    private async Task CheckAsync(GetConfigResponse config, IPAddress first, CancellationToken stop)
    {
        try
        {
            _latest = await check.RunAsync(config, first, stop);
        }
        catch (Exception error) when (error is not OperationCanceledException || !stop.IsCancellationRequested)
        {
            // For instance, there are no file descriptors left. That says nothing about the address.
            check.Warn($"the second address cannot be checked: {error.Message}");
        }
    }

    private sealed class Round
    {
        public TaskCompletionSource Wanted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
