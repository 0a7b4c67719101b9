using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Local;

/// <summary>The settings of this replica's configuration file that all replicas share.</summary>
internal sealed class FileSettings
{
    public FileSettings(LoadBalancerOptions options)
    {
        Cluster = new ClusterSettings(options.NodeHealth, options.Services) { Nodes = options.Nodes, Sources = options.NodeSources };
        List = SettingsDigest.List(Cluster);
        Digest = SettingsDigest.Of(List);
        Enforce = options.Quorum.EnforceSingleConfiguration;
    }

    public ClusterSettings Cluster { get; }

    /// <summary>All settings, in ordinal order of their keys.</summary>
    public ImmutableArray<Setting> List { get; }

    public string Digest { get; }

    public bool Enforce { get; }

    /// <summary>The differences between another replica's settings and these.</summary>
    public ImmutableArray<SettingDifference> DifferencesTo(IEnumerable<Rpc.V1.Setting> theirs) =>
        SettingsDigest.Compare(List, ListOf(theirs));

    /// <summary>The settings that another replica sent, in the order in which they are compared.</summary>
    public static ImmutableArray<Setting> ListOf(IEnumerable<Rpc.V1.Setting> settings) =>
        [.. settings.Select(s => new Setting(s.Key, s.Value)).OrderBy(s => s.Key, StringComparer.Ordinal)];
}
