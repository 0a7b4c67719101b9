using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Selects flows that match all given conditions. Compares the kernel's own values, so that a million flows are read quickly.
/// </summary>
/// <param name="Client">The range that the client is in; null for any.</param>
/// <param name="Services">Empty for any.</param>
/// <param name="State">In snake case, as <c>established</c>; null for any.</param>
public sealed record FlowFilter(IPNetwork? Client, ImmutableArray<ServiceId> Services, NodeIndex? Node, Protocol? Protocol, string? State)
{
    /// <summary>Stands for all states of open connections.</summary>
    public const string Open = "open";

    public static FlowFilter Everything { get; } = new(Client: null, [], Node: null, Protocol: null, State: null);

    /// <summary>The states that flows can be filtered by.</summary>
    public static ImmutableArray<string> AllStates { get; } =
        [.. Enum.GetValues<GaleFlowState>().Where(s => s != GaleFlowState.None).Select(SnakeCase.Of)];

    /// <summary>The index of the second address of <see cref="Node"/>, whose flows match too.</summary>
    public NodeIndex? SecondNode { get; init; }

    /// <summary>The source port that the node sees; 0 for any.</summary>
    public ushort SourcePort { get; init; }

    internal bool Matches(in GaleFlowKey key, in GaleFlow flow)
    {
        if (Protocol is { } protocol && key.Protocol != (byte)protocol)
            return false;
        if (Node is { } node && flow.NodeIndex != node.Value && flow.NodeIndex != SecondNode?.Value)
            return false;
        if (SourcePort != 0 && flow.SourcePort.Host != SourcePort)
            return false;
        if (!Services.IsEmpty && !Services.Contains(new ServiceId(flow.ServiceId)))
            return false;
        if (State == Open ? !flow.StaysWithNode(key) : State is not null && SnakeCase.Of(flow.ShownState) != State)
            return false;
        return Client is not { } range || range.Contains(key.Source.ToIPAddress());
    }
}
