using System.Buffers.Binary;

namespace GaleLb.DataPlane.Netlink;

/// <summary>One netlink message: its type, flags and sequence number, and the bytes after the header (linux/netlink.h).</summary>
public readonly ref struct NetlinkMessage
{
    public const int HeaderSize = 16;

    private NetlinkMessage(ushort type, ushort flags, uint sequence, ReadOnlySpan<byte> payload)
    {
        Type = (NetlinkType)type;
        Flags = flags;
        Sequence = sequence;
        Payload = payload;
    }

    public NetlinkType Type { get; }

    public ushort Flags { get; }

    public uint Sequence { get; }

    public ReadOnlySpan<byte> Payload { get; }

    /// <summary>Removes the next message from the buffer. Returns false at the end, or if the rest is not a complete message.</summary>
    public static bool TryRead(ref ReadOnlySpan<byte> buffer, out NetlinkMessage message)
    {
        message = default;
        if (buffer.Length < HeaderSize)
            return false;
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(buffer);
        if (length < HeaderSize || length > (uint)buffer.Length)
            return false;
        message = new NetlinkMessage(
            BinaryPrimitives.ReadUInt16LittleEndian(buffer[4..]),
            BinaryPrimitives.ReadUInt16LittleEndian(buffer[6..]),
            BinaryPrimitives.ReadUInt32LittleEndian(buffer[8..]),
            buffer[HeaderSize..(int)length]);
        int aligned = ((int)length + 3) & ~3;
        buffer = buffer[Math.Min(aligned, buffer.Length)..];
        return true;
    }
}

/// <summary>Message types (linux/netlink.h, linux/rtnetlink.h).</summary>
public enum NetlinkType : ushort
{
    Error = 2,
    Done = 3,
    NewLink = 16,
    DeleteLink = 17,
    GetLink = 18,
    NewAddress = 20,
    DeleteAddress = 21,
    GetAddress = 22,
    NewRoute = 24,
    DeleteRoute = 25,
    GetRoute = 26,
    NewNeighbour = 28,
    DeleteNeighbour = 29,
    GetNeighbour = 30,
    GetRule = 34,
    DeleteQdisc = 37,
    GetQdisc = 38,
    NewFilter = 44,
    DeleteFilter = 45,
    GetFilter = 46,
    GetNextHop = 106,
}

/// <summary>Iterates over the attributes after the fixed part of a message. Stops at the first invalid one.</summary>
public ref struct NetlinkAttributes(ReadOnlySpan<byte> bytes)
{
    private const int HeaderSize = 4;
    private const ushort TypeMask = 0x3FFF;
    private ReadOnlySpan<byte> _rest = bytes;

    public ushort Type { get; private set; }

    public ReadOnlySpan<byte> Value { get; private set; }

    /// <summary>Returns the value of the first attribute of a type; empty if there is none.</summary>
    public static ReadOnlySpan<byte> Find(ReadOnlySpan<byte> bytes, int type)
    {
        NetlinkAttributes attributes = new(bytes);
        while (attributes.MoveNext())
        {
            if (attributes.Type == type)
                return attributes.Value;
        }

        return [];
    }

    public static uint? FindNumber(ReadOnlySpan<byte> bytes, int type) =>
        Find(bytes, type) is { Length: sizeof(uint) } value ? BinaryPrimitives.ReadUInt32LittleEndian(value) : null;

    public bool MoveNext()
    {
        if (_rest.Length < HeaderSize)
            return false;
        int length = BinaryPrimitives.ReadUInt16LittleEndian(_rest);
        if (length < HeaderSize || length > _rest.Length)
            return false;
        Type = (ushort)(BinaryPrimitives.ReadUInt16LittleEndian(_rest[2..]) & TypeMask);
        Value = _rest[HeaderSize..length];
        _rest = _rest[Math.Min((length + 3) & ~3, _rest.Length)..];
        return true;
    }
}
