using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>Lets the thread of the leases use the sender of copies. That thread neither reads flows nor waits for their lock.</summary>
/// <param name="sender">Null if this replica copies no connections.</param>
internal sealed class CopyFlusher(FlowSender? sender, TimeProvider time) : ICopyFlusher
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);

    private FlowSender? _sender = sender;

    /// <summary>Null after <see cref="StopAsync"/>.</summary>
    public FlowSender? Sender => _sender;

    public Task FlushAsync() => SendAsync(running => running.FlushAsync());

    public Task AnnounceRouteChangeAsync() => SendAsync(running => running.AnnounceRouteChangeAsync());

    public async Task FlushUntilAsync(Task end)
    {
        while (!end.IsCompleted && _sender is not null)
        {
            await Task.WhenAny(end, FlushAsync());
            await Task.WhenAny(end, Task.Delay(Interval, time));
        }

        await end;
    }

    /// <summary>Stops the sender. Later calls send nothing.</summary>
    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _sender, null) is { } running)
            await running.DisposeAsync();
    }

    private Task SendAsync(Func<FlowSender, Task> send) => _sender is null
        ? Task.CompletedTask
        : Work.Copies.RunAsync(() => _sender is { } running ? send(running) : Task.CompletedTask);
}
