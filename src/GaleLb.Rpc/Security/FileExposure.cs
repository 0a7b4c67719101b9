using Microsoft.Win32.SafeHandles;

namespace GaleLb.Rpc.Security;

/// <summary>Finds credential files that every user of the host can change or, if they are secret, read.</summary>
public static class FileExposure
{
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite;

    /// <summary>
    /// Returns a warning with the command that fixes the permissions. Returns null if they are fine, or if the file cannot be opened, which
    /// its reader reports.
    /// </summary>
    public static string? Find(string path, bool isSecret)
    {
        if (!OperatingSystem.IsLinux())
            return null;
        UnixFileMode exposed;
        try
        {
            // Checks the open file: the mode of a symbolic link has no meaning.
            using SafeFileHandle file = File.OpenHandle(path);
            exposed = File.GetUnixFileMode(file) & (isSecret ? Others : UnixFileMode.OtherWrite);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }

        if (exposed == UnixFileMode.None)
            return null;
        string access = exposed.HasFlag(UnixFileMode.OtherWrite) ? "change" : "read";
        string mode = isSecret ? "o-rwx" : "o-w";
        return $"{path}: every user of this host can {access} it; to fix this: chmod {mode} {path}";
    }
}
