using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Connections;

/// <summary>A TCP connection or UDP flow that is over, or an attempt that GaleLB has refused.</summary>
public readonly record struct ConnectionRecord
{
    public DateTimeOffset Start { get; init; }

    /// <summary>Until its end; for UDP, until its last datagram. Zero for a refusal.</summary>
    public TimeSpan Duration { get; init; }

    public Protocol Protocol { get; init; }

    public GaleAddress ClientAddress { get; init; }

    public ushort ClientPort { get; init; }

    /// <summary>The name, also of a service that was just removed. Null if this process has never known it.</summary>
    public string? Service { get; init; }

    /// <summary>The group that owned the service; null for none.</summary>
    public string? Group { get; init; }

    public GaleAddress ServiceAddress { get; init; }

    public ushort ServicePort { get; init; }

    /// <summary>The name, also of a node that was just removed. Null without a node, or if it was removed earlier.</summary>
    public string? Node { get; init; }

    /// <summary>Zero if no node was chosen.</summary>
    public GaleAddress NodeAddress { get; init; }

    public ushort NodePort { get; init; }

    /// <summary>What the node saw: the client's own address with L2, L3 and without source NAT. Zero if no node was chosen.</summary>
    public GaleAddress SourceAddress { get; init; }

    public ushort SourcePort { get; init; }

    public ConnectionEnd End { get; init; }

    /// <summary>Set for <see cref="ConnectionEnd.Ended"/> and <see cref="ConnectionEnd.Refused"/>.</summary>
    public ConnectionReason Reason { get; init; }
}
