using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>A TCP segment without data, which this process sends in the name of one end of a flow.</summary>
internal sealed record EmptySegment(IPEndPoint Source, IPEndPoint Destination, byte TcpFlags)
{
    public uint Sequence { get; init; }

    public uint Acknowledged { get; init; }

    public ushort Window { get; init; } = ushort.MaxValue;

    public static EmptySegment ToClient(in GaleFlowKey key, byte tcpFlags) =>
        new(End(key.Destination, key.DestinationPort), End(key.Source, key.SourcePort), tcpFlags);

    public static EmptySegment ToNode(in GaleFlow flow, byte tcpFlags) =>
        new(End(flow.Source, flow.SourcePort), End(flow.Destination, flow.DestinationPort), tcpFlags);

    /// <summary>Returns it from its IP header on.</summary>
    public ReadOnlySpan<byte> ToPacket() =>
        ProbeFrame.Build(Protocol.Tcp, Source, Destination, TcpFlags, Sequence, mss: 0, Acknowledged, Window)
            .AsSpan(ProbeFrame.EthernetLength);

    private static IPEndPoint End(GaleAddress address, Be16 port) => new(address.ToIPAddress(), port.Host);
}
