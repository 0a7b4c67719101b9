using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>
/// Reads and writes snapshot files. A new file is written and synced under a temporary name, and then renamed. docs/internals/wal-format.md
/// describes the layout.
/// </summary>
internal static class SnapshotFile
{
    public const uint Version = 1;
    public const int HeaderBytes = 64;
    public const string PartialSuffix = ".partial";

    /// <summary>
    /// The temporary name of a received snapshot. It differs, because another disk lane can write our own snapshot of the same index at the
    /// same time.
    /// </summary>
    private const string ReceivedPartialSuffix = ".received" + PartialSuffix;

    private const string Prefix = "snapshot-";
    private const int MembershipBytesMax = 1 << 20;
    private static readonly SearchValues<char> NameCharacters = SearchValues.Create("0123456789abcdef-");

    private static ReadOnlySpan<byte> Magic => "GALESNP\n"u8;

    public static string NameOf(SnapshotMetadata metadata) =>
        Prefix + metadata.Index.Value.ToString("x16", CultureInfo.InvariantCulture) + "-"
            + metadata.Term.Value.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>
    /// Whether a name has exactly the format of <see cref="NameOf"/>. Copies that someone made in the directory have other names and are
    /// ignored.
    /// </summary>
    public static bool IsSnapshot(string name) =>
        name.Length == Prefix.Length + 33 && name.StartsWith(Prefix, StringComparison.Ordinal)
        && !name.AsSpan(Prefix.Length).ContainsAnyExcept(NameCharacters);

    public static bool IsPartial(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal) && name.EndsWith(PartialSuffix, StringComparison.Ordinal);

    /// <summary>Appends the operations that make <paramref name="snapshot"/> durable under its name.</summary>
    public static void Write(Snapshot snapshot, MemberId self, bool received, List<DiskOperation> operations)
    {
        string name = NameOf(snapshot.Metadata);
        string partial = name + (received ? ReceivedPartialSuffix : PartialSuffix);
        byte[] membership = MembershipCodec.Encode(snapshot.Metadata.Membership);
        byte[] header = new byte[HeaderBytes + membership.Length];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(8), Version);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(12), membership.Length);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(16), self.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(24), snapshot.Metadata.Index.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(32), snapshot.Metadata.Term.Value);
        BinaryPrimitives.WriteInt64LittleEndian(header.AsSpan(40), snapshot.State.Length);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(48), Crc32C.Compute(membership));
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(52), Crc32C.Compute(snapshot.State.Span));
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(56), snapshot.Metadata.Digest);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(60), Crc32C.Compute(header.AsSpan(0, 60)));
        membership.CopyTo(header.AsSpan(HeaderBytes));

        // A file from an earlier attempt could be longer.
        operations.Add(DiskOperation.Delete(partial));
        if (!snapshot.EarlierDigests.IsEmpty)
        {
            operations.Add(DiskOperation.Write(partial, 0, DigestFile.Encode(snapshot)));
            operations.Add(DiskOperation.Sync(partial));
            operations.Add(DiskOperation.Rename(partial, DigestFile.NameOf(name)));
        }

        operations.Add(DiskOperation.Write(partial, 0, header));
        operations.Add(DiskOperation.Write(partial, header.Length, snapshot.State));
        operations.Add(DiskOperation.Sync(partial));
        operations.Add(DiskOperation.Rename(partial, name));
        operations.Add(DiskOperation.SyncDirectory());
    }

    /// <summary>Appends the operations that delete a snapshot with its digests.</summary>
    public static void Delete(string name, List<DiskOperation> operations)
    {
        operations.Add(DiskOperation.Delete(name));
        operations.Add(DiskOperation.Delete(DigestFile.NameOf(name)));
    }

    /// <exception cref="StorageException">The file is damaged or of a newer format.</exception>
    public static Snapshot Read(IDisk disk, string name, MemberId self)
    {
        byte[] header = new byte[HeaderBytes];
        if (disk.Read(name, 0, header) < HeaderBytes || !header.AsSpan().StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(60)) != Crc32C.Compute(header.AsSpan(0, 60)))
        {
            throw StorageException.Damaged(disk, name, 0, "the header is corrupt");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(8));
        if (version > Version)
            throw StorageException.Newer(disk, name, version, Version);
        MemberId owner = new(BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(16)));
        if (owner != self)
            throw StorageException.Damaged(disk, name, 16, $"it belongs to member {owner}, not to {self}");
        int membershipBytes = BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(12));
        long stateBytes = BinaryPrimitives.ReadInt64LittleEndian(header.AsSpan(40));
        long expected = HeaderBytes + (long)membershipBytes + stateBytes;
        bool hasImpossibleSize = membershipBytes is < 0 or > MembershipBytesMax || stateBytes < 0 || stateBytes > Array.MaxLength;
        if (hasImpossibleSize || disk.Length(name) != expected)
        {
            throw StorageException.Damaged(
                disk, name, Math.Min(disk.Length(name), expected),
                $"it has {disk.Length(name)} bytes; expected {expected} according to its header");
        }

        byte[] membership = ReadPart(
            disk, name, HeaderBytes, membershipBytes, BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(48)), "its membership");
        byte[] state = ReadPart(
            disk, name, HeaderBytes + membershipBytes, (int)stateBytes, BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(52)),
            "its state");
        SnapshotMetadata metadata = new(
            new LogIndex(BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(24))),
            new Term(BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(32))),
            MembershipCodec.Decode(membership), BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(56)));
        return NameOf(metadata) == name
            ? new Snapshot(metadata, state) { EarlierDigests = DigestFile.Read(disk, metadata) }
            : throw StorageException.Damaged(disk, name, 24, $"it holds the snapshot at {metadata.Index} of term {metadata.Term}");
    }

    private static byte[] ReadPart(IDisk disk, string name, long offset, int length, uint checksum, string what)
    {
        byte[] bytes = new byte[length];
        if (disk.Read(name, offset, bytes) != length || Crc32C.Compute(bytes) != checksum)
            throw StorageException.Damaged(disk, name, offset, $"{what} is corrupt");
        return bytes;
    }
}
