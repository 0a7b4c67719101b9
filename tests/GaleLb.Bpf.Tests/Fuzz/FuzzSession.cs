using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>A failure: all inputs up to the packet that violated a rule, and that rule.</summary>
internal sealed record FuzzFailure(int Seed, IReadOnlyList<FuzzInput> Inputs, byte[] After, InvariantException Broken);

/// <summary>
/// Packets of one seed, with maps that are filled from the same seed. They are damaged packets from the test cases and from <see
/// cref="FrameFactory"/>. Between them are complete conversations that must work.
/// </summary>
internal sealed class FuzzSession(PacketRig rig, int seed)
{
    /// <summary>The number of packets of a complete session. It is so small that no table becomes full.</summary>
    public const int PacketsMax = 512;

    private const int RecentMax = 64;
    private const int GiveUpOneIn = 400;
    private const int LaterOneIn = 100;
    private const uint LaterMs = 1_100; // after which clients repeat what was not answered
    private const int MergedOneIn = 4;
    private const int InheritingPackets = 64; // the last ones of a session
    private const uint PortReuseMs = 3_100;

    private static readonly FuzzInput[] Tables =
        [.. PacketCase.All.SelectMany(c => c.Steps).Select(s => new FuzzInput(s.Program, s.PacketBytes)).DistinctBy(i => i.ToString())];

    // A separate generator, so that the content of the maps does not depend on the packets.
    private readonly Random _random = new(~seed);
    private readonly FuzzRun _run = new(rig, seed);
    private readonly List<FuzzInput> _fed = [];
    private readonly List<FiveTuple> _flows = [];
    private readonly List<(string Program, byte[] Frame)> _recent = [];
    private FrameFactory? _factory;
    private FrameMutator? _mutator;
    private int _remaining;

    public long[] Outcomes => _run.Outcomes;

    public override string ToString() => _run.World.ToString();

    /// <summary>Runs the given number of packets, or fewer if a rule is violated.</summary>
    public FuzzFailure? Run(int packets)
    {
        _factory = new FrameFactory(_random);
        _mutator = new FrameMutator(_random);
        _remaining = packets;
        try
        {
            while (_remaining > 0)
            {
                if (_remaining <= InheritingPackets && _run.World.SourceNat && _random.Next(2) == 0)
                    Inherit(_factory);
                else
                    Step(_factory, _mutator);
            }

            _run.CheckCounters();
            return null;
        }
        catch (InvariantException broken)
        {
            return new FuzzFailure(seed, _fed, _run.After, broken);
        }
    }

    private void Step(FrameFactory make, FrameMutator damage)
    {
        if (_random.Next(GiveUpOneIn) == 0)
            Happen(new FuzzInput("", [], GivesUp: _random.GetItems([.. _run.World.Hops.Keys], 1)[0]));
        if (_random.Next(LaterOneIn) == 0)
            Happen(new FuzzInput("", [], LaterMs: LaterMs));

        switch (_random.Next(10))
        {
            case 0 or 1 or 2:
                FuzzInput known = _random.GetItems(Tables, 1)[0];
                Feed(
                    _random.Next(20) == 0 ? Other(known.Program) : known.Program,
                    _random.Next(8) == 0 ? known.Frame : damage.Mutate(known.Frame));
                break;
            case 3 or 4 or 5:
                Damaged(GaleObject.XdpPublic, make.Any());
                break;
            case 6:
                Converse(make);
                break;
            case 7 when _recent.Count > 0:
                FeedError(make);
                break;
            case 8:
                FeedFragments(make);
                break;
            default:
                if (_random.Next(4) == 0)
                    Knock(make);
                else if (_random.Next(6) == 0)
                    Forge(make);
                else
                    FeedOfFlow(make);
                break;
        }
    }

