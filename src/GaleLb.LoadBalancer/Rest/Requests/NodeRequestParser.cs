using System.Net;
using GaleLb.Api;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Converts requests to definitions of nodes. The replicas connect only to addresses that may be a node's.</summary>
internal sealed class NodeRequestParser(NodeAccess access, LocalNodes localNodes, IStateSource store)
{
    /// <summary>Returns why no node can be at an address; null if one can.</summary>
    /// <param name="isOfOperator">Whether the node belongs to no group.</param>
    public string? FindObstacle(IPAddress address, bool isOfOperator) =>
        localNodes.FindObstacle(store.State, address, isOfOperator) ?? access.FindObstacle(address);

    /// <summary>Returns why a node cannot have its second address; null if it can, or has none.</summary>
    public string? FindObstacleOfSecond(NodeDefinition node, bool isOfOperator) => isOfOperator || node.SecondAddress is null
        ? new SecondAddresses(access, localNodes).FindObstacle(store.State, node)
        : "a node of a group has one address; expected a node for each";

    /// <summary>Reads the request for a single node. A changed node keeps its owner.</summary>
    public NodeDefinition Read(string id, NodeRequest body)
    {
        string group = store.State.FindNode(id)?.Group ?? "";
        NodeDefinition node = Read(id, body, isOfOperator: group.Length == 0);
        return localNodes.FindConflict(store.State, node with { Group = group }) is { } conflict
            ? throw Problem.Invalid("address", conflict)
            : node;
    }

    /// <summary>Reads a node without comparing it with services.</summary>
    public NodeDefinition Read(string id, NodeRequest body, bool isOfOperator)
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
            SecondAddress = ReadSecond(body.SecondAddress),
            Services = NodeDescription.Canonical(parameters.Services),
        };
        if (node.Check() is { } wrong)
            throw Problem.Invalid(wrong.Field, wrong.Message);
        if (FindObstacle(address, isOfOperator) is { } obstacle)
            throw Problem.Invalid("address", obstacle);
        if (FindObstacleOfSecond(node, isOfOperator) is { } ofSecond)
            throw Problem.Invalid(SecondReport.Field, ofSecond);
        return node;
    }

    private static IPAddress? ReadSecond(string? text) => text is null ? null : RequestValues.ReadAddress(text)
        ?? throw Problem.Invalid(SecondReport.Field, $"an IP address such as \"fd00::21\" expected, not \"{text}\"");
}
