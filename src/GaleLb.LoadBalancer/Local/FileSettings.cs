using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Local;

/// <summary>The settings of this replica's configuration file that all replicas share.</summary>
internal sealed class FileSettings(LoadBalancerOptions options)
{
    private volatile ListedSettings _shared = new(options.ToClusterSettings());

    /// <summary>The whole file as this process has read it at its start, except for what <see cref="EndSecurityChange"/> drops.</summary>
    public LoadBalancerOptions Started { get; private set; } = options;

    public ClusterSettings Cluster => _shared.Settings;

    /// <summary>All settings, in ordinal order of their keys.</summary>
    public ImmutableArray<Setting> List => _shared.List;

    public string Digest => _shared.Digest;

    public bool Enforce => Started.Quorum.EnforceSingleConfiguration;

    /// <summary>Continues with a later version of the file, which the cluster has taken.</summary>
    public void Adopt(ClusterSettings settings)
    {
        if (!ReferenceEquals(settings, Cluster))
            _shared = new ListedSettings(settings);
    }

    /// <summary>Continues without the keys of a finished change of security.</summary>
    public void EndSecurityChange(LoadBalancerSecurityOptions remaining) => Started = OwnSections.AfterSecurityChange(Started, remaining);

    /// <summary>The settings that another replica sent, in the order in which they are compared.</summary>
    public static ImmutableArray<Setting> ListOf(IEnumerable<Rpc.V1.Setting> settings) =>
        [.. settings.Select(s => new Setting(s.Key, s.Value)).OrderBy(s => s.Key, StringComparer.Ordinal)];
}
