using GaleLb.Bpf.Tests.Support;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>
/// What a node may make of the segments that it gets, if they must begin with a PROXY protocol header. It may miss any of them, and it may
/// have answered with a SYN cookie: it then begins a connection with any segment whose numbers have the distance of its SYN/ACK.
/// </summary>
/// <param name="length">The length of the header.</param>
internal sealed class ProxiedConnection(uint length)
{
    public const string Rule = "no byte of a client takes the place of the header";

    /// <summary>Lower than in the programs, because their clock is coarse.</summary>
    private const long ResetMs = 180;

    private uint _nodeStart;
    private uint? _formerStart;
    private bool _isSent;
    private bool _isTaken;
    private bool _isDoubted;
    private bool _hasNodeClosed;
    private long _resetMs = long.MinValue / 2;

    /// <summary>The client's first sequence number, as the node's last SYN/ACK says.</summary>
    public uint? Start { get; private set; }

    /// <summary>The client has got an acknowledgement that counted the header, and no SYN has passed since.</summary>
    public bool IsAcknowledged { get; set; }

    /// <summary>A reset or a further SYN has passed at any time.</summary>
    public bool WasDoubted { get; private set; }

    /// <summary>Follows a SYN or a reset of the client.</summary>
    public void Interrupt(byte flags, long sentMs)
    {
        if ((flags & PacketBuilder.Syn) != 0)
            MayReopen();
        WasDoubted = true;
        // Without the node's answer, or with another flow at the same ports, there is no header to doubt.
        if (!_isSent && !_isTaken)
            return;
        _isDoubted = true;
        if ((flags & PacketBuilder.Rst) != 0 && IsAcknowledged)
            _resetMs = sentMs;
    }

    /// <summary>A SYN may have opened another flow at the same ports, even if it was not forwarded.</summary>
    public void MayReopen() => (IsAcknowledged, _hasNodeClosed) = (false, false);

    /// <summary>
    /// Neither a SYN nor its answer has passed. They may have opened another flow at the same ports, or the former one may go on.
    /// </summary>
    public void MayBeReplaced()
    {
        (_formerStart, Start) = (Start ?? _formerStart, null);
        (_isDoubted, _resetMs) = (false, long.MinValue / 2);
        MayReopen();
    }

    public void SendHeader() => _isSent = true;

    /// <summary>Follows a segment of the node, with the numbers that the node has sent.</summary>
    public void Answer(byte flags, uint sequence, uint acknowledged, long nowMs)
    {
        bool isReset = (flags & PacketBuilder.Rst) != 0;
        if (isReset)
            (WasDoubted, _isDoubted) = (true, _isDoubted || IsAcknowledged);
        if ((flags & PacketBuilder.Ack) == 0)
            return;
        if ((flags & PacketBuilder.Syn) != 0)
        {
            // The first SYN/ACK may have been too big to pass. The programs then have 0 as the start.
            bool isRepeated = acknowledged == (Start ?? 0) || acknowledged == _formerStart;
            if (_isDoubted || !isRepeated)
                (_isSent, _isTaken, _isDoubted, _resetMs) = (false, false, false, long.MinValue / 2);
            (Start, _formerStart, _nodeStart, IsAcknowledged, _hasNodeClosed) = (acknowledged, null, sequence + 1, false, false);
            return;
        }

        _hasNodeClosed |= (flags & PacketBuilder.Fin) != 0 && IsAcknowledged;
        _isTaken |= Start is not { } start || (int)(acknowledged - start) >= length;
        if (!isReset && nowMs - _resetMs >= ResetMs)
            _isDoubted = false;
    }

    /// <summary>Checks a segment with the client's own content, and with the numbers that the node gets.</summary>
    public void CheckSegment(uint sequence, uint acknowledged, bool hasData)
    {
        if (Start is not { } start)
            return;
        Check(!_isDoubted, Rule, "the node may have lost the connection");
        if (!_isTaken)
        {
            Check(_isSent, Rule, "the header was not sent");
            Check(sequence - start - length <= ushort.MaxValue, Rule, $"{sequence} is not shortly after the header at {start}");
            Check(acknowledged == _nodeStart, Rule, $"{acknowledged} instead of {_nodeStart} may fit a SYN cookie");
        }

        Check(!_hasNodeClosed || !hasData || acknowledged - sequence != _nodeStart - start, Rule, "it fits a cookie after the node's FIN");
    }

    public void CheckFragment() => Check(Start is null || (_isTaken && !_isDoubted), Rule, "a fragment may contain anything");
}
