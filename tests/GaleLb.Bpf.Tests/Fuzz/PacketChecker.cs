using GaleLb.Bpf.Tests.Support;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>The translation of a flow towards its node: the new source, and the address and port of the node.</summary>
internal readonly record struct Translation(UInt128 Source, ushort SourcePort, UInt128 Node, ushort NodePort);

/// <summary>
/// Checks the results of one session against docs/internals/packet-walk.md. It uses only the content of the maps and the
/// earlier results, and shares no code with the programs.
/// </summary>
internal sealed partial class PacketChecker(FuzzWorld world)
{
    /// <summary>
    /// The rule that a well-formed packet must arrive. A violation depends on earlier packets, not on a part of this packet.
    /// </summary>
    public const string Arrives = "a plain packet arrives";

    private const byte SynFlag = PacketBuilder.Syn;
    private const byte FinFlag = 0x01;
    private const byte RstFlag = 0x04;

    private readonly Dictionary<FiveTuple, Translation> _forward = [];
    private readonly Dictionary<FiveTuple, FiveTuple> _clientOf = [];
    private readonly HashSet<FiveTuple> _ended = [];
    private readonly HashSet<FiveTuple> _unseen = [];
    private readonly HashSet<FiveTuple> _openedUnseen = [];
    private readonly Dictionary<(UInt128 Source, UInt128 Destination, uint Id, byte Protocol),
        (ushort Source, ushort Destination, uint? NewId)> _fragments = [];

    // TCP connections by client: those whose node has answered the SYN, and those that are established and that no packet may have ended.
    private readonly HashSet<FiveTuple> _answered = [];
    private readonly HashSet<FiveTuple> _established = [];

    private int _segmentSize;

    /// <summary>Returns the translation of the flow if it is known.</summary>
    public Translation? Find(in FiveTuple client) => _forward.TryGetValue(client, out Translation found) ? found : null;

    /// <summary>Checks the result of one packet.</summary>
    /// <param name="must">Whether the packet must arrive because it is well-formed and belongs to an active or new flow.</param>
    /// <param name="segmentSize">The payload size of each segment if the packet consists of several merged segments, or 0.</param>
    /// <param name="sentMs">
    /// <see cref="NowMs"/> before the program ran. On a busy machine, the program may have waited for a processor since, and this call too.
    /// </param>
    /// <exception cref="InvariantException">A rule is violated.</exception>
    public FuzzOutcome CheckFrame(
        string program, uint verdict, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, bool must, int segmentSize = 0,
        long? sentMs = null)
    {
        _ranMs = sentMs ?? NowMs;
        string name = Verdict.Name(program, verdict);
        FuzzOutcome outcome = name switch
        {
            Verdict.Pass when IsLeftToTc(before, after) => FuzzOutcome.LeftToTc,
            Verdict.Pass or "ok" => FuzzOutcome.Passed,
            "drop" or "shot" => FuzzOutcome.Dropped,
            Verdict.Redirect => FuzzOutcome.ForwardedL4,
            _ => throw new InvariantException("verdict", name),
        };
        if (outcome == FuzzOutcome.Passed)
            CheckSame(after, before, "passed means untouched");
        _segmentSize = segmentSize;
        _mayBeAtLimit = false;
        bool isPublic = program.Contains("_xdp_", StringComparison.Ordinal);
        FuzzOutcome result = isPublic ? CheckPublic(outcome, before, after) : CheckPrivate(outcome, before, after);
        WasOverLimit = _mayBeAtLimit && result == FuzzOutcome.ResetSent;
        Check(
            !must || WasOverLimit
            || result is FuzzOutcome.ForwardedL4 or FuzzOutcome.ForwardedL3 or FuzzOutcome.ForwardedL2 or FuzzOutcome.ReturnedL4,
            Arrives, $"{result}");
        return result;
    }

    /// <summary>
    /// Finds the flow to which a packet from a node belongs. Without source NAT, the packet contains the client's address, even if the load
    /// balancer itself answered all earlier packets of that client.
    /// </summary>
    private bool TryFindClient(FiveTuple answer, out FiveTuple client)
    {
        if (_clientOf.TryGetValue(answer, out client))
            return true;
        if (world.SourceNat)
            return false;
        client = _unseen.FirstOrDefault(
            t => (t.Source, t.SourcePort, t.Protocol) == (answer.Destination, answer.DestinationPort, answer.Protocol));
        return client != default;
    }

