using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.State.Services;

/// <summary>
/// Identifies a ring by its input: the scheduler, the number of nodes, and the sum of their tokens modulo 2^128. Rings with equal input are
/// equal. A change of one node needs only a subtraction and an addition.
/// </summary>
/// <remarks>
/// This is the multiset hash AdHash (Bellare and Micciancio 1997). Each token has 128 bits of a SHA-256 hash, which includes the hash seed.
/// </remarks>
public readonly record struct RingInput(Scheduler Scheduler, UInt128 Sum, int Nodes) : IComparable<RingInput>
{
    /// <param name="weight">The weight in the service, if that is not the node's own.</param>
    internal RingInput Add(NodeRecord node, ushort? weight) =>
        this with { Sum = unchecked(Sum + TokenOf(node, weight)), Nodes = Nodes + 1 };

    internal RingInput Add(RingInput others) => this with { Sum = unchecked(Sum + others.Sum), Nodes = Nodes + others.Nodes };
    internal RingInput Add(SlowStart start) => start.Token == 0 ? this : this with { Sum = unchecked(Sum + start.Token) };

    internal RingInput Remove(NodeRecord node, ushort? weight) =>
        this with { Sum = unchecked(Sum - TokenOf(node, weight)), Nodes = Nodes - 1 };

    public int CompareTo(RingInput other)
    {
        if (Sum != other.Sum)
            return Sum.CompareTo(other.Sum);
        if (Nodes != other.Nodes)
            return Nodes.CompareTo(other.Nodes);
        return ((byte)Scheduler).CompareTo((byte)other.Scheduler);
    }

    /// <summary>Returns the tokens of a node without and with its load share. A token depends on its name, index and weight.</summary>
    internal static ImmutableArray<UInt128> Tokens(ulong hashSeed, NodeRecord node) => node.Place is not { } place ? [] :
    [
        Token(hashSeed, place.Index, Scheduler.Maglev.Implementation().WeightOf(node), node.Name),
        Token(hashSeed, place.Index, Scheduler.LeastLoad.Implementation().WeightOf(node), node.Name),
    ];

    /// <summary>A weight of the service multiplies the token. No weight has the factor 1.</summary>
    private UInt128 TokenOf(NodeRecord node, ushort? weight) =>
        unchecked(node.RingTokens[Scheduler.Implementation().UsesLoad ? 1 : 0] * (weight + 2u ?? 1u));

    private static UInt128 Token(ulong hashSeed, NodeIndex index, uint weight, string name)
    {
        Span<byte> bytes = stackalloc byte[14 + (NameRules.NodeNameMax * 3)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, hashSeed);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes[8..], index.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[10..], weight);
        int length = 14 + Encoding.UTF8.GetBytes(name, bytes[14..]);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes[..length], hash);
        return BinaryPrimitives.ReadUInt128LittleEndian(hash);
    }
}
