using GaleLb.Bpf.Tests.Support;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks the private side, which handles packets from nodes.</content>
internal sealed partial class PacketChecker
{
    private const int LinkHeader = 14;

    private FuzzOutcome CheckPrivate(FuzzOutcome outcome, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        if (!FrameView.TryParse(before, out FrameView view))
        {
            CheckNotOurs(outcome, "it cannot be read");
            return outcome;
        }

        if (view.IsIcmp)
            return CheckPrivateIcmp(outcome, before, view, after);
        bool known = view.IsTransport && (view.Fragment == FragmentKind.Later ? TryRecall(ref view) : view.TryReadPorts(before, out view));
        if (known && view.Fragment == FragmentKind.First)
            ForgetOtherPorts(view);
        if (!known || (world.SourceNat && FuzzWorld.IsControlPort(view.Protocol, view.Tuple.DestinationPort)))
        {
            CheckNotOurs(outcome, "it is no node's answer");
            return outcome;
        }

        bool ours = world.IsNatSource(view.Tuple.Destination, view.Tuple.DestinationPort);
        // Without source NAT, only the flow table shows that a packet is an answer. The first fragment of every datagram is therefore
        // remembered.
        if (view.Fragment == FragmentKind.First && (ours || !world.SourceNat) && !IsMalformed(view, before.Length))
            Remember(view, null);
        FiveTuple answer = view.Tuple;
        bool answers = TryFindClient(answer, out FiveTuple client);
        if (!ours && (world.SourceNat || !answers))
        {
            CheckNotOurs(outcome, "it is no node's answer");
            return outcome;
        }

        bool mayAnswer = answers
            || _unseen.Any(t => t.Protocol == answer.Protocol && FiveTuple.IsIpv4(t.Source) == FiveTuple.IsIpv4(answer.Source));
        Check(
            outcome != FuzzOutcome.Dropped || mayAnswer || IsMalformed(view, before.Length), "what no flow has is the host's",
            "dropped, and for a source address and port of the range");
        // Damaged packets may have ended a connection. The datagrams of a client may have another translation by now.
        bool isOver = (client.Protocol == PacketBuilder.Tcp && !_established.Contains(client)) || _ended.Contains(client)
            || world.IsGivenUp(world.NodeOf(answer.Source))
            || Find(client) != new Translation(answer.Destination, answer.DestinationPort, answer.Source, answer.SourcePort);
        Check(
            outcome != FuzzOutcome.Passed || !world.SourceNat || !answers || isOver || view.Fragment == FragmentKind.Later,
            "a flow's answers are never the host's",
            $"{client}");
        if (outcome == FuzzOutcome.Dropped && (view.TcpFlags & RstFlag) != 0)
            NoteRefusal(answers ? client : null);
        FollowConnection(client, view.TcpFlags, isAnswer: true, arrives: outcome == FuzzOutcome.ForwardedL4 && !IsTurned(before, after));
        if (outcome is FuzzOutcome.Passed or FuzzOutcome.Dropped)
            return outcome;
        Check(!IsMalformed(view, before.Length), "malformed is dropped", "lengths contradict each other or the frame");
        if (answers && IsSynForNode(before, after) && (view.TcpFlags & RstFlag) != 0)
        {
            Check((view.TcpFlags & PacketBuilder.Ack) != 0, "only its own refusal moves a SYN", "the reset acknowledges nothing");
            return CheckMovedSyn(client, answer, ReadUInt32BigEndian(before[(view.L4 + 8)..]) - 1, after);
        }

        if (!answers)
            answers = TryLearn(view.Tuple, after, out client);
        Check(answers, "only a flow's packets return", $"{view.Tuple}");
        int leaving = Leaving(view);
        if (IsTurned(before, after) && IsSyn(after))
            return CheckRepeatedSyn(client, before, view, after);
        if (IsTurned(before, after))
        {
            if ((view.TcpFlags & SynFlag) != 0 && _openedUnseen.Contains(client))
                _proxied.GetValueOrDefault(client)?.MayBeReplaced();
            return CheckPrivateRefusal(before, view, after, leaving);
        }

        Check(view.Ttl > 1, "TTL", "returned on its last hop");
        Check(leaving <= world.Config.PublicMtu, "MTU", "larger than the clients' network takes");
        FiveTuple back = client.Turned;
        byte[] expected = ExpectedFrame.Untagged(before, view);
        if (HasHeader(world.Service(client.Destination, client.DestinationPort, client.Protocol)!, view))
            ForClient(client, expected, after, view.L4 - view.L3 + LinkHeader, view);
        CheckTranslated(
            before, view, expected, after, LinkHeader, back,
            world.ClampMss ? SegmentMax(view, world.Hops[world.NodeOf(view.Tuple.Source)].Mtu) : 0);
        if (view.Fragment != FragmentKind.None)
            CheckFragmentId(view, FragmentIdOf(after[LinkHeader..], view));
        return FuzzOutcome.ReturnedL4;
    }

