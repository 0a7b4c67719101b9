using System.Net.Sockets;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Finds out whether an unanswered node works again, whether a silent suspect is dead, and which of its ports are.</summary>
/// <param name="clients">Null if this replica forwards nothing.</param>
internal sealed class FailedNodeDiagnosis(ITableSource tables, IStateSource store, IPortProber prober, SuspectTraffic? clients)
{
    private const int ComparedMax = 3;

    /// <summary>A suspect is unreachable if none of its services seems to work, and the same probe reaches a healthy node.</summary>
    /// <param name="haveRefused">The nodes that have left because they refused connections.</param>
    public async Task<ILookup<NodeReach, string>> RunAsync(string[] names, ICollection<string> haveRefused, CancellationToken stop)
    {
        ClusterState cluster = store.State;
        ILookup<string, ServiceRow> rows = tables.View.Table.Services.ToLookup(row => row.Name, StringComparer.Ordinal);
        ProbedNode[] nodes = [.. names.Select(name => ProbedNode.Find(cluster, rows, name)).OfType<ProbedNode>()];
        PortState[][] found = await Task.WhenAll(nodes.Select(node => ProbeAsync(node, stop)));

        // Healthy nodes get probes only if a suspect has failed its first ones, and all suspects share them.
        Dictionary<(string Service, bool IsIPv4), Task<PortState[]>> compared = [];
        NodeReach[] verdicts = await Task.WhenAll(nodes.Zip(found, ConcludeAsync));
        return nodes.Zip(verdicts).ToLookup(pair => pair.Second, pair => pair.First.Record.Name);

        async Task<NodeReach> ConcludeAsync(ProbedNode node, PortState[] first)
        {
            if (node.IsReached(first, haveRefused.Contains(node.Record.Name)))
                return NodeReach.Reached;
            if (!node.Record.IsSuspect || node.MayWork(first))
                return NodeReach.Unknown;
            // The suspect is probed again at the same moment, because an outage of all nodes may just have ended.
            Task<PortState[][]> healthy = Task.WhenAll(node.Services.Select(service => CompareAsync(service, node.Record)));
            return node.Compare(await ProbeAsync(node, stop), await healthy);
        }

        Task<PortState[]> CompareAsync(ServiceRow service, NodeRecord suspect)
        {
            (string, bool) key = (service.Name, IsIPv4(suspect));
            if (!compared.TryGetValue(key, out Task<PortState[]>? probes))
                compared[key] = probes = ProbeHealthyAsync(cluster, service, suspect, stop);
            return probes;
        }
    }

    /// <summary>Tries the ports at which failed nodes are still in use. A port about which this replica cannot tell is left out.</summary>
    public async Task<ProbedPort[]> TryPortsAsync(string[] names, CancellationToken stop)
    {
        if (names.Length == 0)
            return [];
        ClusterState cluster = store.State;
        ILookup<string, ServiceRow> rows = tables.View.Table.Services.ToLookup(row => row.Name, StringComparer.Ordinal);
        IEnumerable<Task<ProbedPort?>> probes =
            from node in names.Distinct().Select(cluster.FindNode).OfType<NodeRecord>()
            from service in ProbedServices.InUseDespiteFailure(cluster, node).Take(LifeDiagnosis.EndpointsMax)
            from row in rows[service.Name].Take(1)
            select TryPortAsync(row, node, stop);
        return [.. (await Task.WhenAll(probes)).OfType<ProbedPort>()];
    }

    private async Task<ProbedPort?> TryPortAsync(ServiceRow service, NodeRecord node, CancellationToken stop)
    {
        // Other ports of a range or list may be open, and with L2 and L3 the server may listen only at the address of the service.
        bool? isOpen = await ProbeAsync(service, node, stop) switch
        {
            PortState.Open or PortState.Quiet => true,
            PortState.Absent => false,
            PortState.Closed when service is { Forwarding: ForwardingMode.L4, Definition.MapsEachPort: false } => false,
            // The machine runs, and no healthy node could take its clients.
            PortState.Closed when node.IsSpared => true,
            _ => null,
        };
        return isOpen is { } known ? new ProbedPort { Node = node.Name, Service = service.Name, IsOpen = known } : null;
    }

    private Task<PortState[]> ProbeAsync(ProbedNode node, CancellationToken stop) =>
        Task.WhenAll(node.Services.Select(service => ProbeAsync(service, node.Record, stop)));

    private async Task<PortState> ProbeAsync(ServiceRow service, NodeRecord node, CancellationToken stop)
    {
        PortState probed = await prober.ProbeAsync(service, node, stop);
        return clients?.Correct(service.Name, node, probed) ?? probed;
    }

    /// <summary>Probes some healthy nodes of a service. A firewall may treat this machine and the other IP version differently.</summary>
    private Task<PortState[]> ProbeHealthyAsync(ClusterState cluster, ServiceRow row, NodeRecord suspect, CancellationToken stop)
    {
        ServiceRecord service = cluster.Services[row.Name];
        IEnumerable<NodeRecord> healthy = cluster.Nodes.Values.Where(node => !node.IsGuarded && service.CanServe(node));
        IEnumerable<NodeRecord> alike = healthy.Where(node => IsIPv4(node) == IsIPv4(suspect) && !prober.IsLocal(node.Place!.Address));
        return Task.WhenAll(alike.Take(ComparedMax).Select(node => prober.ProbeAsync(row, node, stop)));
    }

    private static bool IsIPv4(NodeRecord node) => node.Place!.Address.AddressFamily == AddressFamily.InterNetwork;
}
