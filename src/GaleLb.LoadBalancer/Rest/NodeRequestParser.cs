using System.Net;
using GaleLb.Api;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.State;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Converts requests to definitions of nodes. The replicas connect only to addresses that may be a node's.</summary>
internal sealed class NodeRequestParser(NodeAccess access, HeartbeatRegistry heartbeats, Func<ClusterState> state)
{
    /// <summary>Returns why no node can be at an address; null if one can.</summary>
    public string? FindObstacle(IPAddress address) => access.FindObstacle(address, heartbeats.IsBalancerAddress);

    public NodeDefinition Read(string id, NodeRequest body)
    {
        if (body.Name is { } given && given != id)
            throw Problem.Invalid("name", $"\"{id}\" or nothing expected, as in the path; not \"{given}\"");
        if (body.Address is null || RequestValues.ReadAddress(body.Address) is not { } address)
            throw Problem.Invalid("address", $"an IP address such as \"10.0.0.21\" expected, not \"{body.Address}\"");
        NodeParameters parameters = KeyRequests.Read(body, NodeKeys.Parameters, NodeKeys.Parameters.Blank);
        NodeDefinition node = parameters.CopyTo(NodeKeys.Defined.Blank) with
        {
            Name = id,
            Address = address,
            Services = NodeDescription.Canonical(parameters.Services),
        };
        if (node.Check() is { } wrong)
            throw Problem.Invalid(wrong.Field, wrong.Message);
        if (FindObstacle(address) is { } obstacle)
            throw Problem.Invalid("address", obstacle);
        return state().StateVersion >= StateVersions.DefinedNodes ? node : throw Problem.TooNew("address");
    }
}
