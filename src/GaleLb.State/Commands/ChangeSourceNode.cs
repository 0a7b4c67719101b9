using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>
/// Defines, drains or removes a node for a source. It is refused if the source's owner has changed its definitions since the leader has
/// decided, or if the node belongs to another owner. Requires state version <see cref="StateVersions.SourceOwners"/>.
/// </summary>
/// <param name="Group">The owner of the source; empty for the configuration files.</param>
/// <param name="Seen">The owner's <see cref="ClusterState.LastChangeOfOwner"/> on which the decision is based.</param>
/// <param name="IsAtMember">
/// The node is at an address of a member, where a group may not use every port. The group then gets a new ETag, so that a request which was
/// checked without this node is checked again.
/// </param>
/// <param name="Change">A <see cref="DefineNode"/>, <see cref="SetNodeWeight"/> or <see cref="RemoveNode"/>.</param>
public sealed record ChangeSourceNode(string Group, string Source, LogIndex Seen, bool IsAtMember, NodeCommand Change)
    : Command(CommandKind.ChangeSourceNode);
