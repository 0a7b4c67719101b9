using System.Collections.Immutable;
using GaleLb.State.Blocks;

namespace GaleLb.DataPlane;

/// <summary>Reads what the packet programs have counted. Thread-safe.</summary>
public interface ITrafficCounters
{
    Counters ReadCounters();

    /// <summary>The services' part of <see cref="ReadCounters"/>, without a system call for each node.</summary>
    ImmutableArray<ServiceCounter> ReadServiceCounters();

    /// <summary>
    /// The nodes that have not answered the last clients for at least <paramref name="silence"/>, or have refused a connection since the
    /// last one that they accepted. They may be healthy: a single client can cause this.
    /// </summary>
    ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence);

    /// <summary>Counts packets that this replica has dropped for a blocked range; zeros if the range is not blocked.</summary>
    BlockCounter ReadBlock(ClientPrefix prefix);
}