    /// <summary>
    /// Learns the translation of a flow whose first packet was answered by the load balancer itself. This packet is the first that shows
    /// it.
    /// </summary>
    private bool TryLearn(in FiveTuple answer, ReadOnlySpan<byte> after, out FiveTuple client)
    {
        client = FrameView.TryParse(after, out FrameView now) && now.TryReadPorts(after, out now) ? now.Tuple.Turned : default;
        if (!_unseen.Contains(client) || _forward.ContainsKey(client))
            return false;
        FuzzService service = world.Service(client.Destination, client.DestinationPort, client.Protocol)!;
        CheckFlow(
            client, opens: true, service, FuzzWorld.Choose(service, client),
            new Translation(answer.Destination, answer.DestinationPort, answer.Source, answer.SourcePort));
        return true;
    }

    /// <summary>Whether a frame is sent back to its sender. Packets for a client keep the original link header instead.</summary>
    private static bool IsTurned(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after) =>
        after[..6].SequenceEqual(before[6..12]) && !before[..6].SequenceEqual(before[6..12]);

    private FuzzOutcome CheckPrivateRefusal(ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, int leaving)
    {
        bool givenUp = world.IsGivenUp(world.NodeOf(view.Tuple.Source));
        if (!givenUp && leaving > world.Config.PublicMtu)
        {
            CheckSame(after, ExpectedFrame.Error(before, view, world.Config.PublicMtu), "the size that fits");
            return FuzzOutcome.AnsweredTooBig;
        }

        Check(view.Protocol == PacketBuilder.Tcp && (view.TcpFlags & RstFlag) == 0, "a reset is never answered", "it was");
        CheckSame(after, ExpectedFrame.Reset(before, view, padded: false), "a reset");
        return FuzzOutcome.ResetSent;
    }

    /// <summary>Whether the result is an ICMP error that quotes a flow with an unknown translation.</summary>
    private bool IsAboutUnseen(ReadOnlySpan<byte> after) =>
        FrameView.TryParse(after, out FrameView now) && now.TryReadQuote(after, out FiveTuple told, out _) && _unseen.Contains(told.Turned);

    private FuzzOutcome CheckPrivateIcmp(FuzzOutcome outcome, ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after)
    {
        bool readable = view.L4 + 8 <= view.End(before.Length) && view.Fragment == FragmentKind.None
            && view.L3 + view.IpLength <= before.Length;
        byte type = readable ? before[view.L4] : (byte)0;
        bool error = readable && (view.IsIpv4 ? type is 3 or 11 or 12 : type is >= 1 and <= 4);
        FiveTuple quoted = default, client = default;
        int quoteL4 = 0;
        bool ours = error && view.TryReadQuote(before, out quoted, out quoteL4) && quoted.Destination == view.Tuple.Destination
            && TryFindClient(quoted, out client);
        if (!ours)
        {
            // The translated ICMP error is the first packet that shows the translation of a flow whose first packet was answered by the
            // load balancer itself.
            if (error && IsAboutUnseen(after))
                return FuzzOutcome.ReturnedIcmp;
            if (error && outcome == FuzzOutcome.Dropped && quoted.Protocol == PacketBuilder.Tcp
                && _unseen.Any(t => t.Protocol == PacketBuilder.Tcp))
            {
                NoteRefusal(null);
                return outcome;
            }

            CheckNotOurs(outcome, "it is about no flow");
            return outcome;
        }

        if (outcome == FuzzOutcome.Dropped)
            NoteRefusal(client);
        if (outcome is FuzzOutcome.Passed or FuzzOutcome.Dropped)
            return outcome;
        if (IsSynForNode(before, after))
        {
            bool isUnreachable = view.IsIpv4 ? type == 3 && before[view.L4 + 1] != 4 : type == 1;
            Check(isUnreachable, "only its own refusal moves a SYN", $"an error of type {type}");
            return CheckMovedSyn(client, quoted, ReadUInt32BigEndian(before[(quoteL4 + 4)..]), after);
        }

        Check(view.Ttl > 1, "TTL", "returned on its last hop");
        FiveTuple back = client.Turned;
        CheckTranslatedError(before, view, ExpectedFrame.Untagged(before, view), after, LinkHeader, back, client, quoteL4,
            world.Service(client.Destination, client.DestinationPort, client.Protocol)!.Proxy ? 4 : null);
        // A port unreachable error from the node ends the flow of datagrams.
        bool isPort = view.IsIpv4 ? (type, before[view.L4 + 1]) == (3, 3) : (type, before[view.L4 + 1]) == (1, 4);
        if (isPort && client.Protocol == PacketBuilder.Udp && view.Tuple.Source == quoted.Source)
            _ended.Add(client);
        return FuzzOutcome.ReturnedIcmp;
    }
}
