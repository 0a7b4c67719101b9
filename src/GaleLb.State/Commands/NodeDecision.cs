using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.State.Commands;

/// <summary>
/// A decision of the leader about a node, based on heartbeats. <paramref name="Seen"/> is the <see cref="NodeRecord.LastChange"/> on which
/// it was based; zero for an unknown node. If the node has changed since, the decision has no effect, so that one that is proposed twice
/// takes effect once.
/// </summary>
public abstract record NodeDecision(CommandKind Kind, string Node, LogIndex Seen) : Command(Kind);

/// <summary>
/// Registers a node or changes its description. If <paramref name="Serving"/> is false, the node's own check fails at the moment. The node
/// then starts in the phase Down, without a failure.
/// </summary>
public sealed record NodeRegister(string Node, LogIndex Seen, NodeDescription Description, bool Serving)
    : NodeDecision(CommandKind.NodeRegister, Node, Seen);

/// <summary>A node that was down sends heartbeats again, and its service works. Its checks start again.</summary>
public sealed record NodeReturned(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeReturned, Node, Seen);

/// <summary>A node has passed checks_before_routing checks in a row.</summary>
public sealed record NodeRoutable(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeRoutable, Node, Seen);

/// <summary>A suspect node sends heartbeats again, and its service works.</summary>
public sealed record NodeSuspectCleared(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeSuspectCleared, Node, Seen);

/// <summary>Removes a node from its rings. A guard can keep it in the rings as suspect.</summary>
public sealed record NodeDown(string Node, LogIndex Seen, DownReason Reason) : NodeDecision(CommandKind.NodeDown, Node, Seen);

/// <summary>
/// Like <see cref="NodeDown"/> with <see cref="DownReason.NotServing"/>, for a node that has answered: it reports the failure itself, or a
/// majority of the replicas got a wrong answer or a refusal. The guards do not keep it if another node can take over.
/// From state version 11 on, it also changes the reason of a node that is down.
/// </summary>
public sealed record NodeFailureConfirmed(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeFailureConfirmed, Node, Seen);

/// <summary>
/// Like <see cref="NodeDown"/>, for a silent suspect with <see cref="FailureEvidence.Unreachable"/>. max_eject_share does not keep it.
/// </summary>
public sealed record NodeUnreachable(string Node, LogIndex Seen, DownReason Reason) : NodeDecision(CommandKind.NodeUnreachable, Node, Seen);

/// <summary>
/// Like <see cref="NodeDown"/> with <see cref="DownReason.Unanswered"/>, for a node whose machine refuses connections. Its server may only
/// be restarting, so this counts as no failure.
/// </summary>
public sealed record NodeRefusing(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeRefusing, Node, Seen);

/// <summary>
/// Like <see cref="NodeDown"/> with <see cref="DownReason.Timeout"/>, for a node that some services need. If the guards let it go, it
/// leaves only its other services, and becomes <see cref="NodeRecord.IsSpared"/>.
/// </summary>
/// <param name="Services">The services that keep it, in ordinal order.</param>
public sealed record NodeSpared(string Node, LogIndex Seen, ImmutableArray<string> Services)
    : NodeDecision(CommandKind.NodeSpared, Node, Seen);

/// <summary>Sets the services whose check on the node fails, in ordinal order. The node continues to serve the others.</summary>
public sealed record NodeServiceHealth(string Node, LogIndex Seen, ImmutableArray<string> NotServing)
    : NodeDecision(CommandKind.NodeServiceHealth, Node, Seen);

/// <summary>
/// The same, for a node that asks to drain some of these services. It works, and is used while no other node can serve them.
/// </summary>
/// <param name="Draining">Those of <paramref name="NotServing"/> that the node asks to drain.</param>
public sealed record NodeDrainRequests(string Node, LogIndex Seen, ImmutableArray<string> NotServing, ImmutableArray<string> Draining)
    : NodeDecision(CommandKind.NodeDrainRequests, Node, Seen);

/// <summary>Sets <see cref="NodeRecord.Closed"/>.</summary>
public sealed record NodeClosedPorts(string Node, LogIndex Seen, ImmutableArray<string> Services)
    : NodeDecision(CommandKind.NodeClosedPorts, Node, Seen);

/// <summary>Sets the address of a node in the other IP version, and the services that fail there, in ordinal order.</summary>
/// <param name="Address">Null for none. For a defined node, it must be that of its definition.</param>
public sealed record NodeSecondAddress(string Node, LogIndex Seen, IPAddress? Address, ImmutableArray<string> NotServing)
    : NodeDecision(CommandKind.NodeSecondAddress, Node, Seen);

/// <summary>The connections of a node that is out are refused, because flow_grace has passed.</summary>
public sealed record NodeFlowsRefused(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeFlowsRefused, Node, Seen);

/// <summary>
/// Like <see cref="NodeFlowsRefused"/>, but with <see cref="FlowRefusal.Silent"/>. That command can still follow, and ends the rest.
/// </summary>
public sealed record NodeSilentFlowsRefused(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeSilentFlowsRefused, Node, Seen);

/// <summary>Resets the failures of a node, because it was routable for black_list_expiry.</summary>
public sealed record NodeFailsReset(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeFailsReset, Node, Seen);

/// <summary>Deletes a node, because it was silent for forget_after.</summary>
public sealed record NodeForget(string Node, LogIndex Seen) : NodeDecision(CommandKind.NodeForget, Node, Seen);

/// <summary>Ends an expired blacklisting. <paramref name="Seen"/> is the index of the blacklist entry's last change.</summary>
public sealed record BlacklistExpired(string Node, LogIndex Seen) : NodeDecision(CommandKind.BlacklistExpired, Node, Seen);
