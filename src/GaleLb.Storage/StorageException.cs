namespace GaleLb.Storage;

public enum StorageFault : byte
{
    /// <summary>
    /// A write, sync, rename or delete failed permanently, for example with EIO. The content of the disk is unknown from then on.
    /// </summary>
    Failed,

    /// <summary>The disk is full, or the quota is exceeded. The operation can be repeated.</summary>
    Full,

    /// <summary>The directory or one of its files cannot be read.</summary>
    Unreadable,

    /// <summary>The directory cannot be written to.</summary>
    NotWritable,

    /// <summary>Another process uses the directory.</summary>
    Locked,

    /// <summary>Data that was durable has changed, or a file is missing.</summary>
    Damaged,

    /// <summary>A file has a newer format.</summary>
    NewerFormat,

    /// <summary>The directory belongs to another replica, or the address of this replica has changed.</summary>
    Mismatch,

    /// <summary>The requested data does not exist, or no longer exists.</summary>
    NotHeld,
}

/// <summary>The data directory cannot be used. The message is for the operator and names the file and, if known, the offset.</summary>
public sealed class StorageException(StorageFault fault, string message, Exception? cause = null) : IOException(message, cause)
{
    public StorageFault Fault { get; } = fault;

    /// <summary>The name of the file in the data directory; null if the error concerns the directory itself.</summary>
    public string? File { get; init; }

    /// <summary>The byte offset in <see cref="File"/> at which the damage begins; −1 if it is unknown.</summary>
    public long Offset { get; init; } = -1;

    /// <summary>The problem without its consequences for a replica, for programs that only read the directory.</summary>
    public string Finding { get => field ?? Message; init; }

    public static StorageException Damaged(IDisk disk, string file, long offset, string what) => Damaged(disk.Location, file, offset, what);

    internal static StorageException Damaged(string location, string file, long offset, string what, Exception? cause = null) => new(
        StorageFault.Damaged,
        $"{location}/{file} is damaged at byte {offset}: {what}. This replica does not start with damaged data. If the rest of the "
        + "cluster is " +
        "healthy, move the directory away, start with an empty one, and replace this member (`galectl cluster replace ID`).",
        cause)
    {
        File = file,
        Offset = offset,
        Finding = $"{location}/{file} is damaged at byte {offset}: {what}",
    };

    public static StorageException Newer(IDisk disk, string file, uint found, uint known) => new(
        StorageFault.NewerFormat,
        $"{disk.Location}/{file} has format version {found}; this version reads up to {known}. Start the version that wrote it, or a "
        + "later one.")
    {
        File = file,
    };
}
