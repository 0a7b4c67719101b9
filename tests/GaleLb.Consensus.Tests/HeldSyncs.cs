using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

/// <summary>Makes each sync of a disk wait from <see cref="Hold"/> until <see cref="Release"/>.</summary>
internal sealed class HeldSyncs
{
    private volatile TaskCompletionSource? _released;
    private int _waiting;

    /// <summary>Whether a sync waits now.</summary>
    public bool IsWaiting => Volatile.Read(ref _waiting) > 0;

    public bool IsHeld => _released is not null;

    public void Hold() => _released ??= new TaskCompletionSource();

    public void Release() => Interlocked.Exchange(ref _released, null)?.SetResult();

    /// <summary>Ends the sync that waits, and holds the next one.</summary>
    public void ReleaseOne() => Interlocked.Exchange(ref _released, new TaskCompletionSource())?.SetResult();

    public IDisk Wrap(IDisk disk) => new HookedDisk(disk)
    {
        Before = operation =>
        {
            if (operation.Kind != DiskOperationKind.Sync || _released is not { } released)
                return;
            Interlocked.Increment(ref _waiting);
            released.Task.Wait();
            Interlocked.Decrement(ref _waiting);
        },
    };
}
