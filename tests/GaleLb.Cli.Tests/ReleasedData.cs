using System.Diagnostics;
using System.IO.Compression;
using GaleLb.Architecture.Tests;
using GaleLb.Storage;

namespace GaleLb.Cli.Tests;

/// <summary>Unpacks the data directories and backups that released versions have written (e2e/data).</summary>
internal sealed class ReleasedData : IDisposable
{
    private const string Archive = ".tar.xz";

    private readonly string _unpacked = Directory.CreateTempSubdirectory("galelb-released-").FullName;

    public static IEnumerable<string> Names =>
        Directory.GetFiles(PathOf(""), "*" + Archive).Select(f => Path.GetFileName(f)[..^Archive.Length]);

    public static string PathOf(string file) => Path.Combine(Repository.Root, "e2e", "data", file);

    public static byte[] ReadBackup(uint stateVersion)
    {
        using GZipStream unpacked = new(File.OpenRead(PathOf($"backup-1-state-{stateVersion}.gz")), CompressionMode.Decompress);
        using MemoryStream file = new();
        unpacked.CopyTo(file);
        return file.ToArray();
    }

    /// <summary>Returns the data directory, which lasts until the next call.</summary>
    public string Unpack(string name)
    {
        string data = Path.Combine(_unpacked, "data");
        if (Directory.Exists(data))
            Directory.Delete(data, recursive: true);
        using Process tar = Process.Start("tar", ["-C", _unpacked, "-xJf", PathOf(name + Archive)]);
        tar.WaitForExit();
        tar.ExitCode.Should().Be(0);
        return data;
    }

    public StoredLog ReadLog(string name)
    {
        using ReadOnlyDisk disk = ReadOnlyDisk.Open(Unpack(name));
        return StoredLog.Read(disk);
    }

    public void Dispose() => Directory.Delete(_unpacked, recursive: true);
}
