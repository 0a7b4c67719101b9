using System.Runtime.InteropServices;

namespace GaleLb.LoadBalancer.Runtime;

/// <summary><c>struct statx</c>, which is the same on all architectures.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
internal readonly partial struct FileStatus
{
    private const int TypeBits = 0xf000;

    [FieldOffset(28)]
    private readonly ushort _mode;

    [field: FieldOffset(20)]
    public uint User { get; }

    public UnixFileMode Permissions => (UnixFileMode)(_mode & ~TypeBits);

    public bool IsRegular => (_mode & TypeBits) == 0x8000;

    public bool IsLink => (_mode & TypeBits) == 0xa000;

    /// <exception cref="IOException">The path leads to nothing that this process can see.</exception>
    public static FileStatus Of(string path, bool followsLink = true)
    {
        const int currentDirectory = -100, noFollow = 0x100, typeModeAndOwner = 0xb;
        int flags = followsLink ? 0 : noFollow;
        return statx(currentDirectory, path, flags, typeModeAndOwner, out FileStatus status) == 0
            ? status
            : throw new IOException($"{path}: {Marshal.GetLastPInvokeErrorMessage()}");
    }

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statx(int directory, string path, int flags, uint mask, out FileStatus status);
}
