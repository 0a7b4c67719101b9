using System.Collections.Immutable;
using System.IO.Hashing;

namespace GaleLb.State.Settings;

/// <summary>Recognizes a file that members had before, as one that returns with the snapshot of a machine.</summary>
public static class FormerFiles
{
    public const int CountMax = 256;

    public static bool Contains(ClusterState state, ClusterSettings file) => state.FormerFiles.Contains(DigestOf(file));

    /// <summary>Records the settings of a file that is replaced.</summary>
    internal static ClusterState Add(ClusterState state, ClusterSettings file)
    {
        if (state.StateVersion < StateVersions.FormerFiles)
            return state;
        ulong digest = DigestOf(file);
        ImmutableArray<ulong> all = state.FormerFiles.Remove(digest).Add(digest);
        return state with { FormerFiles = all[Math.Max(0, all.Length - CountMax)..] };
    }

    private static ulong DigestOf(ClusterSettings file) => XxHash64.HashToUInt64(SettingsEquality.Encode(file, StateVersions.FormerFiles));
}
