using System.Buffers.Binary;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Pins;

/// <summary>
/// The directory on a bpffs with everything that outlives this process: maps, links and programs. Marks are empty
/// directories, because a bpffs holds no ordinary files.
/// </summary>
internal sealed class PinDirectory(string path)
{
    private const string BpfFs = "/sys/fs/bpf";
    private const long BpfFsMagic = 0xcafe4a11;

    /// <summary>
    /// The prefix of a mark. The number of the network namespace follows, because an interface index is valid only in its namespace.
    /// </summary>
    private const string NamespacePrefix = "namespace-";

    public string Root { get; } = path;

    /// <summary>Keeps the status from missing a program while it moves to another TCX link.</summary>
    public Lock LinkChanges { get; } = new();

    /// <summary>With several public interfaces, "_" and the index of each follow.</summary>
    public string XdpPublicLink => Path("xdp_public");

    public string XdpPrivateLink => Path("xdp_private");

    public string TcPublicProgram => Path("tc_public");

    public string TcPrivateProgram => Path("tc_private");

    /// <summary>Opens or creates the directory. Mounts a BPF file system at /sys/fs/bpf if there is none.</summary>
    /// <exception cref="DataPlaneException">The directory cannot be created, or is not on a BPF file system.</exception>
    public static PinDirectory Open(string path, Rollback rollback)
    {
        string full = System.IO.Path.GetFullPath(path);
        (string existing, List<string> made) = Missing(full);
        // A sandbox may show only our own part of /sys/fs/bpf. Mount a file system only if that part is missing too.
        if (!IsBpfFs(existing) && full.StartsWith(BpfFs + "/", StringComparison.Ordinal) && !IsBpfFs(BpfFs))
        {
            Mount();
            (existing, made) = Missing(full);
        }

        if (!IsBpfFs(existing))
            throw new DataPlaneException($"pin_path {path} is not on a BPF file system; one is usually mounted at {BpfFs}");
        try
        {
            Directory.CreateDirectory(full);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DataPlaneException($"pin_path {path} cannot be created: {e.Message}", e);
        }

        rollback.OnFailure(() => RemoveEmpty(made));
        return new PinDirectory(full);
    }

    /// <summary>
    /// Returns the pin directories below <paramref name="path"/>, one per member and named by its id. Ignores other directories.
    /// </summary>
    public static IReadOnlyList<PinDirectory> Below(string path) =>
        Directory.Exists(path) && IsBpfFs(path)
            ? [.. Directory.GetDirectories(path).Where(IsMember).Order(StringComparer.Ordinal).Select(d => new PinDirectory(d))]
            : [];

    /// <summary>Whether the pins belong to the current network namespace. Also true if there is no mark yet.</summary>
    public bool IsOfThisNamespace =>
        HasMark(NamespacePrefix + ThisNamespace.ReadNumber()) || Directory.GetDirectories(Root, NamespacePrefix + "*").Length == 0;

    public string Path(string name) => System.IO.Path.Combine(Root, name);

    /// <summary>Returns the pins of the XDP links on public interfaces.</summary>
    public string[] FindXdpPublicLinks() => Directory.GetFiles(Root, "xdp_public*");

    public static bool Has(string pin) => File.Exists(pin);

    public static void Remove(string pin) => File.Delete(pin);

    public void MarkNamespace(Rollback rollback)
    {
        string mark = NamespacePrefix + ThisNamespace.ReadNumber();
        if (HasMark(mark))
            return;
        foreach (string former in Directory.GetDirectories(Root, NamespacePrefix + "*"))
            Directory.Delete(former);
        SetMark(mark);
        rollback.OnFailure(() => ClearMark(mark));
    }

    public void SetMark(string name) => Directory.CreateDirectory(Path(name));

    public bool HasMark(string name) => Directory.Exists(Path(name));

    public string[] Marks(string prefix) =>
        Directory.Exists(Root) ? [.. new DirectoryInfo(Root).GetDirectories(prefix + "*").Select(mark => mark.Name)] : [];

    public void ClearMark(string name)
    {
        try
        {
            Directory.Delete(Path(name));
        }
        catch (DirectoryNotFoundException)
        {
            // It was not set, or another process has removed it.
        }
    }

    /// <summary>Removes all pins and the directory, and also the parent directory if it is empty.</summary>
    public void RemoveAll()
    {
        if (!Directory.Exists(Root))
            return;
        foreach (string pin in Directory.GetFiles(Root))
            File.Delete(pin);
        foreach (string mark in Directory.GetDirectories(Root))
            Directory.Delete(mark);
        List<string> directories = [Root];
        string? parent = System.IO.Path.GetDirectoryName(Root);
        if (parent is not null && parent != BpfFs && IsBpfFs(System.IO.Path.GetDirectoryName(parent)!))
            directories.Add(parent);
        RemoveEmpty(directories);
    }

    /// <summary>
    /// Returns the nearest existing directory above <paramref name="full"/> and the missing ones below it, deepest first.
    /// </summary>
    private static (string Existing, List<string> Missing) Missing(string full)
    {
        string existing = full;
        List<string> missing = [];
        while (!Directory.Exists(existing))
        {
            missing.Add(existing);
            existing = System.IO.Path.GetDirectoryName(existing) ?? "/";
        }

        return (existing, missing);
    }

    private static void RemoveEmpty(List<string> directories)
    {
        foreach (string directory in directories)
        {
            if (Directory.Exists(directory) && !Directory.EnumerateFileSystemEntries(directory).Any())
                Directory.Delete(directory);
        }
    }

    private static bool IsMember(string directory) =>
        System.IO.Path.GetFileName(directory) is { Length: 16 } name && name.All(char.IsAsciiHexDigitLower);

    private static unsafe bool IsBpfFs(string path)
    {
        byte* buffer = stackalloc byte[256];
        return LibC.statfs(path, buffer) == 0 && BinaryPrimitives.ReadInt64LittleEndian(new ReadOnlySpan<byte>(buffer, 8)) == BpfFsMagic;
    }

    private static void Mount()
    {
        if (!Directory.Exists(BpfFs))
            throw new DataPlaneException($"{BpfFs} does not exist: the kernel lacks BPF, or /sys is not mounted");
        // A second mount would hide the pins of a process that starts at the same moment, so both lock the mount point.
        int point = LibC.open(BpfFs, LibC.OpenCloseOnExec);
        if (point < 0)
            throw new DataPlaneException(BpfException.LastError($"open {BpfFs}").Message);
        try
        {
            if (LibC.flock(point, LibC.LockExclusive) != 0)
                throw new DataPlaneException(BpfException.LastError($"lock {BpfFs}").Message);
            if (!IsBpfFs(BpfFs) && LibC.mount("bpf", BpfFs, "bpf", 0, "mode=700") != 0)
                throw new DataPlaneException(BpfException.LastError($"mount the BPF file system at {BpfFs} (needs CAP_SYS_ADMIN)").Message);
        }
        finally
        {
            _ = LibC.close(point);
        }
    }
}
