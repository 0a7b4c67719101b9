using System.Collections.Immutable;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// The last introduction of another replica, and the state of the connection to it. Immutable; <see cref="PeerDirectory"/>
/// replaces it.
/// </summary>
internal sealed record PeerRecord(string Address)
{
    public Introduction? Introduction { get; init; }

    /// <summary>When the introduction arrived, on the monotonic clock.</summary>
    public long IntroducedAt { get; init; }

    /// <summary>Whether the last introduction that this replica has sent has failed.</summary>
    public bool HasCallFailed { get; init; }

    /// <summary>When the peer's machine last refused a connection, on the monotonic clock; null if it never has.</summary>
    public long? PortClosedAt { get; init; }

    /// <summary>The peer's calls since this replica's have begun to fail; null if there are none.</summary>
    public OneWayCalls? OneWay { get; init; }

    /// <summary>Why one of the two replicas refuses the other; null if both accept each other.</summary>
    public string? Refusal { get; init; }

    /// <summary>Why the other replica refuses this one, as of its last answer. Its own calls do not say that.</summary>
    public string? TheirRefusal { get; init; }

    /// <summary>Why introductions fail although the replica's port accepts connections; null if they work, or the port does not.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Whether the obstacle, if there is one, is that this member does not know this replica.</summary>
    public bool DeniesMembership { get; init; }

    /// <summary>When the obstacle was first seen, on the monotonic clock; null once it is logged.</summary>
    public long? UnloggedSince { get; init; }

    public ImmutableArray<SettingDifference> Differences { get; init; } = [];

    /// <summary>Whether the differences are relative to the cluster's settings; otherwise to this replica's file.</summary>
    public bool FromTheCluster { get; init; }

    public MemberId Id => new(Introduction?.MemberId ?? 0);
}
