using System.Collections.Immutable;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>The result of a node's own health check. The values are part of the protocol.</summary>
public enum ServingStatus : byte
{
    Serving = 1,
    NotServing = 2,
    Leaving = 3,
}

/// <summary>The content of one heartbeat.</summary>
/// <param name="NotServing">The services whose check fails, as <see cref="NodeDescription.Canonical"/> lists them.</param>
/// <param name="Detail">Why the check fails, for display.</param>
public sealed record Heartbeat(
    string Node, NodeDescription Description, ServingStatus Status, ImmutableArray<string> NotServing, string Detail)
{
    /// <summary>How busy the node is, relative to other nodes; null if it does not report a load.</summary>
    public uint? Load { get; init; }

    /// <summary>Those of <see cref="NotServing"/> that work, and only ask for a drain.</summary>
    public ImmutableArray<string> Draining { get; init; } = [];

    /// <summary>Whether it is the result of a replica's own checks of a static node. It registers no node.</summary>
    public bool IsCheck { get; init; }

    /// <summary>
    /// Of a static node: services whose result may be the replica's own fault. It reaches none of their nodes, or it has not reached this
    /// one since it was cut off from the cluster.
    /// </summary>
    public ImmutableArray<string> Unreached { get; init; } = [];

    /// <summary>
    /// Of a static node: services whose last check got no answer from it, not even a refusal, and those that still fail for that reason.
    /// A combined result has them only if the node has answered none.
    /// </summary>
    public ImmutableArray<string> Silent { get; init; } = [];

    /// <summary>The same as <see cref="Silent"/>, at the second address.</summary>
    public ImmutableArray<string> SecondSilent { get; init; } = [];

    /// <summary>Of a static node: whether the replica forwards no packets, as a witness.</summary>
    public bool ForwardsNothing { get; init; }

    /// <summary>
    /// The results are for the services whose <c>Services.ServiceRecord.CheckChange</c> is at most this. Null if the sender does not
    /// say, as nodes of earlier releases.
    /// </summary>
    public ulong? ChecksIndex { get; init; }

    /// <summary>The services with a held change whose new check passes; null if the sender runs no such trials.</summary>
    public ImmutableArray<string>? PassedTrials { get; init; }

    /// <summary>One item for each service whose check asks a database. Nodes of earlier releases send none.</summary>
    public ImmutableArray<LoginResult> Logins { get; init; } = [];

    /// <summary>Whether a failing check got an answer that a healthy standby may give; null if the sender does not say.</summary>
    public bool? MayBeOtherRole { get; init; }

    /// <summary>
    /// Whether a failing check got an answer at all. False if each one could not connect or has timed out; null if the sender does not say.
    /// </summary>
    public bool? HasWrongAnswer { get; init; }

    /// <summary>Null if the node has no second address.</summary>
    public SecondReport? Second { get; init; }

    /// <summary>A random number for a result of checks that its replica sends only when it changes; otherwise 0.</summary>
    public ulong Serial { get; init; }

    /// <summary>Whether it is the combined result of all replicas. They have counted passed checks in a row already.</summary>
    internal bool IsCombined { get; init; }
}

/// <summary>The time since a replica received a node's last heartbeat. A new leader asks all replicas for it.</summary>
public readonly record struct HeardAge(string Node, ulong Instance, TimeSpan Age);
