namespace GaleLb.Configuration.Writing;

/// <summary>
/// The permission for a replica with machine_only to create a cluster, once. It is a directory in data_directory, so it is lost with the
/// data, and a copy of the file does not have it.
/// </summary>
public static class FoundingMark
{
    private const string Name = "new-cluster";

    public static void Give(string dataDirectory) => Directory.CreateDirectory(Path.Combine(dataDirectory, Name));

    /// <summary>Returns whether the permission was given, and withdraws it.</summary>
    public static bool Take(string dataDirectory)
    {
        string path = Path.Combine(dataDirectory, Name);
        if (!Directory.Exists(path))
            return false;
        Directory.Delete(path);
        return true;
    }
}
