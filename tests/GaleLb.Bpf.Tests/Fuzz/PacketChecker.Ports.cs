using GaleLb.Bpf.Tests.Support;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks connections that get the source port of an ended one, which their node may still know.</content>
internal sealed partial class PacketChecker
{
    /// <summary>An acknowledgement that is at most this far beyond a SYN may be of its own connection.</summary>
    private const uint SynReach = 1 << 17;

    /// <summary>The sides of connections that have sent a FIN. It counts also if it is too big to be forwarded.</summary>
    private readonly HashSet<(FiveTuple Client, bool IsNode)> _finished = [];

    /// <summary>The TCP header of the last SYN that a node has got, for each client whose SYN the replica may still repeat.</summary>
    private readonly Dictionary<FiveTuple, byte[]> _keptSyns = [];

    private static bool IsSyn(ReadOnlySpan<byte> frame) =>
        FrameView.TryParse(frame, out FrameView view) && view.Protocol == PacketBuilder.Tcp && view.TryReadPorts(frame, out view)
        && (view.TcpFlags & SynFlag) != 0;

    /// <summary>Checks that a new flow may take the source port of another one.</summary>
    private void CheckInherited(in FiveTuple client, in FiveTuple owner)
    {
        Check(owner.Protocol == PacketBuilder.Tcp && !_established.Contains(owner), "a source is one flow's alone", $"it is {owner}'s");
        if (_finished.Contains((owner, true)) && _finished.Contains((owner, false)))
            _keptSyns[client] = [];
    }

    /// <summary>Checks a SYN with which the replica answers a node. A reset has preceded it, which a test run does not return.</summary>
    private FuzzOutcome CheckRepeatedSyn(in FiveTuple client, ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after)
    {
        Check(_keptSyns.Remove(client, out byte[]? header), "only the port of a closed connection is reset, and once", $"{client}");
        bool isBare = view.TcpFlags == PacketBuilder.Ack && view.IpLength == view.IpHeader + view.TcpHeader;
        Check(isBare && view.Fragment == FragmentKind.None, "only a bare ACK shows TIME_WAIT", $"{view}");
        uint distance = ReadUInt32BigEndian(before[(view.L4 + 8)..]) - ReadUInt32BigEndian(header.AsSpan(4));
        Check(distance is 0 or > SynReach, "the new connection is never reset", $"the node has acknowledged {distance} beyond its SYN");
        CheckSame(after, ExpectedFrame.RepeatedSyn(before, view, header), "the client's last SYN");
        return FuzzOutcome.AnsweredTimeWait;
    }
}
