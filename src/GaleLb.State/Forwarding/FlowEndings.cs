using System.Collections.Immutable;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Forwarding;

/// <summary>Derives which of the open flows of each node end, and which persistent clients stay with a drained one.</summary>
internal sealed class FlowEndings(ClusterState state)
{
    private readonly ServiceRecord[] _withOneNode = [.. state.Services.Values.Where(s => s.Definition.Scheduler == Scheduler.First)];
    private readonly ServiceRecord[] _keepingClients = [.. state.Services.Values.Where(s => s.Definition.Persistence.DuringDrain)];
    private ImmutableArray<ServiceId>? _watched, _unwatched;

    private ImmutableArray<ServiceId> WatchedRows => _watched ??= Rows(state.Services.Values.Where(KeepsActive));

    /// <summary>Returns what happens to all flows of a node, and the rows of services whose flows end in any case.</summary>
    public (NodeFlows Flows, ImmutableArray<ServiceId> Departed) Of(NodeRecord node)
    {
        NodeFlows flows = FlowsOf(node);
        if (flows == NodeFlows.RefuseSilent)
            return (flows, EndingWholly(node));
        if (node.Departures.IsEmpty && _withOneNode.Length == 0)
            return (flows, []);
        if (flows == NodeFlows.Refuse && LongerThanTheCluster(node) is { Count: > 0 } lasting)
            return (NodeFlows.Keep, Rows(state.Services.Values.Where(service => !lasting.Contains(service.Name))));
        IEnumerable<ServiceRecord> departed =
            node.Departures.Where(d => d.Since is null).Select(d => state.FindService(d.Service)).OfType<ServiceRecord>()
                .Where(service => !service.UsesDespiteFailure(node));
        return (flows, Rows(
            departed.Concat(_withOneNode.Where(service => service.Chosen != node.Name && service.Includes(node)))));
    }

    /// <summary>Whether no flow_grace is left for a node, neither that of the cluster nor that of a service.</summary>
    public bool IsPastAllGrace(NodeRecord node) => node.FlowsRefused && LongerThanTheCluster(node).Count == 0;

    /// <summary>Returns the <see cref="NodeRow.WatchedServices"/> of a node.</summary>
    public ImmutableArray<ServiceId> Watched(NodeRecord node) =>
        node is { Phase: NodePhase.Down or NodePhase.Blacklisted, Refusal: not FlowRefusal.All } ? WatchedRows : [];

    /// <summary>Returns the <see cref="NodeRow.DrainedServices"/> of a node.</summary>
    public ImmutableArray<ServiceId> Drained(NodeRecord node) =>
        _keepingClients.Length == 0 ? [] : Rows(_keepingClients.Where(service => service.KeepsClientsOn(node)));

    /// <summary>Returns the rows of services whose flows end at a <see cref="LingeringPlace"/>.</summary>
    public ImmutableArray<ServiceId> OfRemovedNodes() => Rows(state.Services.Values.Where(s => LingeringPlace.EndsAtOnce(s.Definition)));

    /// <summary>Returns the row of a node's second address. UDP flows have no end, so they leave it where its check fails.</summary>
    public NodeRow SecondRow(NodeRecord node, NodePlace second, NodeRow first)
    {
        NodeRow row = new(second.Index, second.Generation, node.Name, second.Address, first.Port, first.Flows)
        {
            SecondOf = first.Index,
            DepartedServices = first.DepartedServices,
            DrainedServices = first.DrainedServices,
            WatchedServices = first.WatchedServices,
            IsBanned = first.IsBanned,
        };
        if (node.SecondNotServing.IsEmpty)
            return row;
        ServiceRecord[] failing =
            [.. node.SecondNotServing.Select(state.FindService).OfType<ServiceRecord>().Where(one => !one.UsesDespiteFailure(node))];
        ImmutableArray<ServiceId> moved = Rows(failing.Where(service => service.Definition.Protocol == Protocol.Udp));
        return row with
        {
            FailingServices = Rows(failing),
            DrainedServices = row.DrainedServices.RemoveRange(Rows(failing)),
            DepartedServices = [.. moved.Union(row.DepartedServices).OrderBy(id => id.Value)],
        };
    }

    private NodeFlows FlowsOf(NodeRecord node)
    {
        if (node.FlowsRefused)
            return Watched(node).IsEmpty ? NodeFlows.Refuse : NodeFlows.RefuseSilent;
        bool hasLeftGracefully = node is { Phase: NodePhase.Down, DownReason: DownReason.Leaving or DownReason.Drained };
        return hasLeftGracefully && state.StateVersion >= StateVersions.LeavingNodes ? NodeFlows.KeepConnections : NodeFlows.Keep;
    }

    private bool KeepsActive(ServiceRecord service) => ActiveConnections.AreKept(state, service);

    /// <summary>The rows of the services in which a node with <see cref="NodeFlows.RefuseSilent"/> keeps no flow.</summary>
    private ImmutableArray<ServiceId> EndingWholly(NodeRecord node)
    {
        IEnumerable<ServiceRecord> others = state.Services.Values.Where(service => !KeepsActive(service));
        if (LongerThanTheCluster(node) is { Count: > 0 } lasting)
            return Rows(others.Where(service => !lasting.Contains(service.Name)));
        return _unwatched ??= Rows(others);
    }

    private static ImmutableArray<ServiceId> Rows(IEnumerable<ServiceRecord> services)
    {
        IEnumerable<ServiceId> ids = services.SelectMany(service => service.Endpoints).Select(endpoint => endpoint.Id);
        return [.. ids.Distinct().OrderBy(id => id.Value)];
    }

    /// <summary>The services whose own flow_grace has not passed yet. It does not delay a ban.</summary>
    private HashSet<string> LongerThanTheCluster(NodeRecord node) => IsBanned(node) ? [] :
    [
        .. node.Departures.Where(d => d is { Since: not null, IsDrained: false })
            .Select(d => d.Service).Where(service => state.FindService(service)?.Definition.FlowGraceMs is not null),
    ];

    public bool IsBanned(NodeRecord node) => state.Blacklist.GetValueOrDefault(node.Name) is { Ordered: true };
}
