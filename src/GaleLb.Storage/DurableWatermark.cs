using System.Buffers.Binary;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>
/// Records up to which position the log was durable. The file is written after each sync of the log, but never synced itself. It therefore
/// survives a crash of the process, and is at most seconds old after a power failure. If the log ends before this position, it is damaged.
/// The record has its own file, so that one bad sector cannot affect both it and the end of the log. An unreadable record is ignored.
/// </summary>
internal sealed class DurableWatermark(MemberId self)
{
    public const string Name = "durable";
    public const uint Version = 1;
    public const int FileBytes = 64;

    private readonly byte[] _bytes = new byte[FileBytes];

    private static ReadOnlySpan<byte> Magic => "GALEDUR\n"u8;

    /// <summary>Returns the operation that records a position. Its bytes stay valid until the next call.</summary>
    public DiskOperation Write(WalPosition durable, LogMark committed)
    {
        Magic.CopyTo(_bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(8), Version);
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes.AsSpan(16), self.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes.AsSpan(24), durable.Segment);
        BinaryPrimitives.WriteInt64LittleEndian(_bytes.AsSpan(32), durable.Offset);
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes.AsSpan(40), committed.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(_bytes.AsSpan(48), committed.Term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(56), committed.Digest);
        BinaryPrimitives.WriteUInt32LittleEndian(_bytes.AsSpan(60), Crc32C.Compute(_bytes.AsSpan(0, 60)));
        return DiskOperation.Write(Name, 0, _bytes);
    }

    /// <summary>Returns the last entry that was recorded as committed; the default if there is none.</summary>
    /// <exception cref="StorageException">The log ends before the recorded position.</exception>
    public static LogMark Check(IDisk disk, MemberId self, WalPosition tail)
    {
        if (!disk.List().Contains(Name, StringComparer.Ordinal))
            return default;
        Span<byte> bytes = stackalloc byte[FileBytes];
        bool isIntact = disk.Read(Name, 0, bytes) >= FileBytes && bytes.StartsWith(Magic)
            && BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) == Crc32C.Compute(bytes[..60]);
        if (!isIntact)
            return default;
        MemberId owner = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]));
        if (owner != self)
            return default;

        WalPosition durable = new(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]));
        if (durable > tail)
        {
            throw StorageException.Damaged(
                disk, WalFormat.SegmentName(tail.Segment), tail.Offset,
                $"no intact record, but everything up to segment {durable.Segment}, byte {durable.Offset}, was durable "
                + $"(a copy of a running replica's directory can look like this, unless the file \"{Name}\" was copied first)");
        }

        return new LogMark(
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..])),
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..])), BinaryPrimitives.ReadUInt32LittleEndian(bytes[56..]));
    }
}
