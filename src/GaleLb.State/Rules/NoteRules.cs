using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Handles entries that only change the index. They are recorded as events.</summary>
internal static class NoteRules
{
    public static ClusterState Note(ClusterState state, LogIndex index, EventKind kind, StateText cause)
    {
        // These entries have no times: the replicated time does not advance, and the event has no wall-clock time.
        CommandEnvelope envelope = new(new UnstageSettings()) { LogTime = state.LogTime, Origin = "log" };
        Transition transition = new(state, index, envelope);
        transition.Record(kind, "", cause);
        return transition.State;
    }
}
