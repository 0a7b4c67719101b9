using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Copies;

/// <summary>
/// Reads the flows of this replica, and inserts those of others, so that each replica can continue the connections of a lost one. A flow
/// belongs to the replica that has its NAT source address. All members are thread-safe.
/// </summary>
public interface IFlowCopier
{
    /// <summary>The NAT source addresses that this replica has now: its own, and those that it has taken over.</summary>
    ImmutableHashSet<GaleAddress> Sources { get; }

    /// <summary>The NAT source addresses of all replicas, whoever has them.</summary>
    ImmutableHashSet<GaleAddress> AllSources { get; }

    /// <summary>The number of buckets of the flow table.</summary>
    int Sets { get; }

    /// <summary>The clock of <see cref="FlowRecord"/>.</summary>
    uint NowMs { get; }

    /// <summary>
    /// Adds the flows that packets have confirmed, closed or reopened here since the last call. Some may be another replica's: each of both
    /// sees the packets of one side.
    /// </summary>
    /// <param name="ageMs">
    /// Younger flows are left for a later call, and not added if they end before others know them. Zero: adds everything, also answered
    /// handshakes, because their clients may confirm them through another replica.
    /// </param>
    void ReadChanged(ICollection<FlowRecord> found, int ageMs);

    /// <summary>Adds all flows from some source addresses in a range of buckets, and UDP flows of others that clients use here.</summary>
    /// <param name="from">Those at the beginning of a pass: <see cref="Sources"/> is empty while a lease is renewed late.</param>
    void ReadSets(int first, int count, ImmutableHashSet<GaleAddress> from, ICollection<FlowRecord> found);

    /// <summary>A new number for the flows of another replica, each time when that begins to report all of them.</summary>
    ushort NextNumber();

    /// <summary>Inserts flows of another replica, or updates them. Returns how many found no room.</summary>
    /// <param name="copied">
    /// From <see cref="NextNumber"/>. The copies get it. Zero: the sender has only seen packets of them, and does not report them again.
    /// </param>
    int Insert(ReadOnlySpan<FlowRecord> flows, ushort copied);

    /// <summary>Deletes the flows of another replica that it has not reported again, because they have ended.</summary>
    /// <param name="from">The NAT source addresses of that replica.</param>
    /// <param name="current">The number of the flows that it has reported.</param>
    /// <param name="sinceMs">
    /// The earliest time at which it may have begun. Flows whose packets have come here since then stay, and those that were opened here
    /// shortly before.
    /// </param>
    /// <param name="isSpared">
    /// Whether the flows of an address must stay. Called after each flow was read, because other threads insert flows meanwhile.
    /// </param>
    void Forget(IReadOnlySet<GaleAddress> from, ushort current, uint sinceMs, Predicate<GaleAddress> isSpared);
}
