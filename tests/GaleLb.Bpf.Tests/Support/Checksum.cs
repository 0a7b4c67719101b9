using System.Buffers.Binary;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>
/// Calculates Internet checksums (RFC 1071) independently of the packet programs. The tests use them to build frames and to check results.
/// </summary>
public static class Checksum
{
    /// <summary>
    /// Returns the checksum of bytes whose checksum field is zero. If the field contains the correct checksum, the result is 0.
    /// </summary>
    public static ushort Of(ReadOnlySpan<byte> bytes) => Fold(Sum(bytes));

    /// <summary>Returns the checksum of a TCP, UDP or ICMPv6 packet, including the pseudo header from its IP header.</summary>
    public static ushort OfTransport(ReadOnlySpan<byte> ip, ReadOnlySpan<byte> transport, byte protocol)
    {
        ReadOnlySpan<byte> addresses = ip[0] >> 4 == 4 ? ip[12..20] : ip[8..40];
        return Fold(Sum(addresses) + protocol + (ulong)transport.Length + Sum(transport));
    }

    private static ulong Sum(ReadOnlySpan<byte> bytes)
    {
        ulong sum = 0;
        for (int i = 0; i + 1 < bytes.Length; i += 2)
            sum += BinaryPrimitives.ReadUInt16BigEndian(bytes[i..]);
        return bytes.Length % 2 == 1 ? sum + ((ulong)bytes[^1] << 8) : sum;
    }

    private static ushort Fold(ulong sum)
    {
        while (sum >> 16 != 0)
            sum = (sum & 0xffff) + (sum >> 16);
        return (ushort)~sum;
    }
}
