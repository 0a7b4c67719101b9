using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.State.History;

/// <summary>
/// The most recent states, one for each log index, without gaps. Successive states share their unchanged parts, so that each only needs
/// memory for what its entry changed. Immutable.
/// </summary>
/// <remarks>
/// The history has at most <see cref="StatesMax"/> states and <see cref="ChangesMax"/> changes, because one entry can change a thousand
/// nodes. The newest state is always kept.
/// </remarks>
public sealed class StateHistory
{
    public const int StatesMax = 1024;
    public const int ChangesMax = 16_384;

    public static readonly StateHistory Empty = new([], 0);

    private readonly ImmutableList<ClusterState> _states;
    private readonly int _changes;

    private StateHistory(ImmutableList<ClusterState> states, int changes) => (_states, _changes) = (states, changes);

    public int Count => _states.Count;

    /// <summary>The oldest log index; zero if the history is empty.</summary>
    public LogIndex Oldest => _states.IsEmpty ? LogIndex.Zero : _states[0].AppliedIndex;

    /// <summary>The newest log index; zero if the history is empty.</summary>
    public LogIndex Newest => _states.IsEmpty ? LogIndex.Zero : _states[^1].AppliedIndex;

    /// <summary>Returns the state after the entry with this index; null if it is no longer kept or does not exist yet.</summary>
    public ClusterState? Find(LogIndex index) =>
        _states.IsEmpty || index < Oldest || index > Newest ? null : _states[(int)(index.Value - Oldest.Value)];

    /// <summary>Adds the state after the next entry. If there is a gap, for example after a restore, a new history starts.</summary>
    public StateHistory With(ClusterState state)
    {
        if (_states.IsEmpty || state.AppliedIndex != Newest.Next())
            return new StateHistory([state], Changes(state));
        ImmutableList<ClusterState> states = _states.Add(state);
        int changes = _changes + Changes(state);
        while (states.Count > 1 && (states.Count > StatesMax || changes > ChangesMax))
        {
            changes -= Changes(states[0]);
            states = states.RemoveAt(0);
        }

        return new StateHistory(states, changes);
    }

    /// <summary>Returns the number of changes by the last entry, according to its events; at least one.</summary>
    private static int Changes(ClusterState state)
    {
        int events = 0;
        for (int i = state.Events.Count - 1; i >= 0 && state.Events[i].Index == state.AppliedIndex; i--)
            events++;
        return Math.Max(1, events);
    }
}
