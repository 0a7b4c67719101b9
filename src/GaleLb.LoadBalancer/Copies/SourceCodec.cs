using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Copies;

/// <summary>NAT source addresses in the messages about flows.</summary>
internal static class SourceCodec
{
    private const int Size = 16;

    public static ByteString Write(GaleAddress address) =>
        ByteString.CopyFrom(MemoryMarshal.AsBytes(new ReadOnlySpan<GaleAddress>(in address)));

    /// <exception cref="InvalidDataException">The size is wrong.</exception>
    public static GaleAddress Read(ByteString bytes) => bytes.Length == Size
        ? MemoryMarshal.Read<GaleAddress>(bytes.Span)
        : throw new InvalidDataException($"a source address of {bytes.Length} bytes; expected {Size}");
}
