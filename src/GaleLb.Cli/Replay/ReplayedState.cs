using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Cli.Replay;

/// <summary>The state and the forwarding table of a replica at a log index, computed from its files.</summary>
/// <param name="Term">The term of the entry at this index.</param>
internal sealed record ReplayedState(ClusterState State, ForwardingTable Table, Term Term)
{
    /// <exception cref="StorageException">The log does not contain this index, or is damaged.</exception>
    /// <exception cref="InvalidDataException">A snapshot is intact, but does not contain a state that this version can read.</exception>
    /// <exception cref="UnsupportedStateVersionException">At this index, the cluster used a later state version.</exception>
    public static ReplayedState At(StoredLog log, LogIndex index)
    {
        (Snapshot? start, var entries) = log.To(index);
        ClusterStateMachine machine = new();
        Term term = Term.Zero;
        if (start is not null)
        {
            machine.Restore(start.Metadata.Index, start.State.Span);
            term = start.Metadata.Term;
        }

        foreach (Entry entry in entries)
        {
            machine.Apply(entry.Index, entry.Term, entry.Kind, entry.Payload);
            term = entry.Term;
        }

        return new ReplayedState(machine.Current, ForwardingTableBuilder.Derive(machine.Current), term);
    }
}