    /// <summary>Sends a SYN several times, like a client that gets no answer or whose node refuses the connection.</summary>
    private void Knock(FrameFactory make)
    {
        bool ipv4 = _random.Next(2) == 0;
        UInt128 vip = FuzzWorld.Vips[ipv4 ? 0 : 1];
        FiveTuple client = make.NewTuple(ipv4, PacketBuilder.Tcp, _run.World.PortOf((ForwardingMode)_random.Next(3), vip));
        for (int n = 0; n < 3; n++)
        {
            uint start = (uint)_random.NextInt64();
            Feed(GaleObject.XdpPublic, make.Segment(client, PacketBuilder.Syn, start, 0, hasData: _random.Next(4) == 0));
            if (_random.Next(2) == 0)
            {
                Happen(new FuzzInput("", [], LaterMs: LaterMs));
                continue;
            }

            for (int refusals = _random.Next(1, 5); refusals > 0 && _run.Checker.Find(client) is not null; refusals--)
            {
                uint acknowledged = start + (_random.Next(8) == 0 ? 2u : 1);
                byte[] reset = make.Segment(Answer(client), PacketBuilder.Rst | PacketBuilder.Ack, 0, acknowledged, hasData: false);
                Feed(GaleObject.TcPrivate, _random.Next(4) == 0 ? _mutator!.Mutate(reset) : reset);
            }
        }
    }

    /// <summary>
    /// Sends segments whose numbers are close to those of a PROXY protocol header or of a SYN cookie, between resets, further SYNs and
    /// answers of the node.
    /// </summary>
    private void Forge(FrameFactory make)
    {
        const byte Ack = PacketBuilder.Ack, Syn = PacketBuilder.Syn, Fin = PacketBuilder.Fin, Rst = PacketBuilder.Rst;
        bool ipv4 = _random.Next(2) == 0;
        FiveTuple client = make.NewTuple(ipv4, PacketBuilder.Tcp, _run.World.PortOf(ForwardingMode.L4, FuzzWorld.Vips[ipv4 ? 0 : 1]));
        if (_run.World.Service(client.Destination, client.DestinationPort, client.Protocol) is not { Proxy: true })
            return;
        int length = ipv4 ? 28 : 52;
        uint start = _random.Next(2) == 0 ? Near(0) : (uint)_random.NextInt64(), nodeStart = (uint)_random.NextInt64();
        Feed(GaleObject.XdpPublic, make.Segment(client, Syn, start - 1, 0, hasData: _random.Next(4) == 0));
        if (_run.Checker.Find(client) is null)
            return;
        FromNode(Syn | Ack, nodeStart - 1, start);
        for (int n = _random.Next(4, 24); n > 0; n--)
        {
            switch (_random.Next(16))
            {
                case 0:
                    Feed(GaleObject.XdpPublic, FromClient(OneOf(Syn, Rst, Rst | Ack, Fin | Ack), false));
                    break;
                case 1:
                    FromNode(Syn | Ack, Near(nodeStart) - 1, Near(start));
                    break;
                case 2:
                    FromNode(OneOf(Rst, Rst | Ack, Fin | Ack, Fin | Ack), nodeStart, Near(start));
                    break;
                case 3 or 4 or 5:
                    FromNode(Ack, nodeStart, Near(start + (uint)length));
                    break;
                case 6 when _random.Next(4) == 0:
                    Happen(new FuzzInput("", [], LaterMs: LaterMs));
                    break;
                case 7:
                    (byte[] first, byte[] later) = make.Fragments(FromClient(_random.Next(4) == 0 ? Syn : Ack, true), 32);
                    Feed(GaleObject.XdpPublic, first);
                    Feed(GaleObject.XdpPublic, later);
                    break;
                default:
                    Feed(GaleObject.XdpPublic, FromClient(Ack, _random.Next(4) > 0));
                    break;
            }
        }

        byte OneOf(params byte[] flags) => flags[_random.Next(flags.Length)];

        uint Near(uint number) => number + (uint)_random.GetItems([0, 0, 0, 0, -length, length, -1, 1, 65_536, int.MinValue], 1)[0];

        byte[] FromClient(byte flags, bool hasData) => make.Segment(client, flags, Near(start), Near(nodeStart), hasData);

        void FromNode(byte flags, uint sequence, uint acknowledged) =>
            Feed(GaleObject.TcPrivate, make.Segment(Answer(client), flags, sequence, acknowledged, hasData: false));
    }

