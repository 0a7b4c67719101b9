using GaleLb.Bpf.Tests.Support;

namespace GaleLb.Bpf.Tests.Conversations;

/// <summary>One end of an established TCP connection (RFC 9293 and RFC 5961), without congestion control.</summary>
/// <param name="next">Its next sequence number.</param>
/// <param name="expected">That of the other end.</param>
internal sealed class TcpEnd(Timeline time, uint next, uint expected, Action<Segment> send)
{
    public const uint Window = 65_535;
    private const int RetransmitMs = 300, RetransmissionsMax = 6;

    private readonly Queue<Segment> _unacknowledged = [];
    private readonly Dictionary<uint, Segment> _early = [];
    private uint _expected = expected;
    private bool _hasFin;

    public uint Next { get; private set; } = next;

    public bool HasSentFin { get; private set; }

    /// <summary>Whether it has sent or accepted a reset.</summary>
    public bool IsReset { get; private set; }

    public bool IsClosed => IsReset || (HasSentFin && _hasFin && _unacknowledged.Count == 0);

    /// <summary>Sends data, or only an acknowledgement after its FIN.</summary>
    public void Talk(int length)
    {
        if (IsClosed)
            return;
        if (HasSentFin)
            Acknowledge();
        else
            SendReliably(new Segment(PacketBuilder.Ack, Next, _expected, length));
    }

    public void Close()
    {
        if (IsReset || HasSentFin)
            return;
        HasSentFin = true;
        SendReliably(new Segment(PacketBuilder.Fin | PacketBuilder.Ack, Next, _expected));
    }

    public void Abort()
    {
        if (IsClosed)
            return;
        IsReset = true;
        send(new Segment(PacketBuilder.Rst | PacketBuilder.Ack, Next, _expected));
    }

    public void Receive(Segment segment)
    {
        bool isInWindow = segment.Sequence - _expected < Window;
        if (segment.Has(PacketBuilder.Rst))
        {
            if (segment.Sequence == _expected)
                IsReset = true;
            else if (isInWindow && !IsClosed)
                Acknowledge();
        }
        else if (IsReset)
        {
            send(new Segment(PacketBuilder.Rst, segment.Acknowledged));
        }
        else if (segment.Has(PacketBuilder.Syn) || !isInWindow)
        {
            if (segment.End != segment.Sequence || segment.Has(PacketBuilder.Syn))
                Acknowledge();
        }
        else
        {
            Accept(segment);
        }
    }

    private void Accept(Segment segment)
    {
        while (_unacknowledged.TryPeek(out Segment first) && (int)(segment.Acknowledged - first.End) >= 0)
            _unacknowledged.Dequeue();
        if (segment.End == segment.Sequence)
            return;
        _early[segment.Sequence] = segment;
        while (_early.Remove(_expected, out Segment inOrder))
            (_expected, _hasFin) = (inOrder.End, inOrder.Has(PacketBuilder.Fin));
        Acknowledge();
    }

    private void Acknowledge() => send(new Segment(PacketBuilder.Ack, Next, _expected));

    private void SendReliably(Segment segment)
    {
        Next = segment.End;
        _unacknowledged.Enqueue(segment);
        Transmit(segment, 0);
    }

    /// <summary>Repeats only the first unacknowledged segment, so data may be repeated without the FIN behind it.</summary>
    private void Transmit(Segment segment, int repeated)
    {
        send(segment with { Acknowledged = _expected });
        Wait();

        void Wait() => time.After(RetransmitMs << repeated, () =>
        {
            if (IsReset || !_unacknowledged.Contains(segment))
                return;
            if (_unacknowledged.Peek() != segment)
                Wait();
            else if (repeated < RetransmissionsMax)
                Transmit(segment, repeated + 1);
            else
                Abort();
        });
    }
}
