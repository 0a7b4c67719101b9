using System.Net;
using GaleLb.Bpf.Tests.Support;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>
/// A TCP connection, which may begin with a SYN cookie. Its first node may refuse it, and the service address may move before the last step
/// of its handshake.
/// </summary>
internal sealed class TcpConversation : Conversation
{
    /// <summary>After a stray FIN or reset, each end must send twice with this distance. One report may undo the first time.</summary>
    private const int TalkMs = 1_200;

    /// <summary>If they have not done so in this time, the flow may expire.</summary>
    private const int DoubtMaxMs = 9_000;

    /// <summary>The time after which both replicas know that a young connection goes on after a stray FIN.</summary>
    private const int SettleMs = 5_000;

    /// <summary>A connection has a copy after this time, unless it has ended.</summary>
    private const int CopiedMs = 200;

    private readonly Route _route;
    private readonly TcpEnd[] _ends;
    private readonly bool[] _hasSentReset = new bool[2];

    /// <summary>When both replicas know that the handshake is complete. Until then, a stray reset ends it.</summary>
    private readonly long _confirmedMs;
    private readonly long _begunMs;
    private Doubt? _doubt;
    private long _settledMs, _crossings, _firstAfterMoveMs;
    private bool _isExcused, _isDisconnected, _mayLinger, _mayHaveResumed, _hadStray, _hasFinInDoubt;
    private long? _strayFinMs, _earlyResetMs;

    public TcpConversation(Cluster cluster, Random random, IPEndPoint client)
        : base(cluster, random, client)
    {
        _begunMs = _firstAfterMoveMs = Time.NowMs;
        uint[] first = [AnyNumber(), AnyNumber()];
        bool hasCookie = random.Next(3) == 0, isRefused = random.Next(4) == 0;
        Segment syn = new(PacketBuilder.Syn, first[0] - 1);
        Route? route = hasCookie
            ? cluster.OpenWithCookie(client, first[0], first[1], isRefused)
            : cluster.FromClient(client, PacketBuilder.Tcp, syn);
        if (isRefused && !hasCookie && route is not null)
            route = cluster.Refuse(route, syn, byError: false).Moved ?? cluster.FromClient(client, PacketBuilder.Tcp, syn);
        Check(route is not null, KeepsItsNode, () => "the SYN reaches no node");
        _route = route!;
        _ends = [new(Time, first[0], first[1], s => Send(Side.Client, s)), new(Time, first[1], first[0], s => Send(Side.Node, s))];
        if (!hasCookie)
            Cross(Side.Node, new Segment(PacketBuilder.Syn | PacketBuilder.Ack, first[1] - 1));
        if (random.Next(10) == 0)
        {
            cluster.Move();
            _confirmedMs = Time.NowMs + ReportMs;
        }

        Cross(Side.Client, new Segment(PacketBuilder.Ack, first[0]));
        _ends[0].Talk(100);
        _settledMs = Time.NowMs + SettleMs;
    }

    public override bool IsOver => _isExcused || _isDisconnected || _ends.All(end => end.IsClosed);

    private bool IsInUse => !_isExcused && !_isDisconnected && !_ends.Any(end => end.IsClosed);

    private bool IsSettledAfterStray => !_hadStray || IsSettled;

    private bool IsSettled => _doubt is null && Time.NowMs >= _settledMs;

    public override void Step()
    {
        Side side = AnySide();
        TcpEnd end = _ends[(int)side];
        switch (Random.Next(40))
        {
            case < 3:
                end.Talk(Random.Next(1, 1_000));
                end.Close();
                break;
            case 3:
                end.Talk(Random.Next(1, 1_000));
                end.Abort();
                break;
            case 4 when Random.Next(2) == 0:
                Disconnect();
                break;
            case < 8:
                Cluster.SendError(_route, side, isPortUnreachable: Random.Next(2) == 0);
                break;
            case < 15 when IsInUse && Time.NowMs >= _confirmedMs:
                SendStray(side, Random.GetItems<byte>([PacketBuilder.Rst, PacketBuilder.Rst, PacketBuilder.Fin, PacketBuilder.Syn], 1)[0]);
                break;
            default:
                end.Talk(Random.Next(1, 1_000));
                break;
        }
    }

    public override void CheckReplicas()
    {
        if (!IsInUse || !IsSettled)
            return;
        int fins = _ends.Count(end => end.HasSentFin);
        if (fins < 2)
            CheckOnBoth(_route, StaysOpen, flow => fins > 0 ? flow?.IsOpen == true : flow?.State == GaleFlowState.Established);
    }

    private void Disconnect()
    {
        // A replica may not know a new connection yet, or take one that has just gone on after a stray segment for a later one.
        if (!IsInUse || !IsSettled)
            return;
        bool wasOpen = Cluster.Disconnect(Random.Next(2) == 0 ? Cluster.Holder : Cluster.Other, _route);
        Check(wasOpen || _ends.All(end => end.HasSentFin), StaysOpen, () => $"{_route} is not open");
        _isExcused = !wasOpen;
        _isDisconnected = true;
        ExpectEnd(_route, () => !_isExcused);
    }

    /// <summary>Sends a segment with a number that its receiver does not accept. The ends then mostly go on talking.</summary>
    private void SendStray(Side side, byte flag)
    {
        uint next = _ends[(int)side].Next;
        uint number = Random.Next(3) switch
        {
            0 => next - (uint)Random.Next(2 * (int)TcpEnd.Window, 1 << 30),
            1 when flag != PacketBuilder.Fin => next + (uint)Random.Next(30_000, 1 << 20),
            _ => next + (uint)Random.Next(1 << 25, 1 << 30),
        };
        bool acknowledges = flag == PacketBuilder.Fin || (flag == PacketBuilder.Syn ? side == Side.Node : Random.Next(2) == 0);
        Segment stray = new((byte)(flag | (acknowledges ? PacketBuilder.Ack : 0)), number, AnyNumber());
        Time.Note(Client.Address, "the next segment is a stray one");
        NoteStray(side, flag);
        if (Cross(side, stray))
            Travel(() => _ends[1 - (int)side].Receive(stray));
        for (int round = Random.Next(10) == 0 ? 0 : 8; round > 0; round--)
            Time.After(Random.Next(600) + ((round - 1) * 600), () => _ends[(int)AnySide()].Talk(Random.Next(1, 100)));
    }

