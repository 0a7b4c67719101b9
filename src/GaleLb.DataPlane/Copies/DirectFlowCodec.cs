using System.Buffers.Binary;

namespace GaleLb.DataPlane.Copies;

/// <summary>The encoding of L2 and L3 flows between replicas (docs/internals/wire-format.md).</summary>
public static class DirectFlowCodec
{
    private const int Size = 16, Sets = DirectFlow.Sets + ClientTable.Sets;
    private const uint CopyFlag = 1u << 31, UnknownAge = uint.MaxValue;

    public static byte[] Encode(ReadOnlySpan<DirectFlow> flows, uint now)
    {
        byte[] bytes = new byte[flows.Length * Size];
        Span<byte> rest = bytes;
        foreach (DirectFlow flow in flows)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(rest, flow.Word);
            BinaryPrimitives.WriteUInt32LittleEndian(rest[8..], (uint)flow.Set | (flow.IsCopy ? CopyFlag : 0));
            BinaryPrimitives.WriteUInt32LittleEndian(rest[12..], flow.ChangedAt == 0 ? UnknownAge : unchecked(now - flow.ChangedAt));
            rest = rest[Size..];
        }

        return bytes;
    }

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static DirectFlow[] Decode(ReadOnlySpan<byte> bytes, uint sentAt)
    {
        if (bytes.Length % Size != 0)
            throw new InvalidDataException($"{bytes.Length} bytes of L2 and L3 flows; expected a multiple of {Size}");
        DirectFlow[] flows = new DirectFlow[bytes.Length / Size];
        foreach (ref DirectFlow flow in flows.AsSpan())
        {
            uint place = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]), age = BinaryPrimitives.ReadUInt32LittleEndian(bytes[12..]);
            int set = (int)(place & ~CopyFlag);
            if (set >= Sets)
                throw new InvalidDataException($"bucket {set} of an L2 or L3 flow; expected one of {Sets}");
            uint changedAt = age == UnknownAge ? 0 : Math.Max(1, unchecked(sentAt - age));
            flow = new DirectFlow(set, BinaryPrimitives.ReadUInt64LittleEndian(bytes), changedAt, (place & CopyFlag) != 0);
            bytes = bytes[Size..];
        }

        return flows;
    }
}
