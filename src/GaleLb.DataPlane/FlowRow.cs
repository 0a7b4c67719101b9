using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>One flow through this replica.</summary>
/// <param name="State">In snake case, as <c>established</c>.</param>
/// <param name="Age">Null from 48 days on.</param>
/// <param name="Idle">The time since the last packet in either direction.</param>
public sealed record FlowRow(
    Protocol Protocol, System.Net.IPEndPoint Client, System.Net.IPEndPoint Service, System.Net.IPEndPoint Source,
    System.Net.IPEndPoint Node,
    NodeIndex NodeIndex, ServiceId ServiceId, string State, TimeSpan? Age, TimeSpan Idle)
{
    /// <summary>GaleLB has ended it: packets of both sides are answered as on_node_failure says.</summary>
    public bool WasEnded { get; init; }
}
