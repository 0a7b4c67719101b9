namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Says that a replica with machine_only is the only member. Its file does not tell, and its log may be the one that is damaged. Nobody
/// could refill such a log, so it must not be set aside.
/// </summary>
internal static class SoleMemberMark
{
    private const string Name = "only-member";

    public static bool IsIn(string dataDirectory) => Directory.Exists(Path.Combine(dataDirectory, Name));

    public static void Set(string dataDirectory, bool isSole)
    {
        if (isSole)
            Directory.CreateDirectory(Path.Combine(dataDirectory, Name));
        else if (IsIn(dataDirectory))
            Directory.Delete(Path.Combine(dataDirectory, Name));
    }
}
