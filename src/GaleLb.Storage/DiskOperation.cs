namespace GaleLb.Storage;

public enum DiskOperationKind : byte
{
    /// <summary>Writes bytes at an offset; not durable until the file is synced.</summary>
    Write,

    /// <summary>Makes everything written to a file, and its length, durable.</summary>
    Sync,

    /// <summary>Creates a file if it is missing, and reserves disk blocks up to a length. New bytes are zero.</summary>
    Allocate,

    /// <summary>Renames a file, replacing the target; durable after <see cref="SyncDirectory"/>.</summary>
    Rename,

    /// <summary>Deletes a file. A missing file is no error. Durable after <see cref="SyncDirectory"/>.</summary>
    Delete,

    /// <summary>Makes created, renamed and deleted names durable.</summary>
    SyncDirectory,
}

/// <summary>
/// One disk operation as data, so that a simulator can stop between operations, tear a write or let it fail. After an error,
/// operations can be repeated from the failed one on.
/// </summary>
/// <param name="File">The file's name relative to the data directory; empty for <see cref="DiskOperationKind.SyncDirectory"/>.</param>
/// <param name="Offset">The offset of a write, or the length of an allocated file, in bytes.</param>
/// <param name="Bytes">The bytes of a write. They stay valid until the batch is reported as completed or failed.</param>
/// <param name="Target">The new name of a renamed file.</param>
public readonly record struct DiskOperation(
    DiskOperationKind Kind, string File, long Offset = 0, ReadOnlyMemory<byte> Bytes = default, string? Target = null)
{
    public static DiskOperation Write(string file, long offset, ReadOnlyMemory<byte> bytes) =>
        new(DiskOperationKind.Write, file, offset, bytes);

    public static DiskOperation Sync(string file) => new(DiskOperationKind.Sync, file);

    public static DiskOperation Allocate(string file, long length) => new(DiskOperationKind.Allocate, file, length);

    public static DiskOperation Rename(string file, string target) => new(DiskOperationKind.Rename, file, Target: target);

    public static DiskOperation Delete(string file) => new(DiskOperationKind.Delete, file);

    public static DiskOperation SyncDirectory() => new(DiskOperationKind.SyncDirectory, "");

    public override string ToString() => Kind switch
    {
        DiskOperationKind.Write => $"write {File} at {Offset}, {Bytes.Length} bytes",
        DiskOperationKind.Allocate => $"allocate {File}, {Offset} bytes",
        DiskOperationKind.Rename => $"rename {File} to {Target}",
        DiskOperationKind.SyncDirectory => "sync directory",
        _ => $"{(Kind == DiskOperationKind.Sync ? "sync" : "delete")} {File}",
    };
}
