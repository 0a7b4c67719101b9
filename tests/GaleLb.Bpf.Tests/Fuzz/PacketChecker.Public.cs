using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks the public side, which handles packets from clients.</content>
internal sealed partial class PacketChecker
{
    private FuzzOutcome CheckPublic(FuzzOutcome outcome, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        if (!FrameView.TryParse(before, out FrameView view))
        {
            CheckNotOurs(outcome, "it cannot be read");
            return outcome;
        }

        if (view.IsIcmp)
            return CheckPublicIcmp(outcome, before, view, after);
        bool known = view.IsTransport && (view.Fragment == FragmentKind.Later ? TryRecall(ref view) : view.TryReadPorts(before, out view));
        if (known && view.Fragment == FragmentKind.First)
            ForgetOtherPorts(view);
        FuzzService? service = known ? world.Service(view.Tuple.Destination, view.Tuple.DestinationPort, view.Protocol) : null;
        if (service is null || world.IsProtected(view.Protocol, view.Tuple.DestinationPort))
        {
            CheckNotOurs(outcome, "it is for no service");
            return outcome;
        }

        CheckClientLimit(view, service, arrives: outcome == FuzzOutcome.ForwardedL4 && HopOf(after) >= 0);
        FollowConnection(
            view.Tuple, view.TcpFlags, isAnswer: false,
            arrives: outcome == FuzzOutcome.ForwardedL4 && service.Forwarding == ForwardingMode.L4 && HopOf(after) >= 0);

        // Whether the load balancer remembers the first fragment depends on the result of that fragment. It may also pass this one
        // unchanged.
        if (view.Fragment == FragmentKind.Later && outcome == FuzzOutcome.Passed)
            return outcome;
        Check(outcome != FuzzOutcome.Passed, "ours is never passed", $"{service}");
        if (world.IsRefused(service, view.Tuple.Source))
        {
            Check(outcome == FuzzOutcome.Dropped, "a blocked client gets no service", $"{service}");
            return outcome;
        }

        bool malformed = IsMalformed(view, before.Length), routed = HasSourceRoute(before, view);
        if (view.Fragment == FragmentKind.First && !malformed && !routed)
            Remember(view, null);
        if (outcome == FuzzOutcome.Dropped)
        {
            // The packet was, for example, too big for its next hop. The flow was already created at that point.
            if (!malformed && !routed)
                WentNowhere(view, service);
            return outcome;
        }

        Check(!malformed, "malformed is dropped", "lengths contradict each other or the frame");
        Check(!routed, "a source route is dropped", "RFC 7126, 4.3");
        if (outcome == FuzzOutcome.LeftToTc)
            return CheckLeftToTc(view, service);

        int node = FuzzWorld.Choose(service, view.Tuple);
        int hop = HopOf(after);
        if (hop < 0)
            return CheckRefusal(before, view, after, service, node);
        if (service.Forwarding == ForwardingMode.L4)
            return CheckForwarded(before, view, after, service, node, hop);
        CheckStateless(before, view, after, service, view.Tuple, hop);
        return service.Forwarding == ForwardingMode.L3 ? FuzzOutcome.ForwardedL3 : FuzzOutcome.ForwardedL2;
    }

    /// <summary>
    /// Whether the packet has an IPv4 source route option among its first twelve options. No network stack sends more options.
    /// </summary>
    private static bool HasSourceRoute(ReadOnlySpan<byte> frame, in FrameView view)
    {
        int at = view.L3 + 20, end = Math.Min(view.L4, frame.Length);
        for (int n = 0; view.IsIpv4 && n < 12 && at + 1 < end && frame[at] != 0; n++)
        {
            if (frame[at] is 0x83 or 0x89)
                return true;
            int step = frame[at] == 1 ? 1 : frame[at + 1];
            if (step == 0)
                return false;
            at += step;
        }

        return false;
    }

    /// <summary>
    /// Returns the index of the node to whose next hop a frame is addressed, or -1. The MAC addresses of the next hops are used for nothing
    /// else.
    /// </summary>
    private int HopOf(ReadOnlySpan<byte> after) => after[0] == 0x06 && after[1] == 0xa1 && world.Hops.ContainsKey(after[5]) ? after[5] : -1;

