using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Local;

/// <summary>Settings with their keys and their digest, which take milliseconds to compute for thousands of nodes.</summary>
internal sealed class ListedSettings
{
    private static readonly ConditionalWeakTable<ClusterSettings, string> Digests = [];

    public ListedSettings(ClusterSettings settings)
    {
        Settings = settings;
        List = SettingsDigest.List(settings);
        Digest = Digests.GetValue(settings, _ => SettingsDigest.Of(List));
    }

    public ClusterSettings Settings { get; }

    public ImmutableArray<Setting> List { get; }

    public string Digest { get; }

    /// <summary>Computes the digest once for each object. It keeps no list, because the history has many former settings.</summary>
    public static string DigestOf(ClusterSettings settings) => Digests.GetValue(settings, SettingsDigest.Of);
}
