namespace GaleLb.State.Nodes;

/// <summary>The phase of a node's life cycle (docs/operations/node-lifecycle.md). The values are part of the snapshot format.</summary>
public enum NodePhase : byte
{
    /// <summary>The node sends heartbeats, but has not passed enough checks in a row yet.</summary>
    Probing = 0,

    /// <summary>The node is in the rings of its services, unless it is draining or has weight 0.</summary>
    Routable = 1,

    /// <summary>The node is known, but in no ring. <see cref="DownReason"/> contains the reason.</summary>
    Down = 2,

    /// <summary>The node is excluded until its blacklist entry expires or is removed.</summary>
    Blacklisted = 3,
}

/// <summary>Why a node is <see cref="NodePhase.Down"/>. The values are part of the log and snapshot formats.</summary>
public enum DownReason : byte
{
    None = 0,

    /// <summary>There was no heartbeat for checks_timeout. Counts as a failure.</summary>
    Timeout = 1,

    /// <summary>The node's own check of its service failed. Counts as a failure, except at registration.</summary>
    NotServing = 2,

    /// <summary>The node reported that it stops. Not a failure.</summary>
    Leaving = 3,

    /// <summary>Another node took over the address while this one was silent. Not a failure.</summary>
    AddressLost = 4,

    /// <summary>There was no heartbeat since its blacklisting ended. Not a failure, because the node was already gone.</summary>
    Silent = 5,

    /// <summary>
    /// No replica could connect to its services, although it was sending heartbeats. Counts as a failure. Requires state version
    /// <see cref="StateVersions.UnansweredNodes"/>.
    /// </summary>
    Unanswered = 6,

    /// <summary>The node was drained, and has closed its ports since. Not a failure. Requires state version 7.</summary>
    Drained = 7,
}

/// <summary>The state of a node as users and the node itself see it. It combines the phase with draining.</summary>
public enum NodeState : byte
{
    Probing = 1,
    Routable = 2,
    Draining = 3,
    Blacklisted = 4,
    Down = 5,
}
