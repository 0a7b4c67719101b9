namespace GaleLb.DataPlane.Copies;

/// <summary>
/// Reads the L2 and L3 flows of this replica, and inserts those of others. A flow belongs to the replica at which it has last begun,
/// arrived or ended. All members are thread-safe.
/// </summary>
public interface IDirectCopier
{
    /// <summary>Whether this replica has an L2 or L3 service, or one with persistence, whose clients travel in the same way.</summary>
    bool IsInUse { get; }

    /// <summary>Whether the other replicas report the connections that move to them.</summary>
    bool IsShared { get; set; }

    /// <summary>The clock of <see cref="DirectFlow"/>, in units of 16 ms. It wraps around, and is never zero.</summary>
    uint Now { get; }

    /// <summary>Adds the flows that have begun, arrived or ended here. Those beyond a fixed number are left for the next call.</summary>
    void ReadChanged(ICollection<DirectFlow> found);

    /// <summary>
    /// Adds the nodes that turns or persistence chose for the last handshakes before <see cref="ReadChanged"/>. Another replica cannot
    /// find them by a hash. Their number in each second is limited, because they may be forged.
    /// </summary>
    void ReadHandshakes(ICollection<DirectFlow> found);

    /// <summary>Adds the flows in a range of buckets.</summary>
    void ReadSets(int first, int count, bool withCopies, ICollection<DirectFlow> found);

    /// <summary>Stores copies of another replica's flows. Those that have moved there are no longer this replica's.</summary>
    void Insert(ReadOnlySpan<DirectFlow> flows);
}
