using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Storage;

/// <summary>Writes single files that survive a crash.</summary>
public static class DurableFile
{
    /// <summary>Replaces a file at once with one that only its owner may read. A failure leaves the former file.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">The directory is not writable.</exception>
    public static void Replace(string path, ReadOnlySpan<byte> content)
    {
        if (!OperatingSystem.IsLinux())
            throw new PlatformNotSupportedException("Durable files need Linux.");
        path = Path.GetFullPath(path);

        // Renaming would replace a device or a link to one, such as /dev/stdout, instead of writing to it.
        if (Path.GetDirectoryName(path) is not { } parent || parent is "/dev" or "/dev/fd")
            throw new IOException("expected the path of a regular file");
        string partial = $"{path}.{Environment.ProcessId}.partial";
        File.Delete(partial);
        try
        {
            FileStreamOptions options = new()
            {
                Mode = FileMode.CreateNew,
                Access = FileAccess.Write,
                UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
            };
            using (FileStream file = new(partial, options))
            {
                file.Write(content);
                file.Flush(flushToDisk: true);
            }

            File.Move(partial, path, overwrite: true);
        }
        finally
        {
            File.Delete(partial);
        }

        using SafeFileHandle directory = Posix.open(parent, Posix.O_RDONLY | Posix.O_DIRECTORY | Posix.O_CLOEXEC);
        if (directory.IsInvalid || Posix.fsync(directory) != 0)
            throw new IOException($"{parent} cannot be synced: {Marshal.GetLastPInvokeErrorMessage()}");
    }
}
