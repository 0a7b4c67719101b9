namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>
/// Wakes open streams after each applied entry, and limits their number. Streams read from immutable states when they can send,
/// so slow clients use no memory here.
/// </summary>
internal sealed class WatchHub(WatchOptions options)
{
    private TaskCompletionSource _changed = NewChange();
    private int _open;
    private long _dropped;

    public WatchOptions Options => options;

    public int Open => Volatile.Read(ref _open);

    /// <summary>Streams that were closed because the client was too slow.</summary>
    public long Dropped => Interlocked.Read(ref _dropped);

    /// <summary>Completes at the next change. Get this task before reading the state, so that no change is missed.</summary>
    public Task Changed => Volatile.Read(ref _changed).Task;

    /// <summary>Called on the consensus thread. Streams continue on other threads.</summary>
    public void Wake() => Interlocked.Exchange(ref _changed, NewChange()).TrySetResult();

    /// <summary>Returns false if too many streams are open. Otherwise call <see cref="Leave"/> at the end.</summary>
    public bool TryEnter()
    {
        if (Interlocked.Increment(ref _open) <= options.WatchersMax)
            return true;
        Leave();
        return false;
    }

    public void Leave() => Interlocked.Decrement(ref _open);

    public void CountDropped() => Interlocked.Increment(ref _dropped);

    private static TaskCompletionSource NewChange() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
