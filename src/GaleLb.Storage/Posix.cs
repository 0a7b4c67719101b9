using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Storage;

/// <summary>
/// System calls for <see cref="FileDisk"/>, with their C names. The base class library is not sufficient: it hides errno, which
/// distinguishes a full disk from a broken one, and it offers neither fdatasync nor a way to sync a directory. On failure, all
/// functions return −1 and set errno, except for posix_fallocate, which returns the error number.
/// </summary>
internal static partial class Posix
{
    public const int EINTR = 4;
    public const int EACCES = 13;
    public const int EIO = 5;
    public const int ENXIO = 6;
    public const int ENOSPC = 28;
    public const int EDQUOT = 122;

    public const int O_RDONLY = 0;
    public const int O_CLOEXEC = 0x80000;

    public const int SEEK_DATA = 3;

    public static readonly int O_DIRECTORY = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? 0x4000 : 0x10000;

    [LibraryImport("libc", SetLastError = true)]
    public static unsafe partial nint pwrite(SafeFileHandle fd, byte* buffer, nuint count, long offset);

    [LibraryImport("libc", SetLastError = true)]
    public static partial long lseek(SafeFileHandle fd, long offset, int whence);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fdatasync(SafeFileHandle fd);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fsync(SafeFileHandle fd);

    [LibraryImport("libc")]
    public static partial int posix_fallocate(SafeFileHandle fd, long offset, long length);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial SafeFileHandle open(string path, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int rename(string from, string to);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int unlink(string path);
}