    /// <summary>
    /// Follows the state of a TCP connection. FIN, RST and a SYN from the client may end it even if the packet is dropped.
    /// </summary>
    private void FollowConnection(in FiveTuple client, byte flags, bool isAnswer, bool arrives)
    {
        bool synchronizes = (flags & SynFlag) != 0, acknowledges = (flags & PacketBuilder.Ack) != 0;
        if ((flags & FinFlag) != 0)
            _finished.Add((client, isAnswer));
        if ((flags & (FinFlag | RstFlag)) != 0 || (synchronizes && !isAnswer))
        {
            _answered.Remove(client);
            _established.Remove(client);
        }
        else if (arrives && isAnswer && synchronizes && acknowledges)
        {
            _answered.Add(client);
        }
        else if (arrives && !isAnswer && acknowledges && _answered.Contains(client))
        {
            _established.Add(client);
        }
    }

    /// <summary>Returns the size that must fit the MTU: that of one segment if several were merged.</summary>
    private int Leaving(in FrameView view) =>
        _segmentSize == 0 ? view.IpLength : view.L4 - view.L3 + (view.Protocol == PacketBuilder.Tcp ? view.TcpHeader : 8) + _segmentSize;

    private static void CheckNotOurs(FuzzOutcome outcome, string why) =>
        Check(outcome == FuzzOutcome.Passed, "not ours means passed", $"{outcome}, but {why}");

    /// <summary>Whether the lengths in the headers contradict each other or the length of the frame.</summary>
    private static bool IsMalformed(in FrameView view, int frameLength) =>
        view.IpLength > frameLength - view.L3 || view.TcpHeader < 20
        || view.IpLength < view.L4 - view.L3
            + (view.Fragment == FragmentKind.Later ? 0 : view.Protocol == PacketBuilder.Tcp ? view.TcpHeader : 8);

    /// <summary>
    /// Compares a translated packet with the original. Only addresses, ports, TTL, the ID of a fragment and a clamped MSS may differ. A
    /// checksum must be exactly as correct or wrong as before. <paramref name="expected"/> is the original frame with the link header that
    /// the result must have. Both have their IP header at <paramref name="l3"/>.
    /// </summary>
    private static void CheckTranslated(
        ReadOnlySpan<byte> before, in FrameView view, byte[] expected, ReadOnlySpan<byte> after, int l3, in FiveTuple tuple,
        uint segmentMax)
    {
        int moved = l3 - view.L3;
        Span<byte> ip = expected.AsSpan(l3);
        WriteHeader(ip, view, tuple);
        if (view.Fragment != FragmentKind.None)
            WriteFragmentId(ip, view, FragmentIdOf(after[l3..], view));
        if (view.IsIpv4)
            ExpectedFrame.Copy(after, expected, l3 + 10);
        int l4 = view.L4 + moved;
        if (view.Fragment != FragmentKind.Later)
        {
            WriteUInt16BigEndian(expected.AsSpan(l4), tuple.SourcePort);
            WriteUInt16BigEndian(expected.AsSpan(l4 + 2), tuple.DestinationPort);
            ExpectedFrame.Copy(after, expected, FrameSums.Field(view) + moved);
            if (segmentMax != 0 && view.Protocol == PacketBuilder.Tcp && (view.TcpFlags & SynFlag) != 0)
                AllowClampedMss(expected, after, l4, view.TcpHeader, segmentMax);
        }

        CheckSame(after, expected, "a translated packet keeps all but addresses, ports and TTL");
        if (view.IsIpv4)
            Check(FrameSums.IpHeader(after, l3) == FrameSums.IpHeader(before, view.L3), "IP checksum", "the header's sum changed");
        if (view.Fragment == FragmentKind.Later)
            return;
        FrameView now = FrameView.Parse(after);
        int field = FrameSums.Field(view);
        bool without = view.Protocol == PacketBuilder.Udp && ReadUInt16BigEndian(before[field..]) == 0;
        bool stillWithout = view.Protocol == PacketBuilder.Udp && ReadUInt16BigEndian(after[(field + moved)..]) == 0;
        Check(without == stillWithout, "UDP checksum", without ? "none before, one after" : "one before, none after");
        if (!without)
            Check(FrameSums.Transport(after, now) == FrameSums.Transport(before, view), "transport checksum", "the packet's sum changed");
    }

