using System.Buffers.Binary;
using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>
/// Keeps <see cref="Snapshot.EarlierDigests"/> beside the snapshot's file. A missing or unreadable file only detects fewer differences
/// between histories, so it prevents no start.
/// </summary>
internal static class DigestFile
{
    private const string Prefix = "digests-of-";
    private const uint Version = 1;
    private const int HeaderBytes = 20, ChecksummedFrom = 16;
    private const int FileBytesMax = 1 << 20;

    private static ReadOnlySpan<byte> Magic => "GALEDIG\n"u8;

    public static string NameOf(string snapshotFile) => Prefix + snapshotFile;

    /// <summary>Returns the name of the snapshot to which a file has the digests; null for any other file.</summary>
    public static string? SnapshotOf(string file) =>
        file.StartsWith(Prefix, StringComparison.Ordinal) && SnapshotFile.IsSnapshot(file[Prefix.Length..]) ? file[Prefix.Length..] : null;

    public static byte[] Encode(Snapshot snapshot)
    {
        byte[] bytes = new byte[HeaderBytes + (snapshot.EarlierDigests.Length * sizeof(uint))];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Version);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(16), snapshot.Metadata.Digest);
        for (int at = 0; at < snapshot.EarlierDigests.Length; at++)
            BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(HeaderBytes + (at * sizeof(uint))), snapshot.EarlierDigests[at]);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(12), Crc32C.Compute(bytes.AsSpan(ChecksummedFrom)));
        return bytes;
    }

    /// <summary>Returns no digests if the file is missing, damaged, of a later version or of another history.</summary>
    public static ImmutableArray<uint> Read(IDisk disk, SnapshotMetadata snapshot)
    {
        byte[] bytes = Load(disk, NameOf(SnapshotFile.NameOf(snapshot)));
        if (bytes.Length < HeaderBytes || !bytes.AsSpan().StartsWith(Magic) || Field(8) != Version)
            return [];
        if (Field(12) != Crc32C.Compute(bytes.AsSpan(ChecksummedFrom)) || Field(16) != snapshot.Digest)
            return [];
        int count = (bytes.Length - HeaderBytes) / sizeof(uint);
        return [.. Enumerable.Range(0, count).Select(at => Field(HeaderBytes + (at * sizeof(uint))))];

        uint Field(int offset) => BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(offset));
    }

    private static byte[] Load(IDisk disk, string name)
    {
        if (!disk.List().Contains(name, StringComparer.Ordinal))
            return [];
        byte[] bytes = new byte[Math.Min(disk.Length(name), FileBytesMax)];
        try
        {
            return bytes[..disk.Read(name, 0, bytes)];
        }
        catch (StorageException failure) when (failure.Fault == StorageFault.Damaged)
        {
            // The file is on a bad sector. The next snapshot replaces it.
            return [];
        }
    }
}
