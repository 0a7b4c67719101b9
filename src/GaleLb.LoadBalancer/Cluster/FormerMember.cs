using System.Globalization;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Empties the data directory of a removed member by moving its files into a subdirectory.</summary>
internal static class FormerMember
{
    private const string Partial = "former-member.partial";

    /// <summary>Asks for the move. The next start carries it out, also after a crash.</summary>
    public static void Mark(string directory) => Directory.CreateDirectory(Path.Combine(directory, Partial));

    /// <summary>Whether a replica with this directory has been in a cluster, so that it must create no other.</summary>
    public static bool WasIn(string directory) =>
        Directory.Exists(directory) && Directory.EnumerateDirectories(directory, "former-member*").Any();

    /// <exception cref="StorageException">Another process uses the directory.</exception>
    public static void SetAsideIfMarked(string directory, TimeProvider time)
    {
        string partial = Path.Combine(directory, Partial);
        if (!Directory.Exists(partial))
            return;
        using FileDisk disk = FileDisk.Open(directory);
        foreach (string file in disk.List())
            File.Move(Path.Combine(directory, file), Path.Combine(partial, file), overwrite: true);
        disk.Execute(DiskOperation.SyncDirectory());
        string now = time.GetUtcNow().ToString("yyyyMMdd'T'HHmmss.fff", CultureInfo.InvariantCulture);
        Directory.Move(partial, Path.Combine(directory, $"former-member-{now}"));
        disk.Execute(DiskOperation.SyncDirectory());
    }
}
