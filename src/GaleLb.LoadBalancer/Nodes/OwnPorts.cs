using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>
/// The ports of gale-lb and protected_ports at the addresses of members, in one state. A group must not send there: its clients would
/// arrive from a replica's address, which these ports trust.
/// </summary>
/// <param name="isOfThisMachine">Whether an address is on any interface of this replica.</param>
internal sealed class OwnPorts(
    ClusterState state, MachineAddresses machines, DataPlaneOptions options, Func<IPAddress, bool> isOfThisMachine)
{
    /// <summary>Includes the addresses that move between the members.</summary>
    private readonly HashSet<IpKey> _addresses = [.. machines.OfReplicas(), .. machines.FurtherOfReplicas(), .. state.Addresses.Keys];

    private readonly ImmutableArray<int> _ports =
    [
        .. options.ControlPorts.Concat(options.ProtectedPorts).Select(port => (int)port).Union(machines.Listeners().Select(at => at.Port)),
    ];

    /// <summary>Names a service of a group that reaches such a port, if there is one. A member can come later than the node.</summary>
    public IEnumerable<string> Warnings => NodesOnReplicas.Select(node => FindObstacle(Describe(node))).OfType<string>().Take(1);

    private IEnumerable<NodeRecord> NodesOnReplicas => _addresses.Order().SelectMany(address => state.NodesAt(address.ToAddress()));

    /// <summary>Returns a node that has an address as a definition, also if it sends heartbeats.</summary>
    public static NodeDefinition Describe(NodeRecord node) => new(node.Name, node.Place!.Address, node.Port, node.Weight, node.Services)
    {
        Group = node.Group,
        // That of a gale-node is no obstacle to a change: the node loses it instead.
        SecondAddress = node.IsStatic ? node.SecondPlace?.Address : null,
    };

    public bool IsOfMember(IPAddress address)
    {
        IPAddress plain = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        bool isEveryMachines = IPAddress.IsLoopback(plain) || plain.Equals(IPAddress.Any);
        return isEveryMachines || _addresses.Contains(IpKey.Of(plain)) || isOfThisMachine(plain);
    }

    /// <summary>Returns why a group cannot use a name server; null if it can.</summary>
    public string? FindObstacle(IPEndPoint server) =>
        IsOfMember(server.Address) && _ports.Contains(server.Port) ? Explain(server) : null;

    /// <summary>Returns why a node cannot have the present services of groups; null if it can.</summary>
    public string? FindObstacle(NodeDefinition node) =>
        FindObstacle(state.Services.Values.Where(service => service.Definition.Group.Length > 0).SelectMany(InUse), node);

    /// <summary>Returns why one of the services cannot forward to a node, or check it; null if all can.</summary>
    public string? FindObstacle(IEnumerable<ServiceDefinition> services, NodeDefinition node)
    {
        foreach (ServiceDefinition service in IsOfMember(node.Address) ? services.Where(service => service.Includes(node)) : [])
        {
            ServicePorts targets = service.PortsOn(node.Port);
            int[] checkedPorts = service.HealthCheck is { } check ? [check.Port, check.FallbackPort] : [];
            int port = _ports.FirstOrDefault(port => checkedPorts.Contains(port) || targets.Has(port));
            if (port != 0)
            {
                return $"service '{service.Name}' of group '{service.Group}' sends to node '{node.Name}', and "
                    + Explain(new IPEndPoint(node.Address, port));
            }
        }

        return null;
    }

    /// <summary>A changed service keeps forwarding to its former port until its new check has results.</summary>
    public static IEnumerable<ServiceDefinition> InUse(ServiceRecord service) => [service.Definition, service.Forwarded];

    private string Explain(IPEndPoint target) => options.ProtectedPorts.Contains((ushort)target.Port)
        ? $"{target} is a protected port of a replica (data_plane.protected_ports); expected another port or address"
        : $"{target} is a port of gale-lb on a replica; expected another port or address";
}