    private FuzzOutcome CheckForwarded(
        ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, FuzzService service, int node, int hop)
    {
        GaleNextHop way = world.Hops[hop];
        Check(view.Ttl > 1, "TTL", "forwarded on its last hop");
        Check(Leaving(view) <= way.Mtu, "MTU", "larger than its hop takes");
        Check(FrameView.TryParse(after, out FrameView now), "an IP packet comes out", "it cannot be read");
        if (view.Fragment != FragmentKind.Later)
            now.TryReadPorts(after, out now);
        Check(
            world.NodeOf(now.Tuple.Destination) == hop, "node and hop agree",
            $"hop of node {hop}, address {FiveTuple.Address(now.Tuple.Destination)}");
        Check(!world.IsGivenUp(hop), "no packet for a node given up", $"node {hop}");
        bool opens = Opens(view);
        // A later fragment has no ports, so its translation is compared with that of its flow.
        Translation translation = new(now.Tuple.Source, now.Tuple.SourcePort, now.Tuple.Destination, now.Tuple.DestinationPort);
        if (view.Fragment != FragmentKind.Later)
            CheckFlow(view.Tuple, opens, service, node, translation);
        else if (_forward.TryGetValue(view.Tuple, out Translation known) && !MayHaveMovedUnseen(view.Tuple, known))
            translation = known;
        else
            Check(_unseen.Contains(view.Tuple), "a later fragment opens nothing", "there was no flow");
        FiveTuple tuple = new(translation.Source, translation.SourcePort, translation.Node, translation.NodePort, view.Protocol);
        uint segmentMax = world.ClampMss ? SegmentMax(view, world.Config.PublicMtu) : 0;
        if (service.Proxy && view.Fragment != FragmentKind.None)
            Proxied(view.Tuple).CheckFragment();
        if (HasHeader(service, view))
        {
            byte[] prepared = ForNode(before, view, after[now.L3..], out bool hasOtherPayload);
            FrameView.Parse(prepared).TryReadPorts(prepared, out FrameView preparedView);
            CheckTranslated(
                hasOtherPayload ? prepared : before, preparedView, ExpectedFrame.Via(way, prepared.AsSpan(view.L3), view.IsIpv4), after,
                now.L3, tuple, segmentMax);
        }
        else
        {
            CheckTranslated(before, view, ExpectedFrame.Via(way, before[view.L3..], view.IsIpv4), after, now.L3, tuple, segmentMax);
        }

        if (view.Fragment != FragmentKind.None)
            CheckFragmentId(view, FragmentIdOf(after[now.L3..], view));
        if (opens && view.Fragment != FragmentKind.Later && view.Protocol == PacketBuilder.Tcp)
            NoteSyn(view.Tuple, after, now, moves: 0);
        return FuzzOutcome.ForwardedL4;
    }

    private static bool Opens(in FrameView view) => view.Protocol == PacketBuilder.Udp || (view.TcpFlags & 0x17) == SynFlag;

    /// <summary>
    /// Records that a packet was not forwarded but may have created a flow. A later packet shows the translation of that flow.
    /// </summary>
    private void WentNowhere(in FrameView view, FuzzService service)
    {
        if (service.Forwarding != ForwardingMode.L4)
        {
            // A dropped SYN of L3 with TTL 1 changes nothing.
            if (Opens(view) && NowMs >= RepeatMs && (service.Forwarding == ForwardingMode.L2 || view.Ttl > 1))
                _movedUnseen.Add(view.Tuple);
            return;
        }

        _unseen.Add(view.Tuple);
        if (!Opens(view))
            return;
        if (service.Proxy)
            Proxied(view.Tuple).MayReopen();
        _openedUnseen.Add(view.Tuple);
        _asked.TryAdd(view.Tuple, _ranMs);
    }

    /// <summary>Whether the node may have another flow from the same address and port, which it could not tell from this one.</summary>
    private bool MayCollide(FiveTuple client, FuzzService service, int node)
    {
        if (world.SourceNat)
            return false;
        FiveTuple answer = new(world.NodeAddress(node), service.TargetPort, client.Source, client.SourcePort, client.Protocol);
        return _clientOf.GetValueOrDefault(answer, client) != client
            || _openedUnseen.Any(other => (other.Source, other.SourcePort) == (client.Source, client.SourcePort));
    }

    /// <summary>A SYN may open a new flow with the ports of a closed one. Datagrams keep their node as long as it is alive.</summary>
    private bool MayOpenAnew(in FiveTuple client, in Translation known) =>
        client.Protocol == PacketBuilder.Tcp || _ended.Contains(client) || world.IsGivenUp(world.NodeOf(known.Node));

