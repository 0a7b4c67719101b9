using System.Collections.Immutable;
using System.Net;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Preview;

/// <summary>
/// Says which open connections an entry ends, at once or when new nodes have passed their checks. It compares the forwarding tables as the
/// data plane does: services by address and port, and nodes by their places. All names are those before the entry. Not thread-safe.
/// </summary>
public sealed class EndingConnections(ClusterState before, ClusterState after)
{
    private readonly Rows _before = new(before);
    private readonly Rows[] _later = [new(after), new(ChangeOutcome.Settle(before, after))];
    private readonly ClientPrefix[] _newBlocks = [.. after.Blocks.Keys.Where(prefix => !before.Blocks.ContainsKey(prefix))];

    /// <summary>The idle timeouts of services without their own.</summary>
    public FlowTimeoutOptions Timeouts { get; init; } = new();

    /// <summary>Returns the service and the node of a flow with L4 if it ends; null if it lasts or has ended before.</summary>
    /// <param name="idle">The time since its last packet; zero if no idle timeout applies to it.</param>
    public (string Service, string Node)? Find(
        Protocol protocol, IPAddress client, IPEndPoint destination, NodeIndex index, TimeSpan idle = default)
    {
        ServiceRow? service = _before.Find(protocol, destination.Address, destination.Port)
            ?? _before.Find(protocol, address: null, destination.Port);
        if (service is null || _before.Nodes.GetValueOrDefault(index) is not { } node || !_before.Serves(service, node))
            return null;
        return _later.All(Keeps) && !_newBlocks.Any(block => Contains(block, client)) ? null : (service.Name, node.Name);

        bool Keeps(Rows rows)
        {
            ServiceRow? next = rows.Find(protocol, destination.Address, destination.Port)
                ?? rows.Find(protocol, service.Address, destination.Port);
            if (next is not { Forwarding: ForwardingMode.L4 } || !rows.Serves(next, node))
                return false;
            if (idle > IdleTimeoutOf(next) && IdleTimeoutOf(next) < IdleTimeoutOf(service))
                return false;
            return next.Definition.Allow.IsEmpty || next.Definition.Allow.Any(allowed => Contains(allowed, client));
        }
    }

    /// <summary>Returns the services with L2 or L3 and their nodes between which all or some connections end.</summary>
    /// <param name="inUse">
    /// The nodes that are known to have such connections. Those of a service can last on a node that it no longer lists.
    /// </param>
    public IEnumerable<(string Service, string Node)> FindDirect(IReadOnlySet<string> inUse) =>
        _before.Services.Where(service => service.Forwarding != ForwardingMode.L4).SelectMany(row => FindDirect(row, inUse)).Distinct();

    /// <summary>Returns the services with L4, by their new names, that give open connections a shorter idle timeout.</summary>
    public IEnumerable<(string Service, TimeSpan From, TimeSpan To)> FindShorterTimeouts() => (
        from old in _before.Services
        from next in _later[0].At(old.Protocol, old.Address)
        where (old.Forwarding, next.Forwarding) is (ForwardingMode.L4, ForwardingMode.L4)
        where next.Ports.FindShared(old.Ports) is not null
        where IdleTimeoutOf(next) < IdleTimeoutOf(old)
        select (next.Name, IdleTimeoutOf(old), IdleTimeoutOf(next))).Distinct();

    private static bool Contains(ClientPrefix prefix, IPAddress address) =>
        new IPNetwork(prefix.Normalize().Address, prefix.Length).Contains(address);

    private static bool AdmitsAllOf(ServiceDefinition next, ServiceDefinition service)
    {
        if (next.Allow.IsEmpty || service.Allow.IsEmpty)
            return next.Allow.IsEmpty;
        return service.Allow.All(old => next.Allow.Any(allowed => allowed.Length <= old.Length && Contains(allowed, old.Address)));
    }

