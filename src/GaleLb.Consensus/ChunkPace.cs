namespace GaleLb.Consensus;

/// <summary>
/// Fits the chunks of one snapshot to the link. A chunk that takes long would fill the link's queue, where it delays heartbeats, and
/// the pings without which a connection ends.
/// </summary>
/// <param name="delayMax">How much longer than the quickest one a chunk should take.</param>
internal sealed class ChunkPace(int bytesMax, TimeSpan delayMax)
{
    private const int BytesMin = 4 << 10;

    /// <summary>The shortest time of a chunk so far, which stands for the round trip.</summary>
    private TimeSpan _quickest = TimeSpan.MaxValue;

    /// <summary>The size of the next chunk.</summary>
    public int Bytes { get; private set; } = Math.Min(BytesMin, bytesMax);

    /// <summary>Records the time from sending a chunk until the member had it.</summary>
    public void Record(TimeSpan took)
    {
        if (took < _quickest)
            _quickest = took;
        TimeSpan delay = took - _quickest;
        if (delay <= delayMax / 2)
            Bytes = Math.Min(2 * Bytes, bytesMax);
        else if (delay > delayMax && Bytes > BytesMin)
            Bytes /= 2;
    }
}
