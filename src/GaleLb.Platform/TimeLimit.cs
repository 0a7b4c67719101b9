namespace GaleLb.Platform;

/// <summary>A token that is cancelled together with another one, or when a time has passed on the given clock.</summary>
public sealed class TimeLimit : IDisposable
{
    private readonly CancellationTokenSource _source;
    private readonly CancellationTokenRegistration _link;

    public TimeLimit(TimeSpan limit, TimeProvider time, CancellationToken cancellation)
    {
        _source = new CancellationTokenSource(limit, time);
        _link = cancellation.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), _source);
    }

    public CancellationToken Token => _source.Token;

#pragma warning disable RS0030 // A source that was created with a clock uses the timer of that clock.
    /// <summary>Replaces the limit with one that counts from now.</summary>
    public void Restart(TimeSpan limit) => _source.CancelAfter(limit);
#pragma warning restore RS0030

    public void Dispose()
    {
        _link.Dispose();
        _source.Dispose();
    }
}