    /// <summary>Ends a connection in some way, and gives its port to another client. The node answers as if it still had it.</summary>
    private void Inherit(FrameFactory make)
    {
        const byte Ack = PacketBuilder.Ack, Syn = PacketBuilder.Syn, Fin = PacketBuilder.Fin, Rst = PacketBuilder.Rst;
        bool ipv4 = _random.Next(2) == 0;
        ushort port = _run.World.PortOf(ForwardingMode.L4, FuzzWorld.Vips[ipv4 ? 0 : 1]);
        FiveTuple former = make.NewTuple(ipv4, PacketBuilder.Tcp, port);
        FuzzService service = _run.World.Service(former.Destination, port, former.Protocol)!;
        Feed(GaleObject.XdpPublic, make.Opening(former, Syn));
        if (_run.Checker.Find(former) is not { } translation)
            return;
        FiveTuple answer = Answer(former), heir;
        Feed(GaleObject.TcPrivate, make.Opening(answer, Syn | Ack));
        Feed(GaleObject.XdpPublic, make.Opening(former, Ack));
        Feed(GaleObject.TcPrivate, make.Opening(answer, Ending()));
        Feed(GaleObject.XdpPublic, make.Opening(former, Ending()));
        Happen(new FuzzInput("", [], LaterMs: PortReuseMs));
        do
        {
            heir = make.NewTuple(ipv4, PacketBuilder.Tcp, port);
        }
        while (FuzzWorld.Choose(service, heir) != _run.World.NodeOf(translation.Node));
        uint start = (uint)_random.NextInt64();
        Feed(GaleObject.XdpPublic, make.Segment(heir, Syn, start, 0, hasData: false), takes: translation);
        if (_random.Next(2) == 0)
            Damaged(GaleObject.XdpPublic, make.Opening(heir, Syn));
        for (int n = 0; n < 2; n++)
        {
            uint acknowledged = _random.Next(8) == 0 ? start + 1 : (uint)_random.NextInt64();
            byte[] segment = make.Segment(answer, Ack, 0, acknowledged, hasData: _random.Next(8) == 0);
            Feed(GaleObject.TcPrivate, _random.Next(3) == 0 ? _mutator!.Mutate(segment) : segment);
        }

        byte Ending() => _random.Next(5) == 0 ? Rst : (byte)(Fin | Ack);
    }

    /// <summary>Runs a step that does not send a packet.</summary>
    private void Happen(FuzzInput input)
    {
        _fed.Add(input);
        _run.Feed(input);
    }

    /// <summary>Sends undamaged packets between a client and its node, in the forwarding mode of a random port.</summary>
    private void Converse(FrameFactory make)
    {
        bool ipv4 = _random.Next(2) == 0;
        UInt128 vip = FuzzWorld.Vips[ipv4 ? 0 : 1];
        byte protocol = _random.Next(2) == 0 ? PacketBuilder.Tcp : PacketBuilder.Udp;
        FiveTuple client = make.NewTuple(ipv4, protocol, _run.World.PortOf((ForwardingMode)_random.Next(3), vip));
        FuzzService service = _run.World.Service(vip, client.DestinationPort, protocol)!;
        int node = FuzzWorld.Choose(service, client);
        if (node < 0 || _run.World.IsRefused(service, client.Source) || _run.World.IsGivenUp(node) || _run.Checker.Find(client) is not null)
            return;
        byte[] opening = make.Opening(client, PacketBuilder.Syn);
        Must(GaleObject.XdpPublic, opening);
        if (_run.Checker.WasOverLimit)
            return;
        if (service.Forwarding != ForwardingMode.L4)
        {
            // Two empty datagrams are equal. With a lower TTL, the second one would be dropped as a loop.
            Must(GaleObject.XdpPublic, FrameFactory.WithTtl(make.Transport(client), FrameView.Parse(opening).Ttl));
            return;
        }

        FiveTuple answer = Answer(client);
        Must(GaleObject.TcPrivate, make.Opening(answer, PacketBuilder.Syn | PacketBuilder.Ack));
        for (int n = _random.Next(1, 4); n > 0; n--)
        {
            Must(GaleObject.XdpPublic, make.Transport(client));
            if (_run.Checker.WasOverLimit)
                return;
        }

        for (int n = _random.Next(1, 4); n > 0; n--)
            Must(GaleObject.TcPrivate, make.Transport(answer));
        _flows.Add(client);
    }

    /// <summary>Sends more packets of an existing flow. They are damaged or have flags that end the flow.</summary>
    private void FeedOfFlow(FrameFactory make)
    {
        if (_flows.Count == 0)
            return;
        FiveTuple client = _random.GetItems(_flows.ToArray(), 1)[0];
        byte flags = _random.Next(2) == 0 ? PacketBuilder.Ack : (byte)_random.Next(256);
        if (_random.Next(2) == 0)
            Damaged(GaleObject.XdpPublic, make.Transport(client, flags));
        else
            Damaged(GaleObject.TcPrivate, make.Transport(Answer(client), flags));
    }

