using System.Net;
using GaleLb.Api;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>The nodes of one service, with what all replicas know of them.</summary>
internal sealed class ServiceNodeApi(
    StateReader states, ClusterConnections connections, NodeConnections nodeConnections, ClusterChecks checks, LeaderHeartbeats heartbeats,
    LatestFindings findings, ControllerReports controllers)
{
    public void Map(ApiRoutes routes) =>
        routes.Map(ApiEndpoints.ServiceNodes, (request, name) => states.ReadAsync(request, () => ListAsync(request, name)));

    private async Task<IResult> ListAsync(HttpRequest request, string name)
    {
        ClusterState state = states.State;
        if (state.FindService(name) is not { } service)
            return Problem.NotFound("service", name, state.Services.Keys);
        Func<string, bool> hasWord =
            ListFilter.OfWords(request, "state", [.. ServiceNode.States.Select(ServiceNodeDocument.WordFor).Union(ServiceNode.States)]);
        bool HasState(string word) => hasWord(word) || hasWord(ServiceNodeDocument.WordFor(word));
        Func<ServiceNode, bool> isFound = ListFilter.Search<ServiceNode>(request, one => [one.Name, one.Node?.Place?.Address.ToString()]);
        ServiceNode[] all = [.. ServiceNode.Of(service, state)], found = [.. all.Where(one => HasState(one.State) && isFound(one))];
        ServiceNode[] page = [.. ListPage.Read(request).Of(found)];

        CancellationToken aborted = request.HttpContext.RequestAborted;
        Task<NodeCounts> counting = CountAsync(service, aborted);
        Task<ReplicaAnswer<CheckList>[]> listing = checks.ListAsync(
            new CheckListRequest { Service = name, Nodes = { page.Where(one => one.Node?.IsStatic == true).Select(one => one.Name) } },
            aborted);
        if (page.Any(one => one is { Node.IsStatic: false, IsUnhealthy: true }))
            await heartbeats.RefreshAsync(aborted);
        NodeCounts counts = await counting;
        ReplicaAnswer<CheckList>[] results = await listing;

        bool isTracked = service.Definition.Forwarding == ForwardingMode.L4;
        ServiceRecord[] otherDirect = [.. state.Services.Values.Where(other => other.Name != name && NodeConnections.IsDirect(other))];
        Dictionary<string, LogTime> failing = page.Any(one => one.State == "failing") ? FailingSince(name, state) : [];
        Dictionary<NodeIndex, int> slots = Slots(service, states.TableOf(state));
        ControllerReport? report = state.Groups.GetValueOrDefault(service.Definition.Group) is { } group ? controllers.Of(group) : null;
        return Results.Json(
            states.Describe(state, new ServiceNodesDocument
            {
                Service = name,
                Findings = FindingDocuments.OfService(findings.View, name),
                Total = found.Length,
                States = [.. all.CountBy(one => one.State, StringComparer.Ordinal).OrderBy(count => ServiceNode.States.IndexOf(count.Key))
                    .Select(count => new StateCountDocument { State = count.Key, Nodes = count.Value })],
                OpenConnections = isTracked ? counts.Replicas.Sum(replica => replica.Connections) : null,
                DirectConnections = Direct(all),
                Replicas = counts.Replicas,
                Nodes = [.. page.Select(one => Describe(Explain(one, report), service, slots) with
                {
                    OpenConnections = isTracked ? counts.Tracked.GetValueOrDefault(one.Name) : null,
                    DirectConnections = Direct([one]),
                    DownForMs = DownFor(one, failing),
                    Checks = [.. ChecksOf(one.Name, results)],
                })],
            }),
            RestJson.Answers.ServiceNodesDocument);

        DirectConnectionsDocument? Direct(ServiceNode[] nodes)
        {
            if (!NodeConnections.IsDirect(service))
                return null;
            NodeRecord[] used = [.. nodes.Select(one => one.Node).OfType<NodeRecord>().Where(node => counts.Direct.ContainsKey(node.Name))];
            return new DirectConnectionsDocument
            {
                Open = used.Sum(node => counts.Direct[node.Name]),
                Shared = otherDirect.Any(other => used.Any(other.Includes)),
            };
        }
    }

    private async Task<NodeCounts> CountAsync(ServiceRecord service, CancellationToken cancellation)
    {
        if (!NodeConnections.IsDirect(service))
            return NodeCounts.Sum(await connections.CountAsync(new ConnectionQuery { Service = service.Name }, cancellation));

        // A replica's number is its part of the service's open_connections, which has none of L2 and L3.
        NodeCounts all = await nodeConnections.CountAsync(cancellation);
        return all with { Replicas = [.. all.Replicas.Select(one => one.Missing is null ? one with { Connections = 0 } : one)] };
    }

    /// <summary>Adds what the controller of the group knows of a node.</summary>
    private static ServiceNode Explain(ServiceNode one, ControllerReport? report)
    {
        const string Silent = "Kubernetes does not hear from it (Ready=Unknown)";
        if (report is null || !report.Nodes.TryGetValue(one.Name, out string? word))
            return one;
        return (one.State, word) switch
        {
            ("standby", ControllerRequest.Cordoned) => one with { Reason = "it is cordoned in Kubernetes" },
            ("standby", ControllerRequest.Silent) => one with { Reason = Silent },
            ("active", ControllerRequest.Silent) => one with { Reason = one.Reason ?? Silent },
            _ => one,
        };
    }

    private long? DownFor(ServiceNode one, Dictionary<string, LogTime> failing) => one switch
    {
        { State: "down" or "blacklisted", Node: { } node } => states.MsSince(node.PhaseSince),
        { State: "failing" } when failing.TryGetValue(one.Name, out LogTime since) => states.MsSince(since),
        _ => null,
    };

    /// <summary>Finds since when nodes fail the check of a service. Only the events have that time.</summary>
    private static Dictionary<string, LogTime> FailingSince(string service, ClusterState state)
    {
        Dictionary<string, LogTime> since = new(StringComparer.Ordinal);
        foreach (StateEvent change in state.Events)
        {
            if (change.Text is { Code: TextCode.DoesNotServe, Values: [var names] } && $"{names}".Split(", ").Contains(service))
                since.TryAdd(change.Subject, change.LogTime);
            else if (change is { Text.Code: TextCode.DoesNotServe or TextCode.ServesAllAgain } or { Kind: EventKind.NodeRegistered })
                since.Remove(change.Subject);
        }
        return since;
    }

    private ServiceNodeDocument Describe(ServiceNode one, ServiceRecord service, Dictionary<NodeIndex, int> slots)
    {
        ServiceNodeDocument described = new()
        {
            Id = one.Name,
            Defined = one.Node?.IsStatic == true,
            State = one.State,
            Drained = one.Node is { Draining: true } ? true : null,
            Reason = one is { Node.IsStatic: false, IsUnhealthy: true } && heartbeats.Of(one.Name).CheckFailure is { } failure
                ? $"{one.Reason}: {failure}"
                : one.Reason,
            Backup = one.IsBackup,
            Weight = one.Weight,
        };
        if (one.Node is { Place: { } place } node)
        {
            described.Address = new IPEndPoint(place.Address, service.Forwarded.PortOn(node.ForwardedPort)).ToString();
            described.Share = Math.Round((double)slots.GetValueOrDefault(place.Index) / ForwardingTable.RingSlots, 6);
        }
        return described;
    }

    private static Dictionary<NodeIndex, int> Slots(ServiceRecord service, ForwardingTable table) =>
        (table.Rings.FirstOrDefault(ring => ring.Id == service.Ring)?.Slots ?? []).CountBy(slot => slot).ToDictionary();

    private static IEnumerable<LastCheckDocument> ChecksOf(string node, ReplicaAnswer<CheckList>[] results)
    {
        foreach (ReplicaAnswer<CheckList> result in results.OrderBy(result => result.Replica.Address, NaturalOrder.Instance))
        {
            if (result.Answer?.Nodes.GetValueOrDefault(node) is { } last)
            {
                yield return new LastCheckDocument
                {
                    Replica = result.Replica.Address,
                    Outcome = last.Outcome,
                    Detail = last.Detail.Length > 0 ? last.Detail : null,
                };
            }
        }
    }
}
