using GaleLb.Api;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Documents;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Documents.StateDocuments;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Nodes and the blacklist.</summary>
/// <param name="definitions">Reads the definitions of nodes that send no heartbeats.</param>
internal sealed class NodeApi(
    StateStore store, NodeRequestParser definitions, LeaderHeartbeats heartbeats, IDataPlane dataPlane, StateReader states,
    EventStreamEndpoints watches, CommandRunner runner, ClusterTraffic traffic, NodeConnections connections)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Nodes, async request =>
        {
            Task<NodeCounts?> counting = CountAsync(request);
            await heartbeats.RefreshAsync(request.HttpContext.RequestAborted);
            NodeSorting sorting = NodeSorting.Read(request);
            Func<string, NodeRatesDocument?> rates = TableQuery.Flag(request, "rates") || sorting.NeedsRates
                ? await ReadRatesAsync(request.HttpContext.RequestAborted)
                : _ => null;
            NodeCounts? open = await counting;
            return await watches.ReadAsync(request, () => Nodes(request, sorting, rates, open), after => BeginNodes(request, after));
        });
        routes.Map(ApiEndpoints.Node, async (request, id) =>
        {
            Task<NodeCounts?> counting = CountAsync(request);
            await heartbeats.RefreshAsync(request.HttpContext.RequestAborted);
            NodeCounts? open = await counting;
            return await states.ReadAsync(request, () => Node(request.HttpContext, id, open));
        });
        routes.Map(ApiEndpoints.DrainNode, (request, id) => runner.RunAsync(request, options => new DrainNode(id, options.Force)));
        routes.Map(ApiEndpoints.UndrainNode, (request, id) => runner.RunAsync(request, _ => new UndrainNode(id)));
        routes.Map(ApiEndpoints.DrainNodes, request => SetDrainsAsync(request, isDrained: true));
        routes.Map(ApiEndpoints.UndrainNodes, request => SetDrainsAsync(request, isDrained: false));
        routes.Map(ApiEndpoints.WeighNode, (request, id) =>
            runner.RunAsync(request, RestJson.Default.WeightRequest, (body, options) => Weigh(id, body, options)));
        routes.Map(ApiEndpoints.DefineNode, (request, id) =>
            runner.RunAsync(request, RestJson.Default.NodeRequest, (body, options) => Define(id, body, options)));
        routes.Map(ApiEndpoints.RemoveNode, (request, id) => runner.RunAsync(request, options => new RemoveNode(id, options.Force)));
        routes.Map(ApiEndpoints.Blacklist, request => states.ReadAsync(request, Blacklist));
        routes.Map(ApiEndpoints.BanNode, request => runner.RunAsync(request, RestJson.Default.BanRequest, Ban));
        routes.Map(ApiEndpoints.UnbanNode, (request, id) => runner.RunAsync(request, _ => new UnbanNode(id)));
    }

    private Task<IResult> SetDrainsAsync(HttpRequest request, bool isDrained) =>
        runner.RunAsync(request, RestJson.Default.DrainRequest, (body, options) =>
        {
            if (!options.Conditions.IsEmpty)
                throw Problem.BadRequest("If-Match and If-None-Match apply to one node; expected neither in a request for several.");
            return body.Nodes is { Count: > 0 and <= SetNodeDrains.NodesMax } names
                ? new SetNodeDrains([.. names], isDrained, options.Force)
                : throw Problem.Invalid("nodes", $"the names of 1 to {SetNodeDrains.NodesMax} nodes expected");
        });

    private DefineNode Define(string id, NodeRequest body, RequestOptions options) => new(definitions.Read(id, body))
    {
        IsGuarded = !options.Force,
    };

    private async Task<NodeCounts?> CountAsync(HttpRequest request) =>
        TableQuery.Flag(request, "open") ? await connections.CountAsync(request.HttpContext.RequestAborted) : null;

    private IResult Nodes(HttpRequest request, NodeSorting sorting, Func<string, NodeRatesDocument?> rates, NodeCounts? open)
    {
        ClusterState state = states.State;
        NodeRecord[] found = [.. state.Nodes.Values.Where(ListFilter.OfNodes(request, () => state))];
        IEnumerable<NodeRecord> sorted = sorting.Sort(found, state, node => heartbeats.Of(node).AgeMs, rates);
        NodesDocument answer = Nodes(state, ListPage.Read(request).Of(sorted));
        foreach (NodeDocument node in answer.Nodes)
            (node.Rates, node.ClusterOpenConnections) = (rates(node.Id), open?.Of(node.Id));
        if (!state.ForgottenDrains.IsEmpty && !ListFilter.HasNodeFilter(request))
            answer.Forgotten = [.. state.ForgottenDrains.Select(Describe)];
        return Results.Json(answer with { Total = found.Length, CountedBy = open?.Replicas }, RestJson.Answers.NodesDocument);
    }

    private async Task<Func<string, NodeRatesDocument?>> ReadRatesAsync(CancellationToken cancellation)
    {
        Dictionary<string, NodeRatesDocument> rates = (await traffic.ReadAsync(cancellation)).Nodes.ToDictionary(
            node => node.Name, node => new NodeRatesDocument { Connections = node.Connections, Packets = node.Packets, Bytes = node.Bytes },
            StringComparer.Ordinal);
        NodeRatesDocument none = new();
        return node => rates.GetValueOrDefault(node, none);
    }

    private NodesDocument Nodes(ClusterState state, IEnumerable<NodeRecord> nodes)
    {
        NodeDocument[] described = Describe(nodes, state);
        return states.Describe(state, new NodesDocument { Total = described.Length, Nodes = described });
    }

    private NodeChangesDocument NodeChanges(ClusterState state, IEnumerable<NodeRecord> nodes, IReadOnlyList<string> removed) =>
        states.DescribeWithoutDigest(state, new NodeChangesDocument { Nodes = Describe(nodes, state), Removed = removed });

    private NodeFeed BeginNodes(HttpRequest request, LogIndex? after)
    {
        Func<NodeRecord, bool> selects = ListFilter.OfNodes(request, () => states.State);
        ClusterState? sent = after is { } index ? IndexQuery.Find(index, "from", store) : null;
        return new NodeFeed(store, sent, selects, heartbeats.RefreshAsync, Nodes, NodeChanges);
    }

    private NodeDocument[] Describe(IEnumerable<NodeRecord> nodes, ClusterState state)
    {
        ILookup<string, NodeCounter> counters = dataPlane.ReadCounters().Nodes.ToLookup(c => c.Name, StringComparer.Ordinal);
        HashSet<string> unresolved = Unresolved();
        return [.. nodes.Select(n => Describe(n, state, counters[n.Name].FirstOrDefault(), unresolved))];
    }

    private IResult Node(HttpContext context, string id, NodeCounts? open)
    {
        ClusterState state = states.State;
        if (state.FindNode(id) is not { } node)
            return Problem.NotFound("node", id, state.Nodes.Keys);
        return Preconditions.Answer(context, node.LastChange, () =>
        {
            NodeCounter? counter = dataPlane.ReadCounters().Nodes.FirstOrDefault(c => c.Name == id);
            NodeDocument described = Describe(node, state, counter, Unresolved());
            (described.ClusterOpenConnections, described.CountedBy) = (open?.Of(id), open?.Replicas);
            return Results.Json(states.Describe(state, described), RestJson.Answers.NodeDocument);
        });
    }

    private HashSet<string> Unresolved() =>
        new(dataPlane.Status.NextHops.Where(n => !n.Resolved).Select(n => n.Name), StringComparer.Ordinal);

    private NodeDocument Describe(NodeRecord node, ClusterState state, NodeCounter? counter, HashSet<string> unresolved)
    {
        NodeLiveness live = heartbeats.Of(node.Name);
        BlacklistEntry? ban = state.Blacklist.GetValueOrDefault(node.Name);
        (long MsLeft, DateTimeOffset WallClock)? expiry = ban is null ? null : states.Remaining(ban.Until);
        return new NodeDocument
        {
            Id = node.Name,
            Address = node.Place?.Address.ToString() ?? "",
            SecondAddress = node.SecondPlace?.Address.ToString(),
            SecondNotServing = node.SecondPlace is null ? null : node.SecondNotServing,
            Port = node.Port,
            Defined = node.IsStatic,
            State = Word(node.State),
            Drained = node.Draining ? true : null,
            Suspect = node.IsSuspect,
            Weight = node.EffectiveWeight,
            OwnWeight = node.WeightOverride is null ? null : node.Weight,
            LoadShare = node.LoadShare,
            OpenConnections = counter?.Open,
            Passes = live.Passes,
            Fails = (uint)node.Fails,
            LastHeartbeatMsAgo = live.AgeMs,
            Replica = live.Replica,
            BlacklistedUntil = expiry?.WallClock,
            BlacklistedMsLeft = expiry?.MsLeft,
            Reason = ReasonOf(node, state),
            CheckFailure = live.CheckFailure,
            Services = node.Services,
            NotServing = node.Failing,
            Bypassed = node.Bypassed,
            DrainRequests = node.DrainRequests,
            Resolved = !unresolved.Contains(node.Name),
            Connections = counter?.Traffic.Connections ?? 0,
            Packets = (counter?.Traffic.PacketsToNode + counter?.Traffic.PacketsFromNode) ?? 0,
            Bytes = (counter?.Traffic.BytesToNode + counter?.Traffic.BytesFromNode) ?? 0,
            Index = node.LastChange.Value,
            Warning = states.ConflictsIn(state).Warning(node),
        }.With(NodeKeys.Parameters.Keys, node);
    }

    private static ForgottenNodeDocument Describe(ForgottenDrain drain) =>
        new() { Id = drain.Node, Drained = drain.IsDrained, WeightZero = drain.HasWeightZero };

    private IResult Blacklist()
    {
        ClusterState state = states.State;
        return Results.Json(
            states.Describe(state, new BlacklistDocument { Blacklist = [.. state.Blacklist.Values.Select(Describe)] }),
            RestJson.Answers.BlacklistDocument);
    }

    private BanDocument Describe(BlacklistEntry ban)
    {
        (long left, DateTimeOffset until) = states.Remaining(ban.Until);
        return new BanDocument
        {
            Id = ban.Node,
            Node = ban.Node,
            Reason = ban.Reason,
            MsLeft = left,
            Until = until,
            Index = ban.LastChange.Value,
        };
    }

    private static SetNodeWeight Weigh(string id, WeightRequest body, RequestOptions options) => body.Weight is null or (>= 0 and <= 1000)
        ? new SetNodeWeight(id, (ushort?)body.Weight, options.Force)
        : throw Problem.Invalid("weight", $"0 to 1000, or null for the weight that the node reports, expected; not {body.Weight}");

    private static BanNode Ban(BanRequest body, RequestOptions options) => string.IsNullOrEmpty(body.Node)
        ? throw Problem.Invalid("node", "the name of a node expected")
        : new BanNode(body.Node, RequestValues.ReadDuration(body.Duration), body.Reason ?? "", options.Force);
}