    /// <summary>Whether a datagram that was not forwarded may have given its flow another translation.</summary>
    private bool MayHaveMovedUnseen(in FiveTuple client, in Translation known) =>
        client.Protocol == PacketBuilder.Udp && _openedUnseen.Contains(client) && MayOpenAnew(client, known);

    /// <summary>
    /// Checks that a flow keeps its translation. A new flow must get the node that the ring selects and a source that no other flow uses.
    /// </summary>
    private void CheckFlow(in FiveTuple client, bool opens, FuzzService service, int node, in Translation translation)
    {
        if (_forward.TryGetValue(client, out Translation known) && known == translation)
            return;
        bool openedBefore = _openedUnseen.Remove(client);
        opens |= openedBefore;
        Check(opens && (known == default || MayOpenAnew(client, known)), "a flow keeps its translation", $"{known} became {translation}");
        _ended.Remove(client);
        int chosen = world.NodeOf(translation.Node);
        bool avoidsCollision = FuzzWorld.AreInOneRing(service, node, chosen) && MayCollide(client, service, node);
        Check(
            chosen == node || avoidsCollision || MayMove(client, service, node, chosen),
            "a new flow goes to the ring's node",
            $"node {node} is {FiveTuple.Address(world.NodeAddress(node))}");
        Check(translation.NodePort == service.TargetPort, "a new flow goes to the target port", $"{translation.NodePort}");
        FiveTuple turned = new(translation.Node, translation.NodePort, translation.Source, translation.SourcePort, client.Protocol);
        if (world.SourceNat)
        {
            Check(
                world.IsNatSource(translation.Source, translation.SourcePort), "the source is of the range",
                $"{FiveTuple.Address(translation.Source)}:{translation.SourcePort}");
            if (_clientOf.TryGetValue(turned, out FiveTuple owner) && owner != client)
                CheckInherited(client, owner);
        }
        else
        {
            Check(
                (translation.Source, translation.SourcePort) == (client.Source, client.SourcePort), "the client's address is kept",
                "source_nat is off");
        }

        _forward[client] = translation;
        _proxied.Remove(client);
        _clientOf[turned] = client;
        // The client's next SYN is a repetition of the one that opened the flow, not of the packet that shows it.
        if (openedBefore)
            _asked.TryAdd(client, _ranMs);
        else
            _asked[client] = _ranMs;
    }

    private void CheckStateless(
        ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, FuzzService service, in FiveTuple choosing, int hop)
    {
        int node = StatelessNode(view, service, choosing, hop);
        GaleNextHop way = world.Hops[hop];
        Check(node == hop, "the ring's node", $"node {hop} in place of {node}");
        Check(!world.IsGivenUp(hop), "no packet for a node given up", $"node {hop}");
        if (service.Forwarding == ForwardingMode.L2)
        {
            Check(Leaving(view) <= way.Mtu, "MTU", "larger than its hop takes");
            CheckSame(after, ExpectedFrame.Via(way, before[view.L3..], view.IsIpv4), "L2 changes the link header alone");
            return;
        }

        Check(view.Ttl > 1, "TTL", "forwarded on its last hop");
        Check(FrameView.TryParse(after, out FrameView outer), "an IP packet comes out", "it cannot be read");
        if (NeedsPieces(view, service, hop))
        {
            CheckLastPiece(before, view, after, hop, FuzzWorld.Hash(service, choosing));
            return;
        }

        int header = outer.IpHeader;
        Check(Leaving(view) + header <= way.Mtu, "MTU", "larger than its hop takes");
        CheckOuter(after, outer, view, node, FuzzWorld.Hash(service, choosing));
        byte[] inside = [.. before[view.L3..]];
        inside[view.IsIpv4 ? 8 : 7]--;
        int at = outer.L3 + header;
        if (view.IsIpv4)
        {
            Check(after.Length >= at + 20, "the packet is inside", "it is cut short");
            after.Slice(at + 10, 2).CopyTo(inside.AsSpan(10));
            Check(FrameSums.IpHeader(after, at) == FrameSums.IpHeader(before, view.L3), "IP checksum", "the inner header's sum changed");
        }

        CheckSame(
            after, ExpectedFrame.Via(way, [.. after.Slice(outer.L3, header), .. inside], outer.IsIpv4), "L3 changes the inner TTL alone");
    }

