using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

/// <summary>A disk on which a test can make operations fail or delay them.</summary>
internal sealed class HookedDisk(IDisk disk) : IDisk
{
    /// <summary>Called before each operation, on the thread that runs it.</summary>
    public required Action<DiskOperation> Before { get; init; }

    public string Location => disk.Location;

    public IReadOnlyList<string> List() => disk.List();

    public long Length(string file) => disk.Length(file);

    public long NextData(string file, long offset) => disk.NextData(file, offset);

    public int Read(string file, long offset, Span<byte> into) => disk.Read(file, offset, into);

    public void Execute(in DiskOperation operation)
    {
        Before(operation);
        disk.Execute(operation);
    }

    public void Dispose() => disk.Dispose();
}
