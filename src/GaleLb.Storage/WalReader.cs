using System.Buffers.Binary;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>
/// Reads the write-ahead log at start. An incomplete last batch, which was never acknowledged, ends the log. Damage before a
/// position that a later batch marks as durable is an error. <see cref="Settle"/> returns the operations to execute before the
/// result is used.
/// </summary>
internal sealed class WalReader(IDisk disk, MemberId self)
{
    private readonly List<Entry> _entries = [];
    private readonly List<WalSegment> _segments = [];
    private byte[] _tailBytes = [];

    /// <summary>For <see cref="Load"/>. It stays in the processor's cache.</summary>
    private readonly byte[] _chunk = new byte[256 << 10];
    private int _lastBatch = WalFormat.SegmentHeaderBytes;
    private int _dirtyEnd;
    private readonly List<string> _unused = [];

    /// <summary>The entries of the log, without gaps.</summary>
    public IReadOnlyList<Entry> Entries => _entries;

    /// <summary>The last snapshot that replaced the log, according to a reset record; zero if there is none.</summary>
    public (LogIndex Index, Term Term) Base { get; private set; }

    public List<WalSegment> Segments => _segments;
    public WalPosition Tail { get; private set; }
    public long Capacity => _tailBytes.Length;

    /// <summary>The length of the next segment if it was allocated but never used; otherwise 0.</summary>
    public long SpareBytes { get; private set; }

    /// <summary>The size of an incomplete batch, which is removed.</summary>
    public long TruncatedBytes { get; private set; }

    /// <summary>
    /// Whether an intact record follows the first damaged one. Then the disk reordered writes, or the last batch was damaged.
    /// </summary>
    public bool TailSuspect { get; private set; }

    public void Read()
    {
        List<(ulong Number, string Name)> files = [];
        foreach (string name in disk.List())
        {
            if (WalFormat.TryParseSegmentName(name, out ulong number))
                files.Add((number, name));
        }

        if (files.Count == 0)
            throw StorageException.Damaged(disk, WalFormat.SegmentName(1), 0, "no segment of the write-ahead log exists");
        for (int i = 1; i < files.Count; i++)
        {
            if (files[i].Number != files[i - 1].Number + 1)
                throw StorageException.Damaged(disk, WalFormat.SegmentName(files[i - 1].Number + 1), 0, "the segment is missing");
        }

        byte[] bytes = Load(files[0].Name, out int used);
        if (!HeaderIntact(files[0], bytes, out _))
            throw StorageException.Damaged(disk, files[0].Name, 0, "the header is corrupt");
        for (int i = 0; ; i++)
        {
            int end = Scan(files[i], bytes);
            if (i + 1 == files.Count)
            {
                EndAt(files[i], bytes, used, end);
                return;
            }

            byte[] following = Load(files[i + 1].Name, out int followingUsed);
            if (!HeaderIntact(files[i + 1], following, out long previousEnd))
            {
                LeaveUnused(files, i + 1, following, followingUsed);
                EndAt(files[i], bytes, used, end);
                return;
            }

            if (end != previousEnd)
            {
                throw StorageException.Damaged(
                    disk, files[i].Name, end, $"no intact record, but the next segment says that it was written up to byte {previousEnd}");
            }

            (bytes, used) = (following, followingUsed);
        }
    }

    /// <summary>
    /// Appends operations that write the last batch again, clear everything after it, and sync. After a failed sync, the page cache can
    /// have data that the disk does not have, so the batch is written again. The rest is cleared, so that remains of an incomplete batch
    /// never look like a record.
    /// </summary>
    public void Settle(List<DiskOperation> operations)
    {
        string file = WalFormat.SegmentName(Tail.Segment);
        int tail = (int)Tail.Offset;
        _tailBytes.AsSpan(tail, Math.Max(0, _dirtyEnd - tail)).Clear();
        int end = Math.Max(tail, _dirtyEnd);
        operations.Add(DiskOperation.Write(file, 0, _tailBytes.AsMemory(0, WalFormat.SegmentHeaderBytes)));
        if (end > _lastBatch)
            operations.Add(DiskOperation.Write(file, _lastBatch, _tailBytes.AsMemory(_lastBatch, end - _lastBatch)));
        operations.Add(DiskOperation.Sync(file));

        // Starts with the last one, so that a crash leaves no gap in the numbers.
        for (int i = _unused.Count - 1; i >= 0; i--)
            operations.Add(DiskOperation.Delete(_unused[i]));
        operations.Add(DiskOperation.SyncDirectory());
    }