    private void CheckOuter(ReadOnlySpan<byte> after, in FrameView outer, in FrameView inner, int node, uint hash)
    {
        bool ipv4 = FiveTuple.IsIpv4(world.NodeAddress(node));
        int bits = ipv4 ? world.Config.TunnelBitsV4 : world.Config.TunnelBitsV6;
        UInt128 free = (UInt128.One << bits) - 1;
        Check(
            outer.IsIpv4 == ipv4 && !outer.HasOptions && outer.Fragment == FragmentKind.None && outer.Ttl == 64
            && outer.DontFragment == ipv4
            && outer.Protocol == (inner.IsIpv4 ? 4 : 41) && outer.TrafficClass == inner.TrafficClass
            && outer.IpLength == inner.IpLength + outer.IpHeader,
            "outer header", $"{outer}");
        Check(!ipv4 || FrameSums.IpHeader(after, outer.L3) == 0xffff, "IP checksum", "the outer header's is wrong");
        uint rest = ipv4 ? outer.FragmentId : ReadUInt32BigEndian(after[outer.L3..]) & 0xfffff;
        Check(rest == 0, "outer header", $"identification or flow label {rest:x}");
        Check(outer.Tuple.Destination == world.NodeAddress(node), "outer header", "for another address than the node's");
        Check(
            outer.Tuple.Source == ((FuzzWorld.Sources[ipv4 ? 0 : 1] & ~free) | (hash & free)), "outer header",
            $"source {FiveTuple.Address(outer.Tuple.Source)}, of which {bits} bits vary by flow");
    }

    private FuzzOutcome CheckPublicIcmp(FuzzOutcome outcome, ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after)
    {
        bool readable = view.L4 + 8 <= view.End(before.Length) && view.Fragment == FragmentKind.None;
        byte type = readable ? before[view.L4] : (byte)0;
        if (readable && type == (view.IsIpv4 ? 8 : 128) && FuzzWorld.Vips.Contains(view.Tuple.Destination))
            return CheckEcho(outcome, before, view, after);
        bool error = readable && (view.IsIpv4 ? type is 3 or 11 or 12 : type is >= 1 and <= 4);
        FiveTuple quoted = default;
        int quoteL4 = 0;
        FuzzService? service = error && view.TryReadQuote(before, out quoted, out quoteL4) && quoted.Destination == view.Tuple.Destination
            && !world.IsProtected(quoted.Protocol, quoted.DestinationPort)
            ? world.Service(quoted.Destination, quoted.DestinationPort, quoted.Protocol)
            : null;
        if (service is null)
        {
            CheckNotOurs(outcome, "it is about no service");
            return outcome;
        }

        Check(outcome != FuzzOutcome.Passed, "ours is never passed", "an error about a service");
        Check(outcome == FuzzOutcome.Dropped || !world.IsBlocked(view.Tuple.Source), "a blocked client gets no service", "an error");
        if (outcome == FuzzOutcome.Dropped)
            return outcome;
        Check(view.L3 + view.IpLength <= before.Length, "malformed is dropped", "the frame is cut short");
        int hop = HopOf(after);
        Check(hop >= 0, "an error is never answered", "RFC 1122, 3.2.2");
        if (service.Forwarding != ForwardingMode.L4)
        {
            CheckStateless(before, view, after, service, quoted, hop);
            return FuzzOutcome.ForwardedIcmp;
        }

        Check(view.Ttl > 1, "TTL", "forwarded on its last hop");
        Check(view.IpLength <= world.Hops[hop].Mtu, "MTU", "larger than its hop takes");
        if (_openedUnseen.Contains(quoted) || (_unseen.Contains(quoted) && !_forward.ContainsKey(quoted)))
            Learn(quoted, service, after);
        Check(
            _forward.TryGetValue(quoted, out Translation known) && world.NodeOf(known.Node) == hop, "an error goes to its flow's node",
            $"{known}");
        FiveTuple towards = new(known.Source, known.SourcePort, known.Node, known.NodePort, quoted.Protocol);
        CheckTranslatedError(
            before, view, ExpectedFrame.Via(world.Hops[hop], before[view.L3..], view.IsIpv4), after, 14 + (world.Hops[hop].VlanCount * 4),
            towards, towards.Turned, quoteL4, service.Proxy ? 8 : null);
        return FuzzOutcome.ForwardedIcmp;
    }

    /// <summary>
    /// Learns the translation of a flow from an ICMP error that quotes it. This is needed if the first packet of the flow was answered by
    /// the load balancer itself.
    /// </summary>
    private void Learn(in FiveTuple client, FuzzService service, ReadOnlySpan<byte> after)
    {
        if (!FrameView.TryParse(after, out FrameView view) || !view.TryReadQuote(after, out FiveTuple towards, out _))
            return;
        CheckFlow(
            client, opens: true, service, FuzzWorld.Choose(service, client),
            new Translation(towards.Source, towards.SourcePort, towards.Destination, towards.DestinationPort));
    }

