using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Flows;

/// <summary>A connection of which this replica has seen no packet for its idle timeout.</summary>
/// <param name="Key">Of the client's packets.</param>
/// <param name="Source">The address that the node sees.</param>
/// <param name="Slot">Its position in the flow table.</param>
/// <param name="Version">Of that slot.</param>
public readonly record struct IdleFlow(GaleFlowKey Key, GaleAddress Source, uint Slot, uint Version, long TimeoutMs);

/// <summary>Finds and ends idle TCP connections of L4. One that nobody ends is forgotten a minute after its timeout.</summary>
public interface IIdleFlows
{
    /// <summary>The limit of <see cref="Take"/>. Replicas refuse queries for more connections.</summary>
    const int TakenMax = 5_000;

    /// <summary>Whether <see cref="Take"/> may find a connection.</summary>
    bool HasCandidates { get; }

    /// <summary>For how long the flow table has noted packets; the largest value if it is that of an earlier process.</summary>
    uint KnownMs { get; }

    /// <summary>
    /// Returns a limited number of idle connections whose source address this replica has. Those that stay idle and are not ended come
    /// again some seconds later. Called by one thread at a time.
    /// </summary>
    IReadOnlyList<IdleFlow> Take();

    /// <summary>Returns the time since the last packet of each connection that this replica knows of, or the largest value.</summary>
    uint[] ReadIdleMs(ReadOnlySpan<GaleFlowKey> keys);

    /// <summary>Resets both ends of a connection if it is still idle here, and both times exceed its timeout. True if it has.</summary>
    /// <param name="idleMs">The time since its last packet at other replicas. Its timeout counts from that packet.</param>
    /// <param name="knownMs">For so long, no replica can have seen a packet that is unknown.</param>
    bool TryEnd(IdleFlow flow, uint idleMs, uint knownMs);
}
