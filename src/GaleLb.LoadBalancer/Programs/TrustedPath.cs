using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Programs;

/// <summary>Finds out whether anybody but root, and the user of this process, can change what a path leads to.</summary>
internal static class TrustedPath
{
    /// <summary>Returns who can, or why the path leads nowhere; null if nobody can.</summary>
    public static string? FindFault(string path)
    {
        try
        {
            // This also fails for a loop of links.
            _ = FileStatus.Of(path);
            return Walk(Path.Combine(Environment.CurrentDirectory, path), FileStatus.Of("/proc/self").User);
        }
        catch (IOException error)
        {
            return error.Message;
        }
    }

    /// <summary>Follows the path as the kernel does, so that ".." after a link is the parent of its target.</summary>
    private static string? Walk(string path, uint self)
    {
        string[] names = path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        string directory = "/";
        for (int i = 0; i < names.Length; i++)
        {
            string part = Path.GetFullPath(names[i], directory);
            FileStatus status = FileStatus.Of(part, followsLink: false);
            if (status.User != 0 && status.User != self)
                return $"{part} belongs to user {status.User}; expected root, because programs run as root";
            if (status.IsLink)
                return Walk(Path.Combine([directory, new FileInfo(part).LinkTarget ?? "", .. names[(i + 1)..]]), self);
            // In a sticky directory, nobody can replace what belongs to root.
            bool isSticky = i < names.Length - 1 && status.Permissions.HasFlag(UnixFileMode.StickyBit);
            // The bits of the group are also the mask of an ACL.
            if ((status.Permissions & (UnixFileMode.OtherWrite | UnixFileMode.GroupWrite)) != UnixFileMode.None && !isSticky)
                return $"others than root can write to {part}, and programs run as root; correct it with chmod go-w";
            directory = part;
        }

        return null;
    }
}
