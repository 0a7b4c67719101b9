using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Snapshots;

public static partial class StateSnapshotCodec
{
    /// <summary>
    /// Returns a state for the log of another cluster: each log index in it becomes <paramref name="index"/>, and all times are shifted so
    /// that its own is <paramref name="now"/>. Passing it through its encoding reaches every field, and derives the rest again.
    /// </summary>
    /// <exception cref="InvalidDataException">The records of the state contradict each other.</exception>
    internal static ClusterState Rebase(ClusterState state, LogIndex index, LogTime now)
    {
        CanonicalWriter writer = new();
        FieldCodec writing = new(writer, state.StateVersion);
        bool hasOwnership = OwnershipFormat.IsNeeded(state);
        Fields(ref writing, state);
        if (hasOwnership)
            writing.Ownership(state);
        FieldCodec reading = new(new CanonicalReader("state snapshot", writer.Written), state.StateVersion)
        {
            IndexInstead = index,
            TimeShiftMs = now.Since(state.LogTime),
        };
        ClusterState read = Fields(ref reading, null);
        if (hasOwnership)
            read = reading.Ownership(read);
        return Derive(ref reading, read);
    }
}
