namespace GaleLb.Storage;

/// <summary>
/// A data directory without subdirectories. It is read only during recovery. Later work consists of <see cref="DiskOperation"/>s, with at
/// most one thread per file.
/// </summary>
public interface IDisk : IDisposable
{
    /// <summary>The name of the directory in messages.</summary>
    string Location { get; }

    /// <summary>Returns the names of all files in ordinal order.</summary>
    IReadOnlyList<string> List();

    /// <summary>The file's length in bytes.</summary>
    long Length(string file);

    /// <summary>
    /// Reads from <paramref name="offset"/> until <paramref name="into"/> is full or the file ends. Returns the number of bytes.
    /// </summary>
    int Read(string file, long offset, Span<byte> into);

    /// <summary>
    /// Returns where written data follows, at <paramref name="offset"/> or later; the file's length if only zeros do. A disk that does not
    /// know returns <paramref name="offset"/>.
    /// </summary>
    long NextData(string file, long offset);

    /// <exception cref="StorageException">The operation failed. It can be repeated only after <see cref="StorageFault.Full"/>.</exception>
    void Execute(in DiskOperation operation);
}
