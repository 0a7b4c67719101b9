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
        byte version = FormatOf(state);
        Fields(ref writing, state);
        Ending(ref writing, version, state);
        FieldCodec reading = new(new CanonicalReader("state snapshot", writer.Written), state.StateVersion)
        {
            IndexInstead = index,
            TimeShiftMs = now.Since(state.LogTime),
        };
        ClusterState read = Ending(ref reading, version, Fields(ref reading, null));
        return Derive(ref reading, read);
    }
}
