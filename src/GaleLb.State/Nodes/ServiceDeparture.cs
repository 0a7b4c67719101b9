namespace GaleLb.State.Nodes;

/// <summary>
/// A service that a node has left, and whose flows to it end. Without this, they would stay with the node for as long as it serves any
/// other service.
/// </summary>
/// <param name="Since">When the node left; null once flow_grace has passed and the flows have to end.</param>
public sealed record ServiceDeparture(string Service, LogTime? Since)
{
    /// <summary>Whether the node had asked for a drain before its check failed, or has just joined. Its connections then last.</summary>
    public bool IsDrained { get; init; }
}
