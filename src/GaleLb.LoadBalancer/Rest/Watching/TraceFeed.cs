using System.Globalization;
using System.Text;
using GaleLb.Api;
using GaleLb.DataPlane.Tracing;
using GaleLb.LoadBalancer.Forwarding;

namespace GaleLb.LoadBalancer.Rest.Watching;

/// <summary>Streams the packets of a trace until its limit of time or number, then a summary.</summary>
/// <param name="service">Reports only packets of this service; null for all.</param>
internal sealed class TraceFeed(
    IPacketTrace trace, ITableSource tables, string? service, int limit, TimeSpan length, TimeProvider time) : IWatchFeed
{
    /// <summary>The time between two reads of the traced packets.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    private readonly long _started = time.GetTimestamp();
    private int _sent;

    public TimeSpan? Pace => Interval;

    public IEnumerable<WatchMessage> Next()
    {
        bool isOver = time.GetElapsedTime(_started) >= length;
        TableNames names = new(tables.View.Table);
        foreach (PacketDocument packet in trace.Take().Select(p => Describe(p, names)).Where(p => service is null || p.Service == service))
        {
            yield return WatchMessage.Of("packet", id: null, packet, RestJson.Answers.PacketDocument);
            if (++_sent == limit)
                break;
        }

        if (!isOver && _sent < limit)
            yield break;
        trace.Dispose();
        yield return WatchMessage.Of("end", id: null, new TraceEndDocument
        {
            Packets = _sent,
            Lost = trace.Lost,
        }, RestJson.Answers.TraceEndDocument, endsStream: true);
    }

    public void Dispose() => trace.Dispose();

    private PacketDocument Describe(TracedPacket packet, TableNames names) => new()
    {
        Time = time.GetUtcNow() - packet.Ago,
        Side = packet.Side,
        Interface = packet.Interface,
        Protocol = ProtocolName(packet.Protocol),
        Source = packet.Came.Source.ToString(),
        Destination = packet.Came.Destination.ToString(),
        SentSource = packet.Left?.Source.ToString(),
        SentDestination = packet.Left?.Destination.ToString(),
        Length = packet.Length,
        TcpFlags = FlagNames(packet.TcpFlags),
        Verdict = packet.Decision.Verdict,
        Reason = packet.Decision.Reason,
        Answer = packet.Decision.Answer,
        Service = packet.Decision.Service is { } id ? names.Of(id) : null,
        Node = packet.Decision.Node is { } index ? names.Of(index) : null,
    };

    private static string ProtocolName(byte protocol) => protocol switch
    {
        1 => "icmp",
        6 => "tcp",
        17 => "udp",
        58 => "icmpv6",
        _ => protocol.ToString(CultureInfo.InvariantCulture),
    };

    private static string? FlagNames(byte flags)
    {
        StringBuilder names = new();
        for (int bit = 0; bit < 8; bit++)
        {
            if ((flags >> bit & 1) != 0)
                names.Append("FSRPAUEC"[bit]);
        }

        return names.Length == 0 ? null : names.ToString();
    }
}
