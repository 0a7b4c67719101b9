namespace GaleLb.LoadBalancer.Findings;

/// <summary>Holds the findings of this replica and of those that it reaches. Only <see cref="FindingBoard"/> publishes any.</summary>
/// <remarks>
/// The view is in one of these states:
/// <list type="bullet">
/// <item>Empty: the board has ended no round yet.</item>
/// <item>Current: it is that of the board's last round.</item>
/// <item>Stale: nothing was published for <see cref="StaleAfter"/>. It keeps its findings, and says that it is stale.</item>
/// </list>
/// </remarks>
internal sealed class LatestFindings(TimeProvider time)
{
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(15);

    private volatile FindingsView _view = FindingsView.Empty;
    private long _publishedAt = time.GetTimestamp();

    public FindingsView View => time.GetElapsedTime(Volatile.Read(ref _publishedAt)) < StaleAfter ? _view : _view with { IsStale = true };

    public void Publish(FindingsView view)
    {
        _view = view;
        Volatile.Write(ref _publishedAt, time.GetTimestamp());
    }
}
