using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Log;

namespace GaleLb.Decisions.History;

/// <summary>
/// The most recent states, one for each log index, without gaps. Successive states share their unchanged parts, so that each only needs
/// memory for what its entry changed. Immutable.
/// </summary>
/// <remarks>
/// The history has at most <see cref="StatesMax"/> states and <see cref="ChangesMax"/> changes, because one entry can change a thousand
/// nodes. Their entries have at most <see cref="BytesMax"/>, because a state keeps the settings that a reload has brought, however little
/// they change. The newest state is always kept.
/// </remarks>
public sealed class StateHistory
{
    public const int StatesMax = 1024;
    public const int ChangesMax = 16_384;
    public const int BytesMax = 256 << 10;

    /// <summary>A larger entry counts as this size, so that the states around it stay until its changes have been reported.</summary>
    private const int EntryBytesMax = BytesMax / 8;

    public static readonly StateHistory Empty = new([], 0, 0);

    private readonly ImmutableList<Step> _steps;
    private readonly int _changes, _bytes;

    private StateHistory(ImmutableList<Step> steps, int changes, int bytes) => (_steps, _changes, _bytes) = (steps, changes, bytes);

    public int Count => _steps.Count;

    /// <summary>The oldest log index; zero if the history is empty.</summary>
    public LogIndex Oldest => _steps.IsEmpty ? LogIndex.Zero : _steps[0].State.AppliedIndex;

    /// <summary>The newest log index; zero if the history is empty.</summary>
    public LogIndex Newest => _steps.IsEmpty ? LogIndex.Zero : _steps[^1].State.AppliedIndex;

    /// <summary>Returns the state after the entry with this index; null if it is no longer kept or does not exist yet.</summary>
    public ClusterState? Find(LogIndex index) =>
        _steps.IsEmpty || index < Oldest || index > Newest ? null : _steps[(int)(index.Value - Oldest.Value)].State;

    /// <summary>Adds the state after the next entry. If there is a gap, for example after a restore, a new history starts.</summary>
    /// <param name="entryBytes">The size of that entry; zero if it is unknown.</param>
    public StateHistory With(ClusterState state, int entryBytes = 0)
    {
        Step step = new(state, Changes(state), Math.Min(entryBytes, EntryBytesMax));
        if (_steps.IsEmpty || state.AppliedIndex != Newest.Next())
            return new StateHistory([step], step.Changes, step.Bytes);
        ImmutableList<Step> steps = _steps.Add(step);
        (int changes, int bytes) = (_changes + step.Changes, _bytes + step.Bytes);
        while (steps.Count > 1 && IsTooLarge())
        {
            changes -= steps[0].Changes;
            bytes -= steps[0].Bytes;
            steps = steps.RemoveAt(0);
        }

        return new StateHistory(steps, changes, bytes);

        bool IsTooLarge() => steps.Count > StatesMax || changes > ChangesMax || bytes > BytesMax;
    }

    /// <summary>Returns the number of changes by the last entry, according to its events; at least one.</summary>
    private static int Changes(ClusterState state)
    {
        int events = 0;
        for (int i = state.Events.Count - 1; i >= 0 && state.Events[i].Index == state.AppliedIndex; i--)
            events++;
        return Math.Max(1, events);
    }

    private sealed record Step(ClusterState State, int Changes, int Bytes);
}
