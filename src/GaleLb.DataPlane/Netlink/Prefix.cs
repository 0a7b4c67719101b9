using System.Buffers.Binary;
using System.Net;

namespace GaleLb.DataPlane.Netlink;

/// <summary>A range of addresses whose IP version the holder knows. The default value contains all addresses.</summary>
/// <param name="Bits">The address from the highest bit on, with zeros after <paramref name="Length"/> bits.</param>
internal readonly record struct Prefix(UInt128 Bits, int Length)
{
    public static Prefix Of(IPAddress address)
    {
        byte[] bytes = address.GetAddressBytes();
        return Of(bytes, 8 * bytes.Length);
    }

    public static Prefix Of(ReadOnlySpan<byte> address, int length)
    {
        Span<byte> padded = stackalloc byte[16];
        padded.Clear();
        address.CopyTo(padded);
        return new Prefix(BinaryPrimitives.ReadUInt128BigEndian(padded), 128).Cut(length);
    }

    public Prefix Cut(int length) => length == 0 ? default : new(Bits & (UInt128.MaxValue << (128 - length)), length);

    public bool Contains(Prefix other) => Length <= other.Length && other.Cut(Length) == this;

    public byte[] ToBytes()
    {
        byte[] bytes = new byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Bits);
        return bytes;
    }
}