    /// <summary>
    /// Most of a segment is allocated but not written yet. That part is neither read nor copied, so that it takes no memory and no time.
    /// </summary>
    /// <param name="used">Only zeros follow after this offset.</param>
    /// <returns>The content; empty if nothing was written.</returns>
    private byte[] Load(string name, out int used)
    {
        long length = disk.Length(name);
        if (length > Array.MaxLength)
            throw StorageException.Damaged(disk, name, 0, $"no segment has {length} bytes");
        used = 0;
        long offset = disk.NextData(name, 0);
        byte[] bytes = offset < length ? new byte[length] : [];
        for (int read; offset < bytes.Length; offset = disk.NextData(name, offset + read))
        {
            Span<byte> chunk = _chunk.AsSpan(0, (int)Math.Min(_chunk.Length, length - offset));
            read = disk.Read(name, offset, chunk);
            if (read < chunk.Length)
                throw StorageException.Damaged(disk, name, offset + read, "it ends before its length");
            int last = chunk.LastIndexOfAnyExcept((byte)0);
            if (last < 0)
                continue;
            used = (int)offset + last + 1;
            chunk[..(last + 1)].CopyTo(bytes.AsSpan((int)offset));
        }

        return bytes;
    }

    private bool HeaderIntact((ulong Number, string Name) file, byte[] bytes, out long previousEnd)
    {
        previousEnd = 0;
        if (bytes.Length < WalFormat.SegmentHeaderBytes || !bytes.AsSpan().StartsWith(WalFormat.Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(60)) != Crc32C.Compute(bytes.AsSpan(0, 60)))
        {
            return false;
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8));
        if (version > WalFormat.Version)
            throw StorageException.Newer(disk, file.Name, version, WalFormat.Version);
        MemberId owner = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(16)));
        ulong number = BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(24));
        if (owner != self || number != file.Number)
        {
            throw StorageException.Damaged(
                disk, file.Name, 16, $"it is segment {number} of member {owner}, not segment {file.Number} of {self}");
        }

        previousEnd = BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(32));
        return true;
    }

    /// <summary>Reads all records from the start of a segment. Returns the offset of the first one that is not intact.</summary>
    private int Scan((ulong Number, string Name) file, byte[] bytes)
    {
        WalSegment segment = new(file.Number, LogIndex.Zero);
        _segments.Add(segment);
        _lastBatch = WalFormat.SegmentHeaderBytes;
        int offset = WalFormat.SegmentHeaderBytes;
        while (WalFormat.TryReadRecord(bytes, self, new WalPosition(file.Number, offset), out WalRecord record))
        {
            switch (record.Kind)
            {
                case WalRecordKind.Batch when record.PayloadBytes == 16:
                    _lastBatch = offset;
                    break;
                case WalRecordKind.Reset when record.PayloadBytes == 16:
                    (LogIndex index, Term term) = Position(bytes, record);
                    _entries.Clear();
                    Base = (index, term);
                    segment.HighestIndex = Highest(segment, index);
                    break;
                case WalRecordKind.Entry when record.PayloadBytes >= WalFormat.EntryFieldBytes:
                    TakeEntry(file, offset, bytes, record);
                    segment.HighestIndex = Highest(segment, _entries[^1].Index);
                    break;
                default:
                    throw StorageException.Damaged(
                        disk, file.Name, offset,
                        $"an intact record of kind {(byte)record.Kind} with {record.PayloadBytes} bytes is unknown to this version");
            }

            offset += record.TotalBytes;
        }

        return offset;
    }

    private void TakeEntry((ulong Number, string Name) file, int offset, byte[] bytes, in WalRecord record)
    {
        (LogIndex index, Term term) = Position(bytes, record);
        // Copied, because an entry can stay in memory for years, and would keep its whole segment there.
        byte[] payload = bytes.AsSpan(record.PayloadOffset + WalFormat.EntryFieldBytes, record.PayloadBytes - WalFormat.EntryFieldBytes)
            .ToArray();
        if (_entries.Count > 0 && index <= _entries[^1].Index)
        {
            // The entry replaces the existing ones from its index on. The first entries of the log may have been in a deleted segment.
            ulong first = _entries[0].Index.Value;
            int keep = index.Value <= first ? 0 : (int)(index.Value - first);
            _entries.RemoveRange(keep, _entries.Count - keep);
        }

        if (NextIndex() is { } expected && index > expected)
            throw StorageException.Damaged(disk, file.Name, offset, $"entry {index} follows where entry {expected} belongs");
        _entries.Add(new Entry(index, term, record.EntryKind, payload));
    }

    /// <summary>Returns the index that continues the log; null if the log may begin at any index.</summary>
    private LogIndex? NextIndex()
    {
        if (_entries.Count > 0)
            return _entries[^1].Index.Next();
        return Base.Index == LogIndex.Zero ? null : Base.Index.Next();
    }

    private void EndAt((ulong Number, string Name) file, byte[] bytes, int used, int end)
    {
        _dirtyEnd = Math.Max(end, used);
        Tail = new WalPosition(file.Number, end);
        _tailBytes = bytes;
        if (_dirtyEnd == end)
            return;
        RefuseIfDurable(file, bytes, used, end, Tail);
        TruncatedBytes = _dirtyEnd - end;
    }

    /// <summary>
    /// Throws if a batch after <paramref name="from"/> recorded that a position after <paramref name="broken"/> was durable.
    /// </summary>
    private void RefuseIfDurable((ulong Number, string Name) file, byte[] bytes, int used, int from, WalPosition broken)
    {
        for (int offset = from; offset < used && offset + WalFormat.RecordHeaderBytes <= bytes.Length; offset += 8)
        {
            if (!WalFormat.TryReadRecord(bytes, self, new WalPosition(file.Number, offset), out WalRecord record))
                continue;
            TailSuspect = true;
            if (record.Kind != WalRecordKind.Batch || record.PayloadBytes != 16)
                continue;
            WalPosition durable = new(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(record.PayloadOffset)),
                BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(record.PayloadOffset + 8)));
            if (durable > broken)
            {
                throw StorageException.Damaged(
                    disk, WalFormat.SegmentName(broken.Segment), broken.Offset,
                    $"no intact record, but the batch at byte {offset} of {file.Name} was written when everything up to segment "
                    + $"{durable.Segment}, byte {durable.Offset}, was durable");
            }
        }
    }

    /// <summary>
    /// Handles the last segments if they have no valid header. Such a segment was allocated in advance, or the machine stopped during its
    /// first write. Both can be the case for successive segments. A segment without a header that has a valid record is damaged.
    /// </summary>
    private void LeaveUnused(List<(ulong Number, string Name)> files, int first, byte[] bytes, int used)
    {
        for (int at = first; at < files.Count; at++)
        {
            byte[] content = at == first ? bytes : Load(files[at].Name, out used);
            if (at > first && HeaderIntact(files[at], content, out _))
            {
                throw StorageException.Damaged(
                    disk, files[first].Name, 0, $"the header is corrupt, but {files[at].Name} was written after it");
            }

            RefuseIfDurable(files[at], content, used, 0, new WalPosition(files[first].Number, 0));

            // The header and the first record are in the same sector and are written together, so that a crash keeps both or neither.
            if (WalFormat.TryReadRecord(content, self, new WalPosition(files[at].Number, WalFormat.SegmentHeaderBytes), out _))
                throw StorageException.Damaged(disk, files[at].Name, 0, "the header is corrupt, but a record follows it");
            if (at == first && used == 0)
            {
                SpareBytes = disk.Length(files[at].Name);
                continue;
            }

            TruncatedBytes += used == 0 ? 0 : content.Length;
            _unused.Add(files[at].Name);
        }
    }

    private static (LogIndex Index, Term Term) Position(byte[] bytes, in WalRecord record) => (
        new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(record.PayloadOffset))),
        new Term(BinaryPrimitives.ReadUInt64LittleEndian(bytes.AsSpan(record.PayloadOffset + 8))));

    private static LogIndex Highest(WalSegment segment, LogIndex index) => index > segment.HighestIndex ? index : segment.HighestIndex;
}
