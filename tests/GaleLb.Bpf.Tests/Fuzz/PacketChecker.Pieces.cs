using GaleLb.Bpf.Tests.Support;
using GaleLb.State.Forwarding;
using static System.Buffers.Binary.BinaryPrimitives;
using static GaleLb.Bpf.Tests.Fuzz.InvariantException;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <content>Checks L3 packets that do not fit after encapsulation. A test run returns only the last of their pieces.</content>
internal sealed partial class PacketChecker
{
    private static bool IsLeftToTc(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after) =>
        (before[6] & 1) == 0 && after.SequenceEqual([.. before[..6], (byte)(before[6] | 1), .. before[7..]]);

    private bool NeedsPieces(in FrameView view, FuzzService service, int node) =>
        service.Forwarding == ForwardingMode.L3 && view is { IsIpv4: true, DontFragment: false, IsTransport: true }
        && Leaving(view) + (FiveTuple.IsIpv4(world.NodeAddress(node)) ? 20 : 40) > world.Hops[node].Mtu;

    private FuzzOutcome CheckLeftToTc(FrameView view, FuzzService service)
    {
        Check(world.Hops.Keys.Any(node => NeedsPieces(view, service, node)), "XDP leaves only fragmentation to TC", $"{service}");
        WentNowhere(view, service);
        return FuzzOutcome.LeftToTc;
    }

    private void CheckLastPiece(ReadOnlySpan<byte> before, in FrameView view, ReadOnlySpan<byte> after, int node, uint hash)
    {
        const string Rule = "the last piece ends the packet";
        FrameView outer = FrameView.Parse(after);
        byte[] frame = [.. after[..12], 0x08, 0x00, .. after[outer.L4..]];
        Check(FrameView.TryParse(frame, out FrameView piece), Rule, "it cannot be read");
        Check(outer.IpLength <= world.Hops[node].Mtu && outer.L3 + outer.IpLength == after.Length, "MTU", "a piece has a wrong length");
        CheckSame(after, ExpectedFrame.Via(world.Hops[node], after[outer.L3..], outer.IsIpv4), "a piece has the link header of its hop");
        CheckOuter(after, outer, piece, node, hash);
        Check(FrameSums.IpHeader(frame, piece.L3) == 0xffff, "IP checksum", "that of a piece is wrong");
        Check(
            (piece.Tuple.Source, piece.Tuple.Destination, piece.Protocol, piece.Ttl + 1)
            == (view.Tuple.Source, view.Tuple.Destination, view.Protocol, view.Ttl), Rule, $"{piece}");
        int data = piece.L4;
        if (piece.Fragment == FragmentKind.None)
        {
            Check(FrameSums.Transport(frame, piece) == 0xffff, Rule, "a segment has a wrong checksum");
            data += view.Protocol == PacketBuilder.Tcp ? view.TcpHeader : 8;
        }
        else if (_segmentSize == 0)
        {
            int field = ReadUInt16BigEndian(before[(view.L3 + 6)..]) + ((view.IpLength - piece.IpLength) / 8);
            Check(ReadUInt16BigEndian(frame.AsSpan(piece.L3 + 6)) == field && piece.FragmentId == view.FragmentId, Rule, $"{piece}");
        }

        Check(before[..view.End(before.Length)].EndsWith(frame.AsSpan(data)), Rule, "it has other data");
    }
}
