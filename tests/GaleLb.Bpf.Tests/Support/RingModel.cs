using System.Buffers.Binary;
using System.Net;

namespace GaleLb.Bpf.Tests.Support;

/// <summary>A second implementation of the slot selection, written from its description in docs/internals/packet-walk.md.</summary>
public static class RingModel
{
    private const int Slots = 65_537;

    public static int Slot(IPEndPoint source, IPEndPoint destination, byte protocol, bool sourceOnly, uint seed) =>
        (int)((UInt128)Hash(source, destination, protocol, sourceOnly, seed) * Slots >> 32);

    public static uint Hash(IPEndPoint source, IPEndPoint destination, byte protocol, bool sourceOnly, uint seed)
    {
        ulong hash = Address(seed, source.Address);
        if (!sourceOnly)
        {
            hash = Address(hash, destination.Address);
            hash = Word(hash, ((ulong)protocol << 32) | ((ulong)(ushort)source.Port << 16) | (ushort)destination.Port);
        }

        return (uint)(Word(hash, 0) >> 32);
    }

    /// <summary>
    /// Returns the hash that finds an L2 or L3 flow among the flows with a known node (bpf/flows/flow_nodes.h). It covers both addresses
    /// and ports.
    /// </summary>
    public static ulong FlowHash(IPEndPoint source, IPEndPoint destination, byte protocol, uint seed)
    {
        ulong ports = ((ulong)BinaryPrimitives.ReverseEndianness((ushort)source.Port) << 48) | ((ulong)BinaryPrimitives.ReverseEndianness(
            (ushort)destination.Port) << 32);
        return Word(Hash(source, destination, protocol, sourceOnly: false, seed), ports);
    }

    private static ulong Address(ulong hash, IPAddress address)
    {
        byte[] bytes = address.MapToIPv6().GetAddressBytes();
        hash = Word(hash, BinaryPrimitives.ReadUInt64BigEndian(bytes));
        return Word(hash, BinaryPrimitives.ReadUInt64BigEndian(bytes.AsSpan(8)));
    }

    private static ulong Word(ulong hash, ulong word)
    {
        hash = unchecked((hash ^ word) * 0x9e3779b97f4a7c15);
        return hash ^ (hash >> 32);
    }
}
