using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using GaleLb.State;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Local;

/// <summary>Settings with their keys and their digest, which take milliseconds to compute for thousands of nodes.</summary>
internal sealed class ListedSettings
{
    private static readonly ConditionalWeakTable<ClusterSettings, ListedSettings> Known = [];

    public ListedSettings(ClusterSettings settings)
    {
        Settings = settings;
        List = SettingsDigest.List(settings);
        Digest = SettingsDigest.Of(List);
    }

    public ClusterSettings Settings { get; }

    public ImmutableArray<Setting> List { get; }

    public string Digest { get; }

    /// <summary>Computes them once for each object of the state.</summary>
    public static ListedSettings Of(ClusterSettings settings) => Known.GetValue(settings, static of => new ListedSettings(of));

    /// <summary>
    /// Computes them for all settings of a state. Otherwise, the next handshake with each replica would do that in the thread pool, where
    /// the heartbeats that renew leases would wait for it.
    /// </summary>
    public static void Prepare(ClusterState state)
    {
        Of(state.Baseline);
        if (state.Staged is { } staged)
            Of(staged.Settings);
        foreach ((_, MemberFile file) in state.MemberFiles)
            Of(file.Taken);
    }
}
