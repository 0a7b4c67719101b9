using System.Collections.Immutable;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>Releases a node index, flow_grace after its node stopped using it.</summary>
public sealed record PlaceReleased(NodeIndex Index, Generation Generation) : Command(CommandKind.PlaceReleased);

/// <summary>
/// Sets the share of its weight that a node gets in services with the scheduler least_load: 1 to 100 percent. Proposed when the node's load
/// changes.
/// </summary>
public sealed record SetLoadShare(string Node, byte Percent) : Command(CommandKind.SetLoadShare);

/// <summary>
/// Raises the weights of the nodes that have begun to get connections of a service lately. Its slow_start decides by how much.
/// </summary>
public sealed record AdvanceSlowStart(string Service) : Command(CommandKind.AdvanceSlowStart);

/// <summary>Moves the flows of the UDP services that a node has left for flow_grace.</summary>
public sealed record DeparturesExpired(string Node) : Command(CommandKind.DeparturesExpired);

/// <summary>
/// Ends the wait of a new or changed service for its checks. Only the nodes with the indexes in <paramref name="Passed"/> serve it then.
/// </summary>
/// <param name="Seen">The <see cref="Services.ServiceRecord.CheckChange"/> that the results are for.</param>
public sealed record ServiceChecked(string Service, LogIndex Seen, ImmutableArray<NodeIndex> Passed) : Command(CommandKind.ServiceChecked);

/// <summary>Removes an expired client block. <paramref name="Seen"/> is the index of its last change.</summary>
public sealed record BlockExpired(ClientPrefix Prefix, LogIndex Seen) : Command(CommandKind.BlockExpired);
