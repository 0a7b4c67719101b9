using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.Storage;

/// <summary>Makes a data directory the first one of a new cluster.</summary>
public static class Refounder
{
    /// <summary>
    /// Writes a snapshot that replaces the log, as one from a leader does. Renaming its file decides: after a crash, the directory has
    /// either its former log or the new cluster.
    /// </summary>
    /// <param name="state">Its index must be above all that the directory has.</param>
    /// <param name="members">Returns the members for the id of the directory.</param>
    /// <param name="newId">Creates that id if the directory is empty.</param>
    /// <exception cref="StorageException">The directory is damaged, or cannot be written.</exception>
    public static void Write(IDisk disk, ClusterState state, Func<MemberId, Membership> members, Func<MemberId> newId)
    {
        ReplicaStore store = ReplicaStore.Open(disk, new StoreOptions(), newId);
        Term term = store.Recovery.HardState.Term.Next();
        Snapshot snapshot = new(new SnapshotMetadata(state.AppliedIndex, term, members(store.Self)), StateSnapshotCodec.Encode(state));
        List<DiskOperation> operations = [];
        store.Write(new HardState(term, MemberId.None), snapshot, [], operations);
        ReplicaStore.ForgetLoss(operations);
        foreach (DiskOperation operation in operations)
            disk.Execute(operation);
    }
}
