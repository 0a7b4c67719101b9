using System.Collections.Immutable;
using System.Globalization;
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

    public static FileEntry Of(AddressPool pool) => new(FileEntry.Pools, pool.Name, new KeyList()
        .Texts(Keys.Pools.Addresses, pool.Ranges)
        .Value(Keys.Pools.AutoAssign, pool.AutoAssign ? null : "false")
        .Texts(Keys.Pools.Namespaces, pool.Namespaces).Keys);

    public static FileEntry Of(NodeHealthSettings health) => new(FileEntry.Health, "", new KeyList(withDefaults: true)
        .Number(Keys.NodeHealth.ChecksBeforeRouting, health.ChecksBeforeRouting)
        .Duration(Keys.NodeHealth.ChecksTimeout, health.ChecksTimeoutMs)
        .Number(Keys.NodeHealth.BlackListAfterFails, health.BlackListAfterFails)
        .Duration(Keys.NodeHealth.BlackListExpiry, health.BlackListExpiryMs)
        .Number(Keys.NodeHealth.MinRoutable, health.MinRoutable)
        .Value(Keys.NodeHealth.MaxEjectShare, (health.MaxEjectSharePermille / 1000m).ToString("0.0##", CultureInfo.InvariantCulture))
        .Duration(Keys.NodeHealth.FlowGrace, health.FlowGraceMs)
        .Duration(Keys.NodeHealth.ForgetAfter, health.ForgetAfterMs)
        .Keys);

    public static FileEntry Of(State.Addresses.FloatingDefinition floating) =>
        new(FileEntry.Floating, floating.Name, [.. KeyValues.Of(FloatingKeys.All, floating)]);

    public static FileEntry Of(ServiceDefinition service) =>
        new(FileEntry.Services, service.Name, [.. KeyValues.Of(ServiceKeys.All, service)]);

    public static FileEntry Of(NodeDefinition node) =>
        new(FileEntry.Nodes, node.Name, [.. KeyValues.Of(NodeKeys.Defined, node), .. KeyValues.Of(NodeKeys.Parameters, node)]);

    public static FileEntry Of(NodeSource source) =>
        new(FileEntry.Nodes, source.Name, [.. KeyValues.Of(NodeKeys.Source, source), .. KeyValues.Of(NodeKeys.Parameters, source)]);
}