    /// <summary>
    /// Sends an ICMP error about a packet that was forwarded earlier. It comes from beyond the load balancer, on the side to which that
    /// packet went.
    /// </summary>
    private void FeedError(FrameFactory make)
    {
        (string program, byte[] frame) = _recent[_random.Next(_recent.Count)];
        FrameView view = FrameView.Parse(frame);
        Damaged(Other(program), make.Error(frame, _random.Next(2) == 0 ? make.Client(view.IsIpv4) : view.Tuple.Destination));
    }

    private void FeedFragments(FrameFactory make)
    {
        bool ipv4 = _random.Next(2) == 0;
        FiveTuple client = make.NewTuple(ipv4, PacketBuilder.Udp, _random.GetItems(FuzzWorld.Ports, 1)[0]);
        (byte[] first, byte[] later) = make.Fragments(client);
        Damaged(GaleObject.XdpPublic, first);
        Damaged(GaleObject.XdpPublic, later);
        if (_run.Checker.Find(client) is null)
            return;
        (first, later) = make.Fragments(Answer(client));
        Damaged(GaleObject.TcPrivate, first);
        Damaged(GaleObject.TcPrivate, later);
    }

    private FiveTuple Answer(in FiveTuple client)
    {
        Translation translation = _run.Checker.Find(client)!.Value;
        return new FiveTuple(translation.Node, translation.NodePort, translation.Source, translation.SourcePort, client.Protocol);
    }

    private void Damaged(string program, byte[] frame) => Feed(program, _random.Next(3) == 0 ? frame : _mutator!.Mutate(frame));

    private void Must(string program, byte[] frame) => Feed(program, frame, must: true);

    private void Feed(string program, byte[] frame, bool must = false, Translation? takes = null)
    {
        if (_remaining-- <= 0)
            return;
        // A SYN that takes a port must not be too big, or the checker would not see that.
        ushort segmentSize = rig.IsInTc(program) && takes is null ? SegmentSize(program, frame, must) : (ushort)0;
        FuzzInput input = new(program, Acceptable(program, frame), must, SegmentSize: segmentSize, Takes: takes);
        _fed.Add(input);
        FuzzOutcome outcome = _run.Feed(input);
        if (outcome is not (FuzzOutcome.ForwardedL4 or FuzzOutcome.ReturnedL4))
            return;
        if (_recent.Count == RecentMax)
            _recent.RemoveAt(_random.Next(RecentMax));
        _recent.Add((program, _run.After));
    }

    /// <summary>
    /// Returns a segment size, so that some packets consist of several merged segments, which may be too big. Fragments are never merged.
    /// </summary>
    private ushort SegmentSize(string program, byte[] frame, bool must)
    {
        // The kernel encapsulates only merged TCP segments, but BPF_PROG_TEST_RUN does not set the protocol of merged segments.
        if (must && program == GaleObject.XdpPublic && FrameView.TryParse(frame, out FrameView tunnelled)
            && tunnelled.TryReadPorts(frame, out tunnelled)
            && _run.World.Service(tunnelled.Tuple.Destination, tunnelled.Tuple.DestinationPort, tunnelled.Protocol)
                is { Forwarding: ForwardingMode.L3 })
        {
            return 0;
        }

        bool merged = _random.Next(MergedOneIn) == 0 && FrameView.TryParse(frame, out FrameView view)
            && view is { IsTransport: true, Fragment: FragmentKind.None };
        return merged ? (ushort)_random.Next(1, must || _random.Next(2) == 0 ? 100 : 2000) : (ushort)0;
    }

    /// <summary>
    /// Extends a frame to the minimum that BPF_PROG_TEST_RUN accepts: an Ethernet header and one more byte, or in TC a complete IP header
    /// if the EtherType is IP.
    /// </summary>
    private byte[] Acceptable(string program, byte[] frame)
    {
        bool header = rig.IsInTc(program);
        if (frame.Length < 15)
            frame = [.. frame, .. new byte[15 - frame.Length]];
        int least = (frame[12], frame[13]) switch
        {
            (0x08, 0x00) when header => 34,
            (0x86, 0xdd) when header => 54,
            _ => 15,
        };
        return frame.Length >= least ? frame : [.. frame, .. new byte[least - frame.Length]];
    }

    private static string Other(string program) => program == GaleObject.XdpPublic ? GaleObject.TcPrivate : GaleObject.XdpPublic;
}
