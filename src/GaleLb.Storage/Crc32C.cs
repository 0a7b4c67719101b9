using System.Buffers.Binary;
using System.Numerics;

namespace GaleLb.Storage;

/// <summary>CRC-32C (Castagnoli; RFC 3720 §12.1). Uses the processor's instruction if it has one.</summary>
public static class Crc32C
{
    public static uint Compute(ReadOnlySpan<byte> bytes) => ~Append(~0u, bytes);

    /// <summary>Continues a checksum from its raw register value. Start with all ones, and invert the result.</summary>
    public static uint Append(uint register, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= 8)
        {
            register = BitOperations.Crc32C(register, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[8..];
        }

        foreach (byte b in bytes)
            register = BitOperations.Crc32C(register, b);
        return register;
    }

    public static uint Append(uint register, ulong value) => BitOperations.Crc32C(register, value);
}
