using System.Buffers.Binary;
using System.Globalization;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>The type of a WAL record. The values are part of the format.</summary>
internal enum WalRecordKind : byte
{
    /// <summary>Starts each batch in a segment, and records up to which position the log was durable before.</summary>
    Batch = 1,

    /// <summary>A log entry. If its index already exists, it replaces the entries from there on.</summary>
    Entry = 2,

    /// <summary>A snapshot has replaced the log. The log is empty and continues after it.</summary>
    Reset = 3,
}

/// <summary>A position in the WAL.</summary>
internal readonly record struct WalPosition(ulong Segment, long Offset) : IComparable<WalPosition>
{
    public int CompareTo(WalPosition other) => Segment != other.Segment ? Segment.CompareTo(other.Segment) : Offset.CompareTo(other.Offset);
    public static bool operator <(WalPosition a, WalPosition b) => a.CompareTo(b) < 0;
    public static bool operator >(WalPosition a, WalPosition b) => a.CompareTo(b) > 0;
    public static bool operator <=(WalPosition a, WalPosition b) => a.CompareTo(b) <= 0;
    public static bool operator >=(WalPosition a, WalPosition b) => a.CompareTo(b) >= 0;
}

/// <summary>Sizes, offsets and checksums of segment files; the layout is drawn in docs/internals/wal-format.md.</summary>
internal static class WalFormat
{
    public const uint Version = 1;
    public const int SegmentHeaderBytes = 64;
    public const int RecordHeaderBytes = 16;
    public const int BatchRecordBytes = RecordHeaderBytes + 16;
    public const int EntryFieldBytes = 16;
    public const int ResetRecordBytes = RecordHeaderBytes + 16;

    private const string Prefix = "wal-";

    public static ReadOnlySpan<byte> Magic => "GALEWAL\n"u8;

    public static string SegmentName(ulong segment) => Prefix + segment.ToString("x16", CultureInfo.InvariantCulture);

    public static bool TryParseSegmentName(string name, out ulong segment)
    {
        segment = 0;
        return name.Length == Prefix.Length + 16
            && name.StartsWith(Prefix, StringComparison.Ordinal)
            && ulong.TryParse(name.AsSpan(Prefix.Length), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out segment);
    }

    /// <summary>Returns the total size of a record. Records start at multiples of eight.</summary>
    public static int RecordBytes(int payloadBytes) => (RecordHeaderBytes + payloadBytes + 7) & ~7;

    public static int EntryRecordBytes(Entry entry) => RecordBytes(EntryFieldBytes + entry.Payload.Length);

    public static void WriteSegmentHeader(Span<byte> into, MemberId self, ulong segment, long previousEnd)
    {
        into[..SegmentHeaderBytes].Clear();
        Magic.CopyTo(into);
        BinaryPrimitives.WriteUInt32LittleEndian(into[8..], Version);
        BinaryPrimitives.WriteUInt32LittleEndian(into[12..], SegmentHeaderBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(into[16..], self.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(into[24..], segment);
        BinaryPrimitives.WriteInt64LittleEndian(into[32..], previousEnd);
        BinaryPrimitives.WriteUInt32LittleEndian(into[60..], Crc32C.Compute(into[..60]));
    }

    /// <summary>
    /// Completes a record whose payload is already in place: writes the header, the padding and the checksum. The checksum includes the
    /// owner, segment and offset, so that the record is not valid in any other place.
    /// </summary>
    public static void SealRecord(
        Span<byte> record, WalRecordKind kind, EntryKind entryKind, int payloadBytes, MemberId self, WalPosition at)
    {
        BinaryPrimitives.WriteInt32LittleEndian(record[4..], payloadBytes);
        record[8..RecordHeaderBytes].Clear();
        record[8] = (byte)kind;
        record[9] = (byte)entryKind;
        int total = RecordBytes(payloadBytes);
        record[(RecordHeaderBytes + payloadBytes)..total].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(record, Checksum(record[4..total], self, at));
    }

    /// <summary>Appends the operations that create an empty log with its first segment. They do not sync the directory.</summary>
    public static void Create(MemberId self, long segmentBytes, List<DiskOperation> operations)
    {
        string segment = SegmentName(1);
        byte[] header = new byte[SegmentHeaderBytes];
        WriteSegmentHeader(header, self, 1, 0);
        operations.Add(DiskOperation.Allocate(segment, segmentBytes));
        operations.Add(DiskOperation.Write(segment, 0, header));
        operations.Add(DiskOperation.Sync(segment));
    }

    /// <summary>
    /// Whether there is a complete and intact record at <paramref name="at"/>. <paramref name="segment"/> is the content of the file.
    /// </summary>
    public static bool TryReadRecord(ReadOnlySpan<byte> segment, MemberId self, WalPosition at, out WalRecord record)
    {
        record = default;
        if (at.Offset + RecordHeaderBytes > segment.Length)
            return false;
        ReadOnlySpan<byte> bytes = segment[(int)at.Offset..];
        uint payloadBytes = BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]);
        if (payloadBytes > bytes.Length - RecordHeaderBytes)
            return false;
        int total = RecordBytes((int)payloadBytes);
        if (total > bytes.Length || bytes[8] == 0)
            return false;
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes) != Checksum(bytes[4..total], self, at))
            return false;
        record = new WalRecord((WalRecordKind)bytes[8], (EntryKind)bytes[9], (int)at.Offset + RecordHeaderBytes, (int)payloadBytes, total);
        return true;
    }

    private static uint Checksum(ReadOnlySpan<byte> bytes, MemberId self, WalPosition at)
    {
        uint register = Crc32C.Append(~0u, self.Value);
        register = Crc32C.Append(register, at.Segment);
        register = Crc32C.Append(register, (ulong)at.Offset);
        return ~Crc32C.Append(register, bytes);
    }
}

/// <summary>An intact record as found in a segment's bytes.</summary>
internal readonly record struct WalRecord(WalRecordKind Kind, EntryKind EntryKind, int PayloadOffset, int PayloadBytes, int TotalBytes);
