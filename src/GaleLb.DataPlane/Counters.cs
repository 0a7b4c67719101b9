using System.Collections.Immutable;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>The counters of the packet programs since they were first attached.</summary>
public sealed record Counters(
    ImmutableArray<ReasonCounter> Reasons, ImmutableArray<NodeCounter> Nodes, ImmutableArray<ServiceCounter> Services,
    SweeperCounters Sweeper)
{
    /// <summary>
    /// Frames that XDP redirected but that were not transmitted, since this process started. They are also counted as forwarded.
    /// </summary>
    public ulong RedirectErrors { get; init; }
}

/// <param name="Reason">In snake case, as <c>forwarded_l4</c> or <c>drop_no_nodes</c>.</param>
public sealed record ReasonCounter(string Reason, ulong Packets, ulong Bytes);

public readonly record struct BlockCounter(ulong Packets, ulong Bytes);

public sealed record TrafficCounter(
    ulong Connections, ulong PacketsToNode, ulong BytesToNode, ulong PacketsFromNode, ulong BytesFromNode, ulong Refused)
{
    public TrafficCounter Plus(TrafficCounter other) => new(
        Connections + other.Connections, PacketsToNode + other.PacketsToNode, BytesToNode + other.BytesToNode,
        PacketsFromNode + other.PacketsFromNode, BytesFromNode + other.BytesFromNode, Refused + other.Refused);
}

/// <summary>The traffic of a node at its current map index.</summary>
public sealed record NodeCounter(NodeIndex Node, string Name, TrafficCounter Traffic)
{
    /// <summary>The open connections of a node with max_connections; null for others.</summary>
    public long? Open { get; init; }
}

public sealed record ServiceCounter(ServiceId Service, string Name, TrafficCounter Traffic)
{
    /// <summary>L4: SYNs that this replica has answered with a SYN cookie, because the service was flooded.</summary>
    public ulong CookiesSent { get; init; }

    /// <summary>L4: acknowledgements of such a cookie that had no flow yet. Each opens one, unless a limit refuses it.</summary>
    public ulong CookiesAccepted { get; init; }

    internal ServiceCounter Plus(ServiceCounter other) => this with
    {
        Traffic = Traffic.Plus(other.Traffic),
        CookiesSent = CookiesSent + other.CookiesSent,
        CookiesAccepted = CookiesAccepted + other.CookiesAccepted,
    };
}

/// <param name="Flows">Confirmed flows that had not ended at the last complete pass.</param>
/// <param name="Expired">Flows deleted because their timeout had passed.</param>
/// <param name="Orphans">Entries deleted because the entry of the other direction was gone.</param>
public readonly record struct SweeperCounters(long Flows, long HalfOpen, long Expired, long Orphans, long Sweeps);
