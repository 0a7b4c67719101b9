using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Occupies a thread of work until it is disposed.</summary>
internal sealed class BlockedThread : IDisposable
{
    private readonly TaskCompletionSource _released = new();

    public BlockedThread(WorkThread thread) => thread.Post(_ => _released.Task.Wait(), null);

    public void Dispose() => _released.TrySetResult();
}
