namespace GaleLb.E2E.Tests.Harness;

/// <summary>The data directory of a running replica, as the snapshot of its machine has it.</summary>
public sealed class DiskImage(Cluster cluster, int replica)
{
    private readonly List<(string Path, byte[] Bytes)> _files = Read(cluster, replica);

    public static string DirectoryOf(Cluster cluster, int replica) => Path.Combine(cluster.Directory, $"lb-{replica}", "data");

    /// <summary>The replica must not run.</summary>
    public void Restore()
    {
        FilesOf(cluster, replica).ForEach(File.Delete);
        _files.ForEach(file => File.WriteAllBytes(file.Path, file.Bytes));
    }

    private static List<(string Path, byte[] Bytes)> Read(Cluster cluster, int replica)
    {
        while (true)
        {
            try
            {
                return [.. FilesOf(cluster, replica).Select(path => (path, File.ReadAllBytes(path)))];
            }
            catch (FileNotFoundException)
            {
                // A new snapshot has replaced a file of the list.
            }
        }
    }

    /// <summary>In this order, the copies fit together although the log grows meanwhile.</summary>
    private static List<string> FilesOf(Cluster cluster, int replica) =>
    [
        .. new[] { "durable", "snapshot-*", "digests-of-*", "wal-*", "hard-state" }
            .SelectMany(pattern => Directory.GetFiles(DirectoryOf(cluster, replica), pattern)),
    ];
}