    private void NoteStray(Side side, byte flag)
    {
        // A SYN may replace a connection that seems to be over, and a FIN replaces the number of the last one.
        if (flag == PacketBuilder.Syn)
        {
            _isExcused |= !IsSettled || _ends.All(end => end.HasSentFin);
            return;
        }

        if (flag == PacketBuilder.Fin)
        {
            _isExcused |= _ends[(int)side].HasSentFin || (_strayFinMs is not null && !IsSettled);
            // In a report, a reset with both FINs is that of the node.
            _isExcused |= _doubt is not null && _ends[1 - (int)side].HasSentFin && Cluster.MovedMs >= _begunMs;
            _strayFinMs ??= Time.NowMs;
        }
        else if (Time.NowMs - _begunMs < CopiedMs)
        {
            _earlyResetMs ??= Time.NowMs;
        }

        _hadStray = true;
        Doubt doubt = _doubt = new Doubt(_doubt?.SinceMs ?? Time.NowMs, Time.NowMs);
        Time.After(doubt.SinceMs + DoubtMaxMs - Time.NowMs, () => _isExcused |= _doubt == doubt);
    }

    private void Send(Side side, Segment segment) => Travel(() =>
    {
        bool arrives = Cross(side, segment);
        Follow(side, segment);
        if (arrives)
            Travel(() => _ends[1 - (int)side].Receive(segment));
    });

    /// <summary>Lets a segment pass a replica, and returns whether it has.</summary>
    private bool Cross(Side side, Segment segment)
    {
        bool arrives = Cluster.Send(_route, side, segment);
        if (segment.Flags == PacketBuilder.Syn && Cluster.ChallengeFor(_route) is { } challenge)
        {
            Travel(() => _ends[(int)Side.Client].Receive(challenge));
            return false;
        }

        // A connection that seems to have ended gets no first copy.
        _isExcused |= !arrives && _doubt?.SinceMs <= _earlyResetMs && Cluster.MovedMs >= _earlyResetMs;
        if (IsInUse)
            Check(arrives, KeepsItsNode, () => $"{segment} of the {side} does not arrive by {_route}");
        return arrives;
    }

    /// <summary>Notes a segment of one of the ends that has reached a replica.</summary>
    private void Follow(Side side, Segment segment)
    {
        if (segment.Has(PacketBuilder.Rst))
            (_hasSentReset[(int)side], _mayLinger) = (true, false);
        else if (_hasSentReset[(int)side])
            (_mayLinger, _mayHaveResumed) = (true, true); // Its reset looks like a stray one, until the other end answers.
        _hasFinInDoubt |= segment.Has(PacketBuilder.Fin) && !IsSettledAfterStray;
        if (_doubt is { } doubt && !segment.Has(PacketBuilder.Rst) && doubt.IsRemovedBy(side, Time.NowMs))
        {
            // Only the replica that has seen a FIN knows its number, and it may need a report of the other one first.
            foreach (int delayMs in (int[])[0, ReportMs - 1])
                Time.After(delayMs, () => _isExcused |= _strayFinMs is not null && Cluster.MovedMs >= doubt.SinceMs);
            // The first report of a half-closed connection takes no reset back at the former holder.
            bool needsPass = _hasFinInDoubt && Cluster.MovedMs >= doubt.SinceMs;
            (_doubt, _settledMs) = (null, Math.Max(_settledMs, Time.NowMs + ReportMs + (needsPass ? CopyStream.PassMs : 0)));
        }

        long crossing = ++_crossings;
        // A replica reports the first segment that it sees of a young copy.
        if (side == Side.Node && Cluster.MovedMs > _firstAfterMoveMs)
            _firstAfterMoveMs = Time.NowMs;
        bool isReporting = _firstAfterMoveMs > _begunMs && Time.NowMs - _firstAfterMoveMs < ReportMs;
        if (!_isDisconnected && _ends.Any(end => end.IsClosed))
            ExpectEnd(_route, () => crossing == _crossings && HasEndedInSight(), _mayHaveResumed || !IsSettledAfterStray || isReporting);
    }

    private bool HasEndedInSight()
    {
        if (_isExcused || _isDisconnected || _mayLinger)
            return false;
        if (_hasSentReset.Contains(true))
            return true;
        // A real FIN may be taken back with a stray segment: if it comes just after one, or through another replica than a stray FIN.
        bool mayLackFin = _hasFinInDoubt || Cluster.MovedMs >= _strayFinMs;
        return !mayLackFin && _doubt is null && _ends.All(end => end is { IsClosed: true, IsReset: false });
    }

    /// <summary>The time in which stray segments may have closed the flow.</summary>
    private sealed class Doubt(long sinceMs, long lastMs)
    {
        private readonly long?[] _firstMs = new long?[2];
        private readonly bool[] _hasTalked = new bool[2];

        public long SinceMs => sinceMs;

        public bool IsRemovedBy(Side side, long nowMs)
        {
            if (nowMs - lastMs >= TalkMs)
                _hasTalked[(int)side] = nowMs - (_firstMs[(int)side] ??= nowMs) >= TalkMs;
            return !_hasTalked.Contains(false);
        }
    }
}
