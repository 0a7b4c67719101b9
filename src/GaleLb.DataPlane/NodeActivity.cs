namespace GaleLb.DataPlane;

/// <summary>What this replica still forwards to a node.</summary>
/// <param name="HasConnections">A TCP connection with L4 is open, or the packets to the node cannot be counted.</param>
/// <param name="HasDatagramFlows">A UDP flow with L4 stays with the node, because it has had answers.</param>
/// <param name="Packets">All packets to the node so far, also with L2 and L3.</param>
public readonly record struct NodeActivity(bool HasConnections, bool HasDatagramFlows, ulong Packets);
