using System.Collections.Immutable;
using GaleLb.Api;
using GaleLb.Decisions.History;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Events, earlier states, and the differences between two states.</summary>
/// <remarks>Each replica keeps the newest states that it has applied since its start. All replicas answer the same for one index.</remarks>
internal sealed class HistoryApi(StateStore store, StateReader states, EventStreamEndpoints watches, SlowReads slow)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Events, request => watches.ReadAsync(
            request, () => Events(request), after => BeginEvents(request, after)));
        routes.Map(ApiEndpoints.State, request => states.ReadAsync(request, () => slow.RunAsync(request, State)));
        routes.Map(ApiEndpoints.Differences, request => states.ReadAsync(request, () => slow.RunAsync(request, Differences)));
    }

    private IResult Events(HttpRequest request)
    {
        LogIndex after = IndexQuery.Read(request, "after") ?? LogIndex.Zero;
        Func<StateEvent, bool> selects = ListFilter.OfEvents(request);
        ClusterState state = store.State;
        ListPage page = ListPage.Read(request);
        if (after > state.AppliedIndex)
            throw Problem.NotYet(after, state.AppliedIndex, "after", "After a restore into a new cluster, begin again at index 0.");
        StateEvent[] found = [.. state.EventsAfter(after).Where(selects)];
        EventsDocument answer = new()
        {
            ClusterId = state.ClusterId.ToString(),
            Total = found.Length,
            Events = [.. page.Of(found).Select(new EventDocuments(state.Events, states.Members).Of)],
        };
        return Results.Json(states.Describe(state, answer), RestJson.Answers.EventsDocument);
    }

    /// <summary>A new stream begins with the same events as a single read. A resumed one continues after the last index.</summary>
    private EventFeed BeginEvents(HttpRequest request, LogIndex? resumed)
    {
        LogIndex after = resumed ?? IndexQuery.Read(request, "after") ?? LogIndex.Zero;
        if (EventFeed.Check(store.State, after) is { } problem)
            throw problem;
        return new EventFeed(states, after, ListFilter.OfEvents(request));
    }

    private IResult State(HttpRequest request)
    {
        ClusterState state = request.Query.ContainsKey("index") ? IndexQuery.Find(request, "index", store) : store.State;
        return Results.Json(StateDocuments.Of(state, states.TableOf(state).Digest), RestJson.Answers.StateDocument);
    }

    private IResult Differences(HttpRequest request)
    {
        ClusterState from = IndexQuery.Find(request, "from", store), to = IndexQuery.Find(request, "to", store);
        StateDifference difference = StateDifference.Between(from, to);
        return Results.Json(
            new DifferencesDocument
            {
                From = from.AppliedIndex.Value,
                To = to.AppliedIndex.Value,
                FromDigest = states.TableOf(from).Digest,
                ToDigest = states.TableOf(to).Digest,
                Settings = Describe(difference.Settings),
                Services = Describe(difference.Services),
                Nodes = Describe(difference.Nodes),
                Blacklist = Describe(difference.Blacklist),
                Blocks = Describe(difference.Blocks),
                Slots = [.. difference.Slots.Select(CommandRunner.Describe)],
            },
            RestJson.Answers.DifferencesDocument);
    }

    private static IReadOnlyList<ItemDifferenceDocument> Describe(ImmutableArray<ItemDifference> items) =>
        [.. items.Select(
            i => new ItemDifferenceDocument { Id = i.Id, Change = i.Change.ToString().ToLowerInvariant(), Fields = Describe(i.Fields) })];

    private static IReadOnlyList<FieldDifferenceDocument> Describe(ImmutableArray<FieldDifference> fields) =>
        [.. fields.Select(f => new FieldDifferenceDocument { Field = f.Field, From = f.From, To = f.To })];
}
