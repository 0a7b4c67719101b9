using System.Net;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Access;

/// <summary>
/// The addresses and ports that the services of other owners have or send to, in one state. A node of the group must not be
/// there: its clients would pass the other service's <c>allow</c>. Not thread-safe.
/// </summary>
/// <remarks>
/// Owners can share a machine at different ports, as Kubernetes groups do with node ports. L2 and L3 keep the address of the group's own
/// service in each packet, so they reach only a server that has this address.
/// </remarks>
internal sealed class ForeignServers(ClusterState state, string groupName)
{
    private readonly Dictionary<IpKey, Server[]> _servers = [];

    /// <summary>Whether an address is one of a replica, where the services without addresses listen.</summary>
    public required Func<IPAddress, bool> IsOfMember { get; init; }

    private ILookup<IpKey, ServiceDefinition> ByAddress => field ??= Services.Where(service => service.Group != groupName)
        .SelectMany(service => service.Addresses, (service, address) => (service, address))
        .ToLookup(at => IpKey.Of(at.address), at => at.service);

    /// <summary>A changed service keeps forwarding to its former port until its new check has results.</summary>
    private ServiceDefinition[] Services =>
        field ??= [.. state.Services.Values.SelectMany(service => new[] { service.Definition, service.Forwarded }.Distinct())];

    private ServiceDefinition[] OwnServices => field ??= [.. Services.Where(service => service.Group == groupName)];

    /// <summary>The defined nodes of the group that have an address in common with another owner.</summary>
    public IEnumerable<NodeDefinition> Neighbours => state.Nodes.Values.Where(node => node.Group == groupName)
        .Select(node => node.Definition).OfType<NodeDefinition>().Where(node => node.Addresses.Any(address => At(address).Length > 0));

    /// <summary>Returns why a service cannot have a node of the group; null if all can. The group keeps what it already reaches.</summary>
    public string? FindObstacle(IEnumerable<ServiceDefinition> services, NodeDefinition node) =>
        state.StateVersion >= StateVersions.SafeDefaults && Find(services, node).FirstOrDefault(use => !IsPresent(use)) is { } added
            ? $"{added}; expected another address or port, or that the operator lends that node with other_services"
            : null;

    /// <inheritdoc cref="FindObstacle(IEnumerable{ServiceDefinition}, NodeDefinition)"/>
    public string? FindObstacle(NodeDefinition node) => FindObstacle(OwnServices, node);

    /// <summary>Describes a server of another owner that the group reaches; null if there is none.</summary>
    public string? FindInUse() => Neighbours.SelectMany(node => Find(OwnServices, node)).FirstOrDefault()?.ToString();

    /// <summary>The ports to which a service sends the data of clients, or those of its check.</summary>
    private static IEnumerable<Ports> TargetsOf(ServiceDefinition service, ushort nodePort)
    {
        foreach (Ports ports in service.Forwarding == ForwardingMode.L4 ? Ports.Of(service, service.PortsOn(nodePort)) : [])
            yield return ports;
        // A check that only connects learns nothing about a server.
        if (service.HealthCheck is { } check && check is not { Type: CheckType.Tcp, Send: "", Expect: "", Steps.IsEmpty: true })
        {
            int port = check.Port == 0 ? service.PortOn(nodePort) : check.Port;
            yield return new(check.SpeaksUdp ? Protocol.Udp : Protocol.Tcp, port, port);
        }
    }

    private IEnumerable<Use> Find(IEnumerable<ServiceDefinition> services, NodeDefinition node) =>
        from address in node.Addresses
        let servers = At(address)
        where servers.Length > 0
        from service in services
        where service.Includes(node)
        from target in TargetsOf(service, node.Port)
        from server in servers
        where target.Overlaps(server.Ports)
        select new Use(service, node, address, target.Within(server.Ports), server.Owner);

    private bool IsPresent(Use use) => state.NodesAt(use.Address).Where(node => node.Group == groupName).Any(
        node => OwnServices.Where(service => service.Includes(node))
            .SelectMany(service => TargetsOf(service, node.Port)).Any(target => target.Within(use.Ports) == use.Ports));

    private Server[] At(IPAddress address)
    {
        IpKey key = IpKey.Of(address);
        if (_servers.TryGetValue(key, out Server[]? known))
            return known;
        IEnumerable<Server> ofNodes =
            from node in state.NodesAt(address)
            where node.Group != groupName
            from service in Services
            where service.Group != groupName && service.Includes(node)
            from ports in Ports.Of(service, service.PortsOn(node.Port))
            select new Server(ports, service);
        IEnumerable<ServiceDefinition> listening =
            ByAddress[key].Concat(IsOfMember(address) ? Services.Where(s => s.Group != groupName && s.Addresses.IsEmpty) : []);
        return _servers[key] =
            [.. ofNodes, .. listening.SelectMany(owner => Ports.Of(owner, owner.Ports), (owner, ports) => new Server(ports, owner))];
    }

    private readonly record struct Ports(Protocol Protocol, int First, int Last)
    {
        public static IEnumerable<Ports> Of(ServiceDefinition service, ServicePorts ports) =>
            ports.Spans.Select(span => new Ports(service.Protocol, span.First, span.Last));

        public bool Overlaps(Ports other) => Protocol == other.Protocol && First <= other.Last && other.First <= Last;

        public Ports Within(Ports other) => new(Protocol, Math.Max(First, other.First), Math.Min(Last, other.Last));
    }

    private readonly record struct Server(Ports Ports, ServiceDefinition Owner);

    private sealed record Use(ServiceDefinition Service, NodeDefinition Node, IPAddress Address, Ports Ports, ServiceDefinition Owner)
    {
        public override string ToString() =>
            $"service '{Service.Name}' of group '{Service.Group}' sends to node '{Node.Name}' at {new IPEndPoint(Address, Ports.First)}, "
            + $"which belongs to service '{Owner.Name}' of another owner";
    }
}
