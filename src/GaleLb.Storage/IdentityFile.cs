using System.Buffers.Binary;
using GaleLb.State.Log;

namespace GaleLb.Storage;

/// <summary>The member id of a data directory. The file is created last, so its presence shows that the directory is complete.</summary>
internal static class IdentityFile
{
    public const string Name = "identity";
    public const string PartialName = "identity.partial";

    /// <summary>One that is written beside a log. An interrupted <see cref="PartialName"/> would mean that there is none yet.</summary>
    public const string NextName = "identity.next";
    public const uint Version = 2;
    public const int FileBytes = 64;

    private const byte DotNextEngine = 1;

    private static ReadOnlySpan<byte> Magic => "GALEIDN\n"u8;

    public static byte[] Encode(MemberId self)
    {
        byte[] bytes = new byte[FileBytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(8), Version);
        bytes[12] = DotNextEngine;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(16), self.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(60), Crc32C.Compute(bytes.AsSpan(0, 60)));
        return bytes;
    }

    public static MemberId Read(IDisk disk)
    {
        Span<byte> bytes = stackalloc byte[FileBytes];
        int read = disk.Read(Name, 0, bytes);
        if (read < FileBytes || !bytes.StartsWith(Magic)
            || BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) != Crc32C.Compute(bytes[..60]))
        {
            throw StorageException.Damaged(disk, Name, 0, "the member's identity is corrupt");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(bytes[8..]);
        if (version > Version)
            throw StorageException.Newer(disk, Name, version, Version);
        return new MemberId(BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]));
    }
}
