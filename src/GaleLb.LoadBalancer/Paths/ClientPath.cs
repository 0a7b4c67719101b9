using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>The path from an address of a service through this replica to a node.</summary>
/// <param name="Address">
/// Null for <em>self</em>. Probes of L4 have none either, because the node never sees it, except those of a second address.
/// </param>
internal readonly record struct ClientPath(string Service, IPAddress? Address, string Node)
{
    /// <summary>Stands for the paths to all nodes of the same address.</summary>
    public ClientPath ToAllNodes => this with { Node = "" };

    /// <summary>The paths to a node that need probes of their own; none unless the node looks healthy.</summary>
    public static IEnumerable<ClientPath> Probed(ServiceRecord service, NodeRecord node)
    {
        if (node.IsGuarded || !service.CanServe(node))
            return [];
        // A node that has asked for a drain may close its port.
        if (node.DrainRequests.Contains(service.Name) && !service.HasInRing(node))
            return [];
        if (service.Forwarded.Forwarding != ForwardingMode.L4)
            return service.Endpoints.Select(endpoint => new ClientPath(service.Name, endpoint.Address, node.Name));
        bool hasIpVersion = service.Endpoints.Any(e => e.Address is null || e.Address.AddressFamily == node.Place!.Address.AddressFamily);
        IEnumerable<ClientPath> paths = hasIpVersion ? [new ClientPath(service.Name, null, node.Name)] : [];
        IPAddress? ofSecond = service.UsesSecondOf(node)
            ? service.Definition.Addresses.FirstOrDefault(address => address.AddressFamily == node.SecondPlace!.Address.AddressFamily)
            : null;
        return ofSecond is null ? paths : paths.Append(new ClientPath(service.Name, ofSecond, node.Name));
    }

    public static IEnumerable<ClientPath> Probed(ClusterState state, string service, string node) =>
        state.FindService(service) is { } serviceRecord && state.FindNode(node) is { } nodeRecord ? Probed(serviceRecord, nodeRecord) : [];

    public bool AllowsProbes(ClusterState state) =>
        Probed(state, Service, Node).Contains(this) && state.Services[Service].Definition.Probes;

    /// <summary>The paths of the clients for which this probed path stands.</summary>
    public IEnumerable<ClientPath> OfClients(ClusterState state)
    {
        ClientPath probed = this;
        bool isToSecond = IsToSecond(state);
        if (Address is not null && !isToSecond)
            return [probed];
        return state.Services[Service].Endpoints.Select(e => probed with { Address = e.Address })
            .Where(path => path.IsToSecond(state) == isToSecond);
    }

    /// <summary>Whether the path leads to the second address of its node.</summary>
    public bool IsToSecond(ClusterState state) => state.FindService(Service)?.Forwarded.Forwarding == ForwardingMode.L4
        && Address is not null && Address.AddressFamily == state.FindNode(Node)?.SecondPlace?.Address.AddressFamily;

    /// <summary>Returns its node, with the place to which the path leads as the first one.</summary>
    public NodeRecord NodeIn(ClusterState state)
    {
        NodeRecord node = state.Nodes[Node];
        return IsToSecond(state) ? node with { Place = node.SecondPlace } : node;
    }

    public Finding Describe(string code, string message) =>
        new(code, message) { Service = Service, Node = Node, Subject = Address?.ToString() ?? "" };
}
