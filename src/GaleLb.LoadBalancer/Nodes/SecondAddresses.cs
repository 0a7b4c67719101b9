using System.Net;
using GaleLb.State;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Decides which address a node may have in the other IP version.</summary>
internal sealed class SecondAddresses(NodeAccess access, LocalNodes localNodes)
{
    /// <inheritdoc cref="NodeAccess.Allowed"/>
    public IReadOnlyCollection<IPNetwork>? Allowed => access.Allowed;

    /// <summary>Reads the fields of a heartbeat; null if they have no address. The log stores no IPv6 zone.</summary>
    public static SecondReport? Read(string address, IEnumerable<string> notServing) => IPAddress.TryParse(address, out IPAddress? read)
        ? new SecondReport(new IPAddress(read.GetAddressBytes()), NodeDescription.Canonical([.. notServing]))
        : null;

    /// <summary>Returns why a node cannot have its second address; null if it can, or has none.</summary>
    public string? FindObstacle(ClusterState state, NodeDefinition node)
    {
        if (node.SecondAddress is not { } second)
            return null;
        if (state.StateVersion < StateVersions.SecondAddresses)
            return $"a second address needs state version {StateVersions.SecondAddresses}: upgrade all replicas first";
        if (IPAddress.IsLoopback(second))
            return $"{second} is a loopback address; expected one at which the replicas reach the node";
        if (state.Services.Values.FirstOrDefault(service => service.Definition.Addresses.Contains(second)) is { } owner)
            return $"{second} is an address of service '{owner.Name}'; expected one of the node's own";
        return SecondReport.Check(node.Address, second)?.Message ?? access.FindObstacle(second)
            ?? localNodes.FindObstacleOfSecond(state, node, second);
    }
}
