using System.Buffers.Binary;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Copies;

/// <summary>Encodes the numbers of a flow that began with a SYN cookie (docs/internals/wire-format.md).</summary>
internal static class CookieCodec
{
    public const int Size = 14;

    private const int ScaleMask = 0x0f, NodeHasSpoken = 0x10;

    public static void Write(Span<byte> to, in GaleCookieFlow cookie)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(to, cookie.Cookie);
        BinaryPrimitives.WriteUInt32LittleEndian(to[4..], cookie.First);
        BinaryPrimitives.WriteUInt32LittleEndian(to[8..], cookie.Shift);
        to[12] = (byte)(cookie.NodeScale | (cookie.HasNodeSpoken != 0 ? NodeHasSpoken : 0));
        to[13] = cookie.Window;
    }

    /// <summary>Only the replica that has sent the cookie counts the end of the handshake, so the client of a copy has spoken.</summary>
    public static GaleCookieFlow Read(ReadOnlySpan<byte> from) => new()
    {
        Cookie = BinaryPrimitives.ReadUInt32LittleEndian(from),
        First = BinaryPrimitives.ReadUInt32LittleEndian(from[4..]),
        Shift = BinaryPrimitives.ReadUInt32LittleEndian(from[8..]),
        NodeScale = (byte)(from[12] & ScaleMask),
        Window = from[13],
        HasNodeSpoken = (from[12] & NodeHasSpoken) != 0 ? (byte)1 : (byte)0,
        HasClientSpoken = 1,
    };
}
