using System.Net;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Decides which address a node may have in the other IP version.</summary>
internal sealed class SecondAddresses(NodeAccess access, LocalNodes localNodes)
{
    /// <inheritdoc cref="NodeAccess.Allowed"/>
    public IReadOnlyCollection<IPNetwork>? Allowed => access.Allowed;

    /// <summary>Returns why a node cannot have its second address; null if it can, or has none.</summary>
    public string? FindObstacle(ClusterState state, NodeDefinition node)
    {
        if (node.SecondAddress is not { } second)
            return null;
        if (IPAddress.IsLoopback(second))
            return $"{second} is a loopback address; expected one at which the replicas reach the node";
        if (state.Services.Values.FirstOrDefault(service => service.Definition.Addresses.Contains(second)) is { } owner)
            return $"{second} is an address of service '{owner.Name}'; expected one of the node's own";
        // Another replica has admitted the address. This one may be a witness without that IP version.
        bool isAdmitted = access.FollowsInterface && state.FindNode(node.Name)?.Yields(second) == true;
        return SecondReport.Check(node.Address, second)?.Message ?? (isAdmitted ? null : access.FindObstacle(second))
            ?? localNodes.FindObstacleOfSecond(state, node, second);
    }

    /// <summary>Returns why a gale-node cannot have its second address with the present services; null if it can, or has none.</summary>
    public string? FindObstacleOfClaim(ClusterState state, NodeDefinition node) =>
        FindObstacle(state, node) ?? localNodes.FindConflictsOfSecond(node, LocalNodes.ServicesIn(state)).FirstOrDefault();

    /// <summary>
    /// Returns why a gale-node does not get the address that it has found by itself; null if it does. A separate node of that IP version
    /// may be on the same machine, and its drain must keep those clients off.
    /// </summary>
    public static string? FindSeparateNode(ClusterState state, NodeDefinition node)
    {
        if (node.SecondAddress is not { } second || state.FindNode(node.Name)?.SecondPlace is not null)
            return null;
        ServiceRecord[] own = [.. state.Services.Values.Where(service => service.UsesSecond(second) && service.Definition.Includes(node))];
        foreach (NodeRecord other in state.Nodes.Values.Where(other => other.Place?.Address.AddressFamily == second.AddressFamily))
        {
            if (other.Name != node.Name && Array.Find(own, service => service.Includes(other)) is { } shared)
            {
                return $"service '{shared.Name}' has separate nodes of that IP version, such as '{other.Name}'; to use {second} anyway, "
                    + "name it in second_ip";
            }
        }

        return null;
    }
}
