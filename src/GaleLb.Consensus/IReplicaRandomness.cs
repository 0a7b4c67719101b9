using System.Buffers.Binary;
using System.Security.Cryptography;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>The source of a replica's random numbers: ids and election jitter.</summary>
public interface IReplicaRandomness
{
    /// <summary>Returns a number from 0 to <paramref name="bound"/> − 1.</summary>
    int Next(int bound);

    /// <summary>Returns a random id that no other member has or will have. It is never <see cref="MemberId.None"/>.</summary>
    MemberId NewMemberId();
}

/// <summary>The operating system's randomness.</summary>
public sealed class SystemRandomness : IReplicaRandomness
{
    public MemberId NewMemberId()
    {
        Span<byte> bytes = stackalloc byte[8];
        ulong value;
        do
        {
            RandomNumberGenerator.Fill(bytes);
            value = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        }
        while (value == 0);
        return new MemberId(value);
    }

    public int Next(int bound) => RandomNumberGenerator.GetInt32(bound);
}