    private FuzzOutcome CheckEcho(FuzzOutcome outcome, ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after)
    {
        Check(outcome != FuzzOutcome.Passed, "ours is never passed", "a ping of a service address");
        Check(outcome == FuzzOutcome.Dropped || !world.IsBlocked(view.Tuple.Source), "a blocked client gets no service", "a ping");
        if (outcome == FuzzOutcome.Dropped)
            return outcome;
        CheckSame(after, ExpectedFrame.Echo(before, view, after), "an echo reply is its request turned around");
        if (view.IsIpv4)
            Check(FrameSums.IpHeader(after, view.L3) == FrameSums.IpHeader(before, view.L3), "IP checksum", "the header's sum changed");
        FrameView now = FrameView.Parse(after);
        Check(FrameSums.Transport(after, now) == FrameSums.Transport(before, view), "ICMP checksum", "the reply's sum changed");
        return FuzzOutcome.AnsweredEcho;
    }

    /// <summary>Checks a packet that was sent back to the sender: a reset, port unreachable, or packet too big.</summary>
    private FuzzOutcome CheckRefusal(ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, FuzzService service, int node)
    {
        if (TryTooBig(before, view, after, service, node))
        {
            WentNowhere(view, service);
            return FuzzOutcome.AnsweredTooBig;
        }

        if (view.Protocol == PacketBuilder.Tcp)
        {
            Check((view.TcpFlags & RstFlag) == 0, "a reset is never answered", "it was");
            CheckSame(after, ExpectedFrame.Reset(before, view, padded: true), "a reset");
            return FuzzOutcome.ResetSent;
        }

        Check(view.Protocol == PacketBuilder.Udp, "who is refused in words", $"protocol {view.Protocol}");
        CheckSame(after, ExpectedFrame.Error(before, view, 0), "port unreachable");
        return FuzzOutcome.UnreachableSent;
    }

    /// <summary>
    /// The MTU of any next hop may be the reason, because the node of an established flow may differ from the one that the ring selects
    /// now.
    /// </summary>
    private bool TryTooBig(ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, FuzzService service, int node)
    {
        if (node < 0)
            return false;
        foreach ((int index, GaleNextHop hop) in world.Hops)
        {
            // A repeated SYN may have gone to another node.
            if (service.Forwarding != ForwardingMode.L4 && index != node && (view.Protocol != PacketBuilder.Tcp || NowMs < RepeatMs))
                continue;
            uint overhead = service.Forwarding != ForwardingMode.L3 ? 0 : FiveTuple.IsIpv4(world.NodeAddress(index)) ? 20u : 40u;
            if (Leaving(view) + overhead > hop.Mtu && after.SequenceEqual(ExpectedFrame.Error(before, view, hop.Mtu - overhead)))
                return true;
        }

        return false;
    }

    private static (UInt128 Source, UInt128 Destination, uint Id, byte Protocol) DatagramOf(in FrameView view) =>
        (view.Tuple.Source, view.Tuple.Destination, view.FragmentId, view.Protocol);

    private void Remember(in FrameView view, uint? newId) =>
        _fragments[DatagramOf(view)] = (view.Tuple.SourcePort, view.Tuple.DestinationPort, newId);

    private void ForgetOtherPorts(in FrameView view)
    {
        (ushort source, ushort destination, _) = _fragments.GetValueOrDefault(DatagramOf(view));
        if (source != view.Tuple.SourcePort || destination != view.Tuple.DestinationPort)
            _fragments.Remove(DatagramOf(view));
    }

    private bool TryRecall(ref FrameView view)
    {
        if (!_fragments.TryGetValue(DatagramOf(view), out (ushort Source, ushort Destination, uint? NewId) first))
            return false;
        view = view.WithPorts(first.Source, first.Destination);
        return true;
    }

    /// <summary>Checks that all fragments of a datagram are forwarded with the same ID.</summary>
    private void CheckFragmentId(in FrameView view, uint id)
    {
        if (view.Fragment == FragmentKind.First)
        {
            Remember(view, id);
            return;
        }

        Check(
            _fragments[DatagramOf(view)].NewId is not { } first || first == id, "fragments keep together",
            $"id {id:x} in place of the first's");
    }
}
