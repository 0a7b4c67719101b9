using System.Collections.Immutable;
using System.Globalization;
using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Keys = GaleLb.Configuration.Schema.LoadBalancerSchema;

namespace GaleLb.Configuration.Writing;

/// <summary>
/// Converts definitions to the keys of lb.toml, in the order of the schema. Exports, the lists of changes and reloads know only the keys
/// that are written here. SettingsWriterTests fail if one is missing.
/// </summary>
public static class SettingsEntries
{
    public static ImmutableArray<FileEntry> Of(ClusterSettings settings) =>
    [
        Of(settings.NodeHealth), .. settings.Services.Select(Of), .. settings.Nodes.Select(Of), .. settings.Sources.Select(Of),
        .. settings.Pools.Select(Of), .. settings.Floating.Select(Of),
    ];

    public static FileEntry Of(AddressPool pool) => new(FileEntry.Pools, pool.Name, [.. KeyValues.Of(PoolKeys.All, pool)]);

    public static FileEntry Of(NodeHealthSettings health) => new(FileEntry.Health, "",
    [
        Number(Keys.NodeHealth.ChecksBeforeRouting, health.ChecksBeforeRouting),
        Duration(Keys.NodeHealth.ChecksTimeout, health.ChecksTimeoutMs),
        Number(Keys.NodeHealth.BlackListAfterFails, health.BlackListAfterFails),
        Duration(Keys.NodeHealth.BlackListExpiry, health.BlackListExpiryMs),
        Number(Keys.NodeHealth.MinRoutable, health.MinRoutable),
        new(Keys.NodeHealth.MaxEjectShare.Name, (health.MaxEjectSharePermille / 1000m).ToString("0.0##", CultureInfo.InvariantCulture)),
        Duration(Keys.NodeHealth.FlowGrace, health.FlowGraceMs),
        Duration(Keys.NodeHealth.ForgetAfter, health.ForgetAfterMs),
    ]);

    public static FileEntry Of(State.Addresses.FloatingDefinition floating) =>
        new(FileEntry.Floating, floating.Name, [.. KeyValues.Of(FloatingKeys.All, floating)]);

    public static FileEntry Of(ServiceDefinition service) =>
        new(FileEntry.Services, service.Name, [.. KeyValues.Of(ServiceKeys.All, service)]);

    public static FileEntry Of(NodeDefinition node) =>
        new(FileEntry.Nodes, node.Name, [.. KeyValues.Of(NodeKeys.Defined, node), .. KeyValues.Of(NodeKeys.Parameters, node)]);

    public static FileEntry Of(NodeSource source) =>
        new(FileEntry.Nodes, source.Name, [.. KeyValues.Of(NodeKeys.Source, source), .. KeyValues.Of(NodeKeys.Parameters, source)]);

    private static Setting Number(ConfigurationKey key, long value) => new(key.Name, value.ToString(CultureInfo.InvariantCulture));

    private static Setting Duration(ConfigurationKey key, long ms) =>
        new(key.Name, TomlLine.Text(DurationText.Format(TimeSpan.FromMilliseconds(ms))));
}
