namespace GaleLb.Decisions.Health;

/// <summary>The load of one node, averaged over its last heartbeats.</summary>
internal sealed class ReportedLoad
{
    /// <summary>A reported load of 1.</summary>
    public const long One = 1024;

    private const int HeartbeatsMax = 20;

    private int _heartbeats;

    /// <summary>The average load, in units of 1/<see cref="One"/>.</summary>
    public long Average { get; private set; }

    public void Add(uint load)
    {
        _heartbeats = Math.Min(_heartbeats + 1, HeartbeatsMax);
        Average += ((load * One) - Average) / _heartbeats;
    }
}
