using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.State.Nodes;

/// <summary>An IP address as an ordered value: IPv4 before IPv6, then by its bits.</summary>
public readonly record struct IpKey(bool V6, UInt128 Bits) : IComparable<IpKey>
{
    public static IComparer<IPAddress> Order { get; } = Comparer<IPAddress>.Create(static (a, b) => Of(a).CompareTo(Of(b)));

    public static IpKey Of(IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        bytes.Clear();
        bool v6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        address.TryWriteBytes(v6 ? bytes : bytes[12..], out _);
        return new IpKey(v6, BinaryPrimitives.ReadUInt128BigEndian(bytes));
    }

    public IPAddress ToAddress()
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, Bits);
        return new IPAddress(V6 ? bytes : bytes[12..]);
    }

    public int CompareTo(IpKey other)
    {
        int family = V6.CompareTo(other.V6);
        return family != 0 ? family : Bits.CompareTo(other.Bits);
    }
}
