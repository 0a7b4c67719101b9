using System.Net;
using GaleLb.Rpc.V1;
using GaleLb.State.Nodes;

namespace GaleLb.Node.SecondAddress;

/// <summary>Repeats the check of the second address while the node needs one, and keeps the result for heartbeats.</summary>
internal sealed class SecondAddressMonitor(SecondAddressCheck check, TimeSpan interval, TimeProvider time) : IAsyncDisposable
{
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
            await Task.Delay(interval, time, stop);
            await CheckAsync(config, first, stop);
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
            check.Log($"warning: the second address cannot be checked: {error.Message}");
        }
    }
}
