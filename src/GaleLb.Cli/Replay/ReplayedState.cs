using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Cli.Replay;

/// <summary>The state and the forwarding table of a replica at a log index, computed from its files.</summary>
/// <param name="Term">The term of the entry at this index.</param>
internal sealed record ReplayedState(ClusterState State, ForwardingTable Table, Term Term)
{
    /// <inheritdoc cref="StoredLog.Replay"/>
    public static ReplayedState At(StoredLog log, LogIndex index)
    {
        (ClusterState state, Term term) = log.Replay(index);
        return new ReplayedState(state, ForwardingTableBuilder.Derive(state), term);
    }
}
