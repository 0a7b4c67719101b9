using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Tracing;

/// <param name="Ago">The time from the packet's arrival to the reading of the trace.</param>
/// <param name="Side">"public" or "private".</param>
/// <param name="Protocol">The IP protocol number; 0 if the packet is not IP.</param>
/// <param name="Came">The addresses and ports on arrival. Ports are 0 if the packet has none.</param>
/// <param name="Left">The addresses and ports of the sent packet; for encapsulated packets, of the outer one. Null if nothing was
/// sent.</param>
/// <param name="Length">The length of the received IP packet in bytes.</param>
/// <param name="TcpFlags">The flags as in byte 13 of the TCP header.</param>
public sealed record TracedPacket(
    TimeSpan Ago, string Side, byte Protocol, PacketEnds Came, PacketEnds? Left, uint Length, byte TcpFlags, PacketDecision Decision)
{
    /// <summary>The name of the interface on which it arrived.</summary>
    public string? Interface { get; init; }
}

public readonly record struct PacketEnds(IPEndPoint Source, IPEndPoint Destination);

/// <summary>Selects the packets of a trace. A packet must match all conditions.</summary>
/// <param name="Range">Must contain one of the packet's addresses, before or after forwarding; null for any.</param>
/// <param name="Port">Must be one of the packet's ports, before or after forwarding; 0 for any.</param>
/// <param name="Protocol">The IP protocol number; 0 for any.</param>
/// <param name="Reasons">Must contain the packet's reason or answer, in snake case. If empty, all packets match except those that belong to
/// no service.</param>
/// <param name="OneIn">Reports about one of this many matching packets.</param>
public sealed record PacketFilter(
    IPNetwork? Range, ushort Port, byte Protocol, ServiceId? Service, NodeIndex? Node, ImmutableArray<string> Reasons, uint OneIn)
{
    public static PacketFilter Everything { get; } = new(Range: null, Port: 0, Protocol: 0, Service: null, Node: null, [], OneIn: 1);

    /// <summary>The index of the second address of <see cref="Node"/>, whose packets match too; 0 for none.</summary>
    public NodeIndex SecondNode { get; init; }

    /// <summary>All reasons that packets can be filtered by.</summary>
    public static ImmutableArray<string> AllReasons { get; } = [.. Enum.GetValues<Layout.GaleReason>().Select(SnakeCase.Of)];
}

/// <summary>A running trace. Disposing ends it.</summary>
public interface IPacketTrace : IDisposable
{
    /// <summary>Packets that are missing from the trace because the buffer was full.</summary>
    ulong Lost { get; }

    /// <summary>Returns the packets since the last call, in the order of each CPU.</summary>
    ImmutableArray<TracedPacket> Take();
}
