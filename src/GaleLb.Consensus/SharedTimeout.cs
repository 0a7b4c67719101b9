namespace GaleLb.Consensus;

/// <summary>
/// Cancels requests after one to two times <paramref name="time"/>. A timer for each heartbeat would wake several threads of an idle
/// replica.
/// </summary>
internal sealed class SharedTimeout(TimeSpan time) : IDisposable
{
    private CancellationTokenSource _earlier = new();
    private CancellationTokenSource _later = new();
    private long _renewedAt;

    /// <summary>For a request that begins now.</summary>
    public CancellationToken Token => Volatile.Read(ref _later).Token;

    /// <summary>Called often, by one thread at a time.</summary>
    /// <param name="now">In milliseconds.</param>
    public void Tick(long now)
    {
        if (now - _renewedAt < time.TotalMilliseconds)
            return;
        _renewedAt = now;
        // On another thread, because it may continue requests. Not disposed, because one may just take the token; there is no timer.
        _ = _earlier.CancelAsync();
        _earlier = _later;
        Volatile.Write(ref _later, new CancellationTokenSource());
    }

    /// <summary>Cancels all requests, also those that begin later. Called after the last <see cref="Tick"/>.</summary>
    public void Dispose()
    {
        _ = _earlier.CancelAsync();
        _ = _later.CancelAsync();
    }
}
