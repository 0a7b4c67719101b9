using GaleLb.DataPlane;
using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>
/// A <see cref="PacketRig"/> whose private interface has no Ethernet headers (WireGuard, TUN). The header is removed before the program
/// gets a packet from a node. The result gets the header that it would have with Ethernet.
/// </summary>
public sealed class HeaderlessPacketRig() : PacketRig(PublicHook.Tc, new GaleOptions { PrivateHeaderless = 1 })
{
    private const int EthernetLength = 14;
    private const int MacLength = 6;
    private const int TypeAt = 2 * MacLength;

    /// <summary>Whether such an interface can deliver the packet of a frame: an IP packet without VLAN tags.</summary>
    public static bool CanDeliver(ReadOnlySpan<byte> frame) =>
        frame.Length > EthernetLength
        && ((frame[TypeAt..EthernetLength].SequenceEqual((ReadOnlySpan<byte>)[0x08, 0x00]) && frame[EthernetLength] >> 4 == 4)
            || (frame[TypeAt..EthernetLength].SequenceEqual((ReadOnlySpan<byte>)[0x86, 0xDD]) && frame[EthernetLength] >> 4 == 6));

    public override (uint Verdict, byte[] Frame) Run(
        string program, ReadOnlySpan<byte> frame, uint flags = 0, ReadOnlySpan<byte> context = default)
    {
        if (program != GaleObject.TcPrivate)
            return base.Run(program, frame, flags, context);
        (uint verdict, byte[] left) = base.Run(program, frame[EthernetLength..], flags, context);
        ReadOnlySpan<byte> destination = frame[..MacLength], source = frame[MacLength..TypeAt], type = frame[TypeAt..EthernetLength];
        if (Verdict.Name(program, verdict) != Verdict.Redirect)
            return (verdict, [.. destination, .. source, .. type, .. left]);
        // An answer to the node keeps its headers. A packet to a client has an empty Ethernet header, which the kernel fills in.
        if (left[0] >> 4 is 4 or 6)
            return (verdict, [.. source, .. destination, .. type, .. left]);
        // A SYN for another node has the addresses of its next hop.
        bool hasAddresses = left.AsSpan(0, TypeAt).ContainsAnyExcept((byte)0);
        return (verdict, hasAddresses ? left : [.. destination, .. source, .. left[TypeAt..]]);
    }
}
