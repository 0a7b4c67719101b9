using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.State.Services;

/// <summary>Two nodes that would get the packets of a service at the same address and port.</summary>
public sealed record NodeCollision(ServiceDefinition Service, NodeDefinition Node, NodeDefinition Other, IPAddress Address)
{
    /// <summary>The field of the service that has to change, if the nodes do not.</summary>
    public string Field => Service switch
    {
        { Forwarding: not ForwardingMode.L4 } => "forwarding",
        { TargetPortSet: true, IsRange: false } => "target_port",
        _ => "port",
    };

    public string Message =>
        $"nodes '{Other.Name}' and '{Node.Name}' would both serve '{Service.Name}' at "
        + $"{new IPEndPoint(Address, Service.PortOn(Node.Port))}; {Remedy}";

    private string Remedy => Service switch
    {
        { Forwarding: not ForwardingMode.L4 } => $"with forwarding {Service.Forwarding}, every node needs an address of its own",
        { IsRange: true } => "with a range of ports, every node needs an address of its own",
        { IsList: true } => "with a list of ports, every node needs an address of its own",
        { TargetPortSet: true } => "without target_port, each of them can have its own port",
        _ => "expected another port or address",
    };

    /// <summary>Returns the first collision; null if there is none.</summary>
    public static NodeCollision? Find(IEnumerable<ServiceDefinition> services, IEnumerable<NodeDefinition> nodes)
    {
        var byAddress = nodes.SelectMany(node => node.Addresses, (node, address) => (node, address)).GroupBy(at => IpKey.Of(at.address));
        var shared = byAddress.Where(at => at.Skip(1).Any());
        (NodeDefinition Node, IPAddress Address)[] neighbours = [.. shared.SelectMany(at => at)];
        if (neighbours.Length == 0)
            return null;
        foreach (ServiceDefinition service in services)
        {
            Dictionary<(IpKey, ushort), NodeDefinition> taken = [];
            foreach ((NodeDefinition node, IPAddress address) in neighbours)
            {
                if (service.Includes(node) && !taken.TryAdd((IpKey.Of(address), service.PortOn(node.Port)), node))
                    return new NodeCollision(service, node, taken[(IpKey.Of(address), service.PortOn(node.Port))], address);
            }
        }
        return null;
    }
}
