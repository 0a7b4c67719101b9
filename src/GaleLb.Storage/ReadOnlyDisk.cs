using Microsoft.Win32.SafeHandles;

namespace GaleLb.Storage;

/// <summary>A data directory that is only read. Nothing in it is created, locked or written.</summary>
public sealed class ReadOnlyDisk : IDisk
{
    private ReadOnlyDisk(string location) => Location = location;

    public string Location { get; }

    /// <exception cref="StorageException">There is no such directory.</exception>
    public static ReadOnlyDisk Open(string path)
    {
        string location = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        if (Directory.Exists(location))
            return new ReadOnlyDisk(location);
        if (File.Exists(location))
            throw new StorageException(StorageFault.Unreadable, $"{location} is a file; expected a copy of a data directory");
        throw new StorageException(StorageFault.Unreadable, $"the directory {location} does not exist");
    }

    public IReadOnlyList<string> List() => FileDisk.NamesIn(Location);

    public long Length(string file)
    {
        using SafeFileHandle handle = Handle(file);
        return RandomAccess.GetLength(handle);
    }

    public int Read(string file, long offset, Span<byte> into)
    {
        using SafeFileHandle handle = Handle(file);
        return FileDisk.ReadAt(handle, Location, file, offset, into);
    }

    public long NextData(string file, long offset)
    {
        using SafeFileHandle handle = Handle(file);
        return FileDisk.NextData(handle, offset);
    }

    /// <exception cref="NotSupportedException">Always.</exception>
    public void Execute(in DiskOperation operation) => throw new NotSupportedException($"{Location} is only read; not: {operation}");

    public void Dispose()
    {
        // There is nothing to release: each read opens and closes its file.
    }

    private SafeFileHandle Handle(string file)
    {
        try
        {
            // With any other sharing mode, the runtime would lock the file.
            return File.OpenHandle(Path.Combine(Location, file), FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StorageException(StorageFault.Unreadable, $"{Location}/{file} cannot be opened: {e.Message}", e) { File = file };
        }
    }
}