    /// <summary>Returns the rows that continue a service with L2 or L3; null if some of its ports or clients lose it.</summary>
    private static List<ServiceRow>? FindSuccessors(Rows rows, ServiceRow service)
    {
        List<ServiceRow> successors = [];
        foreach (int port in service.Ports.Spans.SelectMany(span => Enumerable.Range(span.First, span.Last - span.First + 1)))
        {
            if (successors is [.., var last] && last.Has(port))
                continue;
            if (rows.Find(service.Protocol, service.Address, port) is not { } next || !AdmitsAllOf(next.Definition, service.Definition))
                return null;
            // Replicas remember the node of a flow by its hash.
            if (next.Forwarding != service.Forwarding || next.Definition.Hash != service.Definition.Hash)
                return null;
            successors.Add(next);
        }
        return successors;
    }

    private TimeSpan IdleTimeoutOf(ServiceRow service)
    {
        if (service.Definition.IdleTimeoutMs > 0)
            return TimeSpan.FromMilliseconds(service.Definition.IdleTimeoutMs);
        return service.Protocol == Protocol.Tcp ? Timeouts.Established : Timeouts.Udp;
    }

    private List<(string Service, string Node)> FindDirect(ServiceRow row, IReadOnlySet<string> inUse)
    {
        ServiceDefinition service = before.Services[row.Name].Definition;
        bool concernsAll = before.HashSeed != after.HashSeed || _newBlocks.Length > 0;
        (Rows Rows, List<ServiceRow>? Next)[] later = [.. _later.Select(rows => (rows, concernsAll ? null : FindSuccessors(rows, row)))];
        NodePlace?[] places =
        [
            .. before.Nodes.Values.Where(node => service.Includes(node) || MayHaveServed(node)).Select(node => node.Place),
            .. before.Lingering.Where(HasServed).Select(left => left.Place),
        ];
        List<(string Service, string Node)> losing = [];
        foreach (NodePlace place in places.OfType<NodePlace>())
        {
            NodeRow node = _before.Nodes[place.Index];
            if (_before.Serves(row, node) && StopsServing(node))
                losing.Add((row.Name, node.Name));
        }

        return losing;

        bool StopsServing(NodeRow node) => later.Any(table => table.Next?.All(next => table.Rows.Serves(next, node)) != true);

        bool MayHaveServed(NodeRecord node) =>
            inUse.Contains(node.Name) && service.Scheduler != Scheduler.First && service.OwnersMatch(node.Group, node.Services);

        bool HasServed(LingeringPlace place) =>
            place.MayServe(service) && (place.DirectPorts.Contains(row.Port) || inUse.Contains(place.Name));
    }

    /// <summary>A forwarding table without its rings, which open connections do not need.</summary>
    private sealed class Rows
    {
        private readonly ILookup<(Protocol, IPAddress?), ServiceRow> _byAddress;

        public Rows(ClusterState state)
        {
            Services = ForwardingTableBuilder.ServiceRows(state);
            Nodes = new ForwardingTableBuilder().NodeRows(state, [.. state.Nodes.Values]).ToDictionary(node => node.Index);
            _byAddress = Services.ToLookup(service => (service.Protocol, service.Address));
        }

        public ImmutableArray<ServiceRow> Services { get; }

        public Dictionary<NodeIndex, NodeRow> Nodes { get; }

        public IEnumerable<ServiceRow> At(Protocol protocol, IPAddress? address) => _byAddress[(protocol, address)];

        public ServiceRow? Find(Protocol protocol, IPAddress? address, int port) =>
            At(protocol, address).FirstOrDefault(service => service.Has(port));

        /// <param name="node">A row of any table.</param>
        public bool Serves(ServiceRow service, NodeRow node)
        {
            if (Nodes.GetValueOrDefault(node.Index) is not { } own || own.Generation != node.Generation)
                return false;
            bool keepsFlows = own.Flows is NodeFlows.Keep or NodeFlows.RefuseSilent
                || (own.Flows, service.Protocol) is (NodeFlows.KeepConnections, Protocol.Tcp);
            return keepsFlows && !own.DepartedServices.Contains(service.Id);
        }
    }
}
