namespace GaleLb.Consensus;

/// <summary>
/// Limits the entries in one request to a member. On a slow link, a large request delays the pings of its connection until that ends, so
/// repeating it would never succeed. Only a loss lowers the limit: a late answer may come from a slow disk, which needs large requests.
/// </summary>
internal sealed class AppendSize(int bytesMax)
{
    private readonly int _bytesMax = bytesMax;

    /// <summary>The size of the last large request; zero once an answer has shown whether the member has it.</summary>
    private int _underWay;

    public int Bytes { get; private set; } = bytesMax;

    /// <summary>Whether a large request was lost, and the member has accepted nothing since.</summary>
    public bool HasLoss { get; private set; }

    /// <summary>Records a large request.</summary>
    public void Sent(int bytes) => _underWay = bytes;

    /// <summary>Records the answer to any request.</summary>
    public void Answered(bool isAccepted)
    {
        if (isAccepted)
            (Bytes, HasLoss) = ((int)Math.Min(2L * Bytes, _bytesMax), false);
        else if (_underWay > 0)
            (Bytes, HasLoss) = (Math.Min(_underWay / 4, Bytes), true);
        _underWay = 0;
    }
}