    /// <summary>
    /// Checks a translated ICMP error. Its IP header and the quoted packet must have the addresses that the receiver knows.
    /// </summary>
    /// <param name="number">
    /// The offset of the number that counts a PROXY protocol header in the quoted TCP header; null if there is none.
    /// </param>
    private static void CheckTranslatedError(
        ReadOnlySpan<byte> before, in FrameView view, byte[] expected, ReadOnlySpan<byte> after, int l3, in FiveTuple outer,
        in FiveTuple quote, int quoteL4, int? number)
    {
        int moved = l3 - view.L3, at = view.L4 + 8;
        WriteHeader(expected.AsSpan(l3), view, outer);
        if (view.IsIpv4)
            ExpectedFrame.Copy(after, expected, l3 + 10);
        ExpectedFrame.Copy(after, expected, view.L4 + 2 + moved);
        Span<byte> quoted = expected.AsSpan(at + moved);
        FiveTuple.Write(quoted[(view.IsIpv4 ? 12 : 8)..], quote.Source, view.IsIpv4);
        FiveTuple.Write(quoted[(view.IsIpv4 ? 16 : 24)..], quote.Destination, view.IsIpv4);
        WriteUInt16BigEndian(expected.AsSpan(quoteL4 + moved), quote.SourcePort);
        WriteUInt16BigEndian(expected.AsSpan(quoteL4 + moved + 2), quote.DestinationPort);
        if (view.IsIpv4)
            ExpectedFrame.Copy(after, expected, at + 10 + moved);
        int field = quoteL4 + (quote.Protocol == PacketBuilder.Tcp ? 16 : 6);
        bool reaches = field + 2 <= view.End(before.Length);
        if (reaches)
            ExpectedFrame.Copy(after, expected, field + moved);
        if (number is { } offset && quote.Protocol == PacketBuilder.Tcp)
            AllowQuotedNumber(expected, after, quoteL4 + offset + moved, view.End(before.Length) + moved, view.IsIpv4);
        CheckSame(after, expected, "a translated error keeps all but addresses, ports and TTL");

        if (view.IsIpv4)
        {
            Check(FrameSums.IpHeader(after, l3) == FrameSums.IpHeader(before, view.L3), "IP checksum", "the error's header's sum changed");
            Check(QuotedHeader(after, at + moved) == QuotedHeader(before, at), "IP checksum", "the quoted header's sum changed");
        }

        FrameView now = FrameView.Parse(after);
        Check(FrameSums.Transport(after, now) == FrameSums.Transport(before, view), "ICMP checksum", "the error's sum changed");
        if (!reaches || (quote.Protocol == PacketBuilder.Udp && ReadUInt16BigEndian(before[field..]) == 0))
            return;
        Check(
            QuotedTransport(after, at + moved, view.IsIpv4, quoteL4 + moved, field + moved) == QuotedTransport(
                before, at, view.IsIpv4, quoteL4, field),
            "quoted checksum", "it does not follow the quoted addresses and ports");
    }

    private static void WriteHeader(Span<byte> ip, in FrameView view, in FiveTuple tuple)
    {
        ip[view.IsIpv4 ? 8 : 7]--;
        FiveTuple.Write(ip[(view.IsIpv4 ? 12 : 8)..], tuple.Source, view.IsIpv4);
        FiveTuple.Write(ip[(view.IsIpv4 ? 16 : 24)..], tuple.Destination, view.IsIpv4);
    }

    /// <summary>Returns the sum of the fixed part of a quoted IP header. Options are not changed.</summary>
    private static ushort QuotedHeader(ReadOnlySpan<byte> frame, int at) => FrameSums.Of(frame.Slice(at, 20));

    /// <summary>
    /// Returns the sum of the fields that affect the quoted transport checksum and that a rewrite changes: addresses, ports, the numbers of
    /// TCP and the checksum itself.
    /// </summary>
    private static ushort QuotedTransport(ReadOnlySpan<byte> frame, int l3, bool ipv4, int l4, int field) =>
        FrameSums.Of(
            [.. ipv4 ? frame.Slice(l3 + 12, 8)
                : frame.Slice(l3 + 8, 32), .. frame.Slice(l4, field - l4 > 12 ? 12 : 4), .. frame.Slice(field, 2)]);

    private static uint FragmentIdOf(ReadOnlySpan<byte> ip, in FrameView view) =>
        view.IsIpv4 ? ReadUInt16BigEndian(ip[4..]) : ReadUInt32BigEndian(ip[44..]);

    private static void WriteFragmentId(Span<byte> ip, in FrameView view, uint id)
    {
        if (view.IsIpv4)
            WriteUInt16BigEndian(ip[4..], (ushort)id);
        else
            WriteUInt32BigEndian(ip[44..], id);
    }

    /// <summary>Accepts a lower MSS in a SYN if the original value was above the limit.</summary>
    private static void AllowClampedMss(Span<byte> expected, ReadOnlySpan<byte> after, int l4, int header, uint segmentMax)
    {
        int at = l4 + 20, end = Math.Min(l4 + header, expected.Length);
        while (at + 4 <= end && expected[at] != 0)
        {
            if (expected[at] == 2)
            {
                uint announced = ReadUInt16BigEndian(expected[(at + 2)..]);
                if (expected[at + 1] == 4 && announced > segmentMax && ReadUInt16BigEndian(after[(at + 2)..]) == segmentMax)
                    ExpectedFrame.Copy(after, expected, at + 2);
                return;
            }

            int step = expected[at] == 1 ? 1 : expected[at + 1];
            if (step == 0)
                return;
            at += step;
        }
    }

    private static uint SegmentMax(in FrameView view, uint mtu) => Math.Max(536, mtu - (uint)view.IpHeader - 20);
}
