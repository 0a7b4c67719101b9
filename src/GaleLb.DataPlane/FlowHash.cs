using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>
/// Computes the ring slot that the packet programs choose for a new flow. Must not change: docs/internals/packet-walk.md describes it.
/// </summary>
public static class FlowHash
{
    private const ulong Multiplier = 0x9e3779b97f4a7c15;

    /// <summary>How many slots a new flow tries to find a node that it can use.</summary>
    private const int SlotsMax = 64;

    /// <summary>Returns a value from 0 to <see cref="ForwardingTable.RingSlots"/> − 1.</summary>
    public static int Slot(IPEndPoint client, IPEndPoint service, Protocol protocol, HashPolicy policy, uint seed) =>
        Slot(Of(client, service, protocol, policy, seed));

    /// <summary>Returns this slot and the following ones, which a flow tries if its mode cannot use a node.</summary>
    public static IEnumerable<int> Slots(IPEndPoint client, IPEndPoint service, Protocol protocol, HashPolicy policy, uint seed)
    {
        uint hash = Of(client, service, protocol, policy, seed);
        for (ulong attempt = 0; attempt < SlotsMax; attempt++)
        {
            yield return Slot(hash);
            hash = (uint)(Take(hash, attempt) >> 32);
        }
    }

    /// <summary>Returns the slots for a service. With persistence, only the client's network counts, as in hash_choice.</summary>
    public static IEnumerable<int> Slots(IPEndPoint client, IPEndPoint destination, ServiceRow service, uint seed)
    {
        if (service.Persistence is not { } persistence)
            return Slots(client, destination, service.Protocol, service.Definition.Hash, seed);
        int hostBits = 128 - persistence.BitsOf(isIPv4: client.AddressFamily == AddressFamily.InterNetwork);
        byte[] network = client.Address.MapToIPv6().GetAddressBytes();
        BinaryPrimitives.WriteUInt128BigEndian(network, BinaryPrimitives.ReadUInt128BigEndian(network) >> hostBits << hostBits);
        return Slots(new IPEndPoint(new IPAddress(network), 0), destination, service.Protocol, HashPolicy.Source, seed);
    }

    private static int Slot(uint hash) => (int)((ulong)hash * ForwardingTable.RingSlots >> 32);

    internal static uint Of(IPEndPoint client, IPEndPoint service, Protocol protocol, HashPolicy policy, uint seed)
    {
        ulong hash = Take(seed, client.Address);
        if (policy == HashPolicy.FiveTuple)
        {
            hash = Take(hash, service.Address);
            hash = Take(hash, ((ulong)protocol << 32) | ((ulong)(ushort)client.Port << 16) | (ushort)service.Port);
        }

        return (uint)(Take(hash, 0) >> 32);
    }

    /// <summary>As client_hash in bpf/flows/persistence.h.</summary>
    internal static ulong OfClient(IPAddress client, int bits, ushort firstId, uint seed)
    {
        UInt128 address = BinaryPrimitives.ReadUInt128BigEndian(client.MapToIPv6().GetAddressBytes());
        ulong high = (ulong)(address >> (128 - Math.Min(bits, 64))), low = bits > 64 ? (ulong)address >> (128 - bits) : 0;
        return Take(Take(Take(Take(seed, high), low), ((ulong)bits << 16) | firstId), 0);
    }

    private static ulong Take(ulong hash, IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.MapToIPv6().TryWriteBytes(bytes, out _);
        hash = Take(hash, BinaryPrimitives.ReadUInt64BigEndian(bytes));
        return Take(hash, BinaryPrimitives.ReadUInt64BigEndian(bytes[8..]));
    }

    private static ulong Take(ulong hash, ulong word)
    {
        hash = unchecked((hash ^ word) * Multiplier);
        return hash ^ (hash >> 32);
    }
}
