using GaleLb.LoadBalancer.Copies;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Sends no copies, and takes as long as a test says.</summary>
internal sealed class ScriptedFlusher : ICopyFlusher
{
    public Func<Task> Flush { get; init; } = () => Task.CompletedTask;

    public Func<Task> Announce { get; init; } = () => Task.CompletedTask;

    public Task FlushAsync() => Flush();

    public Task FlushUntilAsync(Task end) => Task.CompletedTask;

    public Task AnnounceRouteChangeAsync() => Announce();
}
