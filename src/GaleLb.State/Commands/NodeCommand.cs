using GaleLb.State.Nodes;

namespace GaleLb.State.Commands;

/// <summary>
/// A request of an operator or a program about a node. A request that removes a node from a ring is refused if it would violate
/// min_routable or remove the last node of a service, unless it is forced.
/// </summary>
public abstract record NodeCommand(CommandKind Kind, string Node) : Command(Kind);

/// <summary>Sends no new connections to the node. Existing ones continue.</summary>
public sealed record DrainNode(string Node, bool Force) : NodeCommand(CommandKind.DrainNode, Node);

/// <summary>Ends a drain and resets the node's failures.</summary>
public sealed record UndrainNode(string Node) : NodeCommand(CommandKind.UndrainNode, Node);

/// <summary>Overrides the weight that the node reports, 0 to 1000. Null removes the override.</summary>
public sealed record SetNodeWeight(string Node, ushort? Weight, bool Force) : NodeCommand(CommandKind.SetNodeWeight, Node);

/// <summary>
/// Deletes the node's record and refuses its connections. A node that still sends heartbeats registers again; ban or drain it instead.
/// </summary>
public sealed record RemoveNode(string Node, bool Force) : NodeCommand(CommandKind.RemoveNode, Node);

/// <summary>
/// Blacklists the node for <paramref name="DurationMs"/> of replicated time; null for black_list_expiry. Its connections are refused at
/// once.
/// </summary>
public sealed record BanNode(string Node, long? DurationMs, string Reason, bool Force) : NodeCommand(CommandKind.BanNode, Node);

/// <summary>Ends a ban or an automatic blacklisting, and resets the node's failures.</summary>
public sealed record UnbanNode(string Node) : NodeCommand(CommandKind.UnbanNode, Node);

/// <summary>
/// Adds a node that sends no heartbeats, or changes its definition. The replicas check its services. Requires state version
/// <see cref="StateVersions.DefinedNodes"/>.
/// </summary>
public sealed record DefineNode(NodeDefinition Definition) : NodeCommand(CommandKind.DefineNode, Definition.Name)
{
    /// <summary>
    /// Whether the change is refused if too few nodes would remain. Forced requests and sources of nodes do not set it. Requires state
    /// version <see cref="StateVersions.StricterCommandGuards"/>.
    /// </summary>
    public bool IsGuarded { get; init; }

    public override CommandKind Kind => IsGuarded ? CommandKind.DefineNodeGuarded : CommandKind.DefineNode;

    internal override Command WithoutCircumstances() => this with { IsGuarded = false };
}
