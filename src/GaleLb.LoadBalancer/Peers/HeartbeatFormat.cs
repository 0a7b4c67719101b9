using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>The bytes on a connection for heartbeats (docs/internals/wire-format.md).</summary>
internal static class HeartbeatFormat
{
    /// <summary>The largest message. Others go through gRPC.</summary>
    public const int MessageBytesMax = 4094;

    /// <summary>The whole answer to the caller's member id.</summary>
    public const byte Admitted = 0;

    private const int LengthBytes = sizeof(ushort);

    public static void WriteCaller(MemberId caller, Stream to)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, caller.Value);
        to.Write(bytes);
    }

    public static MemberId ReadCaller(Stream from)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        from.ReadExactly(bytes);
        return new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(bytes));
    }

    /// <summary>Returns false if the message is too long, or the connection has ended.</summary>
    public static bool TryWrite(RaftFrame message, Stream to)
    {
        int size = message.CalculateSize();
        if (size > MessageBytesMax)
            return false;
        byte[] bytes = new byte[LengthBytes + size];
        BinaryPrimitives.WriteUInt16LittleEndian(bytes, (ushort)size);
        message.WriteTo(bytes.AsSpan(LengthBytes));
        try
        {
            // Waits for nobody: the only message on its way is this one.
            to.Write(bytes);
            return true;
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            return false;
        }
    }

    /// <summary>Reads messages until there is an exception.</summary>
    /// <exception cref="InvalidDataException">A message is malformed.</exception>
    /// <exception cref="IOException">The connection has ended.</exception>
    [DoesNotReturn]
    public static void ReadAll(Stream from, Action<RaftFrame> take)
    {
        byte[] buffer = new byte[LengthBytes + MessageBytesMax];
        for (int filled = 0; ;)
        {
            if (filled < LengthBytes)
                filled += from.ReadAtLeast(buffer.AsSpan(filled), LengthBytes - filled);
            int size = BinaryPrimitives.ReadUInt16LittleEndian(buffer);
            if (size > MessageBytesMax)
                throw new InvalidDataException($"a message on a connection for heartbeats has {size} bytes");
            int end = LengthBytes + size;
            if (filled < end)
                filled += from.ReadAtLeast(buffer.AsSpan(filled), end - filled);
            take(Parse(buffer.AsSpan(LengthBytes, size)));
            buffer.AsSpan(end, filled - end).CopyTo(buffer);
            filled -= end;
        }
    }

    private static RaftFrame Parse(ReadOnlySpan<byte> message)
    {
        try
        {
            return RaftFrame.Parser.ParseFrom(message);
        }
        catch (InvalidProtocolBufferException e)
        {
            throw new InvalidDataException(e.Message, e);
        }
    }
}
