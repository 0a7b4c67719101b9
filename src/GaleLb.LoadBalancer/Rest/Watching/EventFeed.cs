using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>
/// Streams events, with all events of a log entry in one message, so that a resumed stream misses none. An <c>after</c> of zero
/// begins with the oldest event.
/// </summary>
/// <param name="selects">Selects the events for this client.</param>
internal sealed class EventFeed(StateReader states, LogIndex after, Func<StateEvent, bool> selects) : IWatchFeed
{
    private LogIndex _sent = after;

    public LogIndex? Reached => _sent;

    /// <summary>Why a stream cannot continue after an index; null if it can.</summary>
    public static Problem? Check(ClusterState state, LogIndex after)
    {
        if (after > state.AppliedIndex)
            return Problem.NotYet(after, state.AppliedIndex, "from");
        if (after != LogIndex.Zero && !state.HasAllEventsAfter(after))
            return Problem.Gone(after, state.Events[0].Index, "from");
        return null;
    }

    public IEnumerable<WatchMessage> Next()
    {
        ClusterState state = states.State;
        if (Check(state, _sent) is { } problem)
        {
            yield return WatchMessage.Of("gone", id: null, problem.Document, RestJson.Answers.ProblemDocument, endsStream: true);
            yield break;
        }

        EventDocuments documents = new(state.Events, states.Members);
        List<EventDocument> entry = [];
        LogIndex index = _sent;
        foreach (StateEvent change in state.EventsAfter(_sent).Where(selects))
        {
            if (change.Index != index && entry.Count > 0)
            {
                yield return Message(state, index, entry);
                _sent = index;
                entry = [];
            }

            index = change.Index;
            entry.Add(documents.Of(change));
        }

        if (entry.Count > 0)
            yield return Message(state, index, entry);
        _sent = state.AppliedIndex;
    }

    private static WatchMessage Message(ClusterState state, LogIndex index, List<EventDocument> events) =>
        WatchMessage.Of(
            "events", index,
            new EventsDocument { AppliedIndex = index.Value, ClusterId = $"{state.ClusterId}", Total = events.Count, Events = events },
            RestJson.Answers.EventsDocument);
}
