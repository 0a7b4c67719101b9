using System.Collections.Immutable;
using System.Globalization;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Scheduling;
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
        .. settings.Pools.Select(Of),
    ];

    public static FileEntry Of(AddressPool pool) =>
        new(FileEntry.Pools, pool.Name, new KeyList().Texts(Keys.Pools.Addresses, pool.Ranges).Keys);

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

    public static FileEntry Of(ServiceDefinition service) => new(FileEntry.Services, service.Name, new KeyList()
        .Texts(Keys.Services.Addresses, service.Addresses)
        .Value(Keys.Services.Port, service.IsRange ? $"\"{service.Port}-{service.LastPort}\"" : $"{service.Port}")
        .Word(Keys.Services.Protocol, service.Protocol)
        .Word(Keys.Services.Forwarding, service.Forwarding)
        .Text(Keys.Services.Scheduler, service.Scheduler.Implementation().Name)
        .Value(Keys.Services.Nodes, $"[{string.Join(", ", service.Nodes.Items.Select(Write))}]")
        .Flag(Keys.Services.Failback, service.Failback)
        .Text(Keys.Services.Hash, service.Hash == HashPolicy.Source ? "source" : "five_tuple")
        .Number(Keys.Services.TargetPort, service.TargetPortSet || service.TargetPort != service.Port ? service.TargetPort : null)
        .Flag(Keys.Services.TargetPortSet, service.TargetPortSet || service.TargetPort == service.Port)
        .Flag(Keys.Services.ProxyProtocol, service.ProxyProtocol)
        .Texts(Keys.Services.Allow, service.Allow.Select(range => range.Normalize()).Distinct())
        .Texts(Keys.Services.BackupNodes, service.BackupNodes)
        .Number(Keys.Services.MinNodes, service.MinNodes)
        .Word(Keys.Services.BackupUse, service.BackupUse)
        .Duration(Keys.Services.SlowStart, service.SlowStartMs > 0 ? service.SlowStartMs : null)
        .Text(Keys.Services.FlowGrace, service.FlowGraceMs == ServiceDefinition.Forever ? "forever" : null)
        .Duration(Keys.Services.FlowGrace, service.FlowGraceMs == ServiceDefinition.Forever ? null : service.FlowGraceMs)
        .Duration(Keys.Services.IdleTimeout, service.IdleTimeoutMs > 0 ? service.IdleTimeoutMs : null)
        .Add(Of(service.HealthCheck ?? ServiceCheck.Default))
        .Add(Of(service.ClientLimits ?? new ClientLimits(0, 0)))
        .Keys);

    public static FileEntry Of(NodeDefinition node) => new(FileEntry.Nodes, node.Name, new KeyList()
        .Text(Keys.Nodes.Ip, node.Address.ToString())
        .Add(Of(node.Port, node.Weight, node.MaxConnections, node.Services))
        .Keys);

    public static FileEntry Of(NodeSource source) => new(FileEntry.Nodes, source.Name, new KeyList()
        .Text(source.IsFile ? Keys.Nodes.File : Keys.Nodes.Dns, source.Location)
        .Texts(Keys.Nodes.NameServers, source.NameServers)
        .Word(Keys.Nodes.Family, source.Family)
        .Duration(Keys.Nodes.Hold, source.HoldMs)
        .Add(Of(source.Port, source.Weight, source.MaxConnections, source.Services))
        .Keys);

    private static string Write(ListedNode node) =>
        node.Weight is { } weight ? $"{{ name = {TomlLine.Text(node.Name)}, weight = {weight} }}" : TomlLine.Text(node.Name);

    private static string Write(CheckHeader header) => $"{TomlLine.Text(header.Name)} = {TomlLine.Text(header.Value)}";

    private static KeyList Of(ClientLimits limits) => new KeyList("client_limits.")
        .Positive(Keys.Limits.Connections, limits.Connections)
        .Positive(Keys.Limits.PerSecond, limits.PerSecond)
        .Texts(Keys.Limits.Except, limits.Except.Select(range => range.Normalize()).Distinct());

    private static KeyList Of(ushort port, ushort weight, uint maxConnections, ImmutableArray<string> services) => new KeyList()
        .Positive(Keys.Nodes.Port, port)
        .Number(Keys.Nodes.Weight, weight)
        .Positive(Keys.Nodes.MaxConnections, maxConnections)
        .Texts(Keys.Nodes.Services, services);

    private static KeyList Of(ServiceCheck check) => new KeyList("check.")
        .Text(Keys.Check.Type, check.TypeName)
        .Positive(Keys.Check.Port, check.Port)
        .Text(Keys.Check.Path, check.Path)
        .Text(Keys.Check.Host, check.Host)
        .Flag(Keys.Check.Verify, check.Verify)
        .Value(Keys.Check.Status, check.StatusFirst == check.StatusLast ? check.StatusText : TomlLine.Text(check.StatusText))
        .Positive(Keys.Check.DrainStatus, check.DrainStatus)
        .Text(Keys.Check.Method, check.Method)
        .Value(Keys.Check.Headers, check.Headers.IsEmpty ? null : $"{{ {string.Join(", ", check.Headers.Select(Write))} }}")
        .Text(Keys.Check.Send, check.Send)
        .Text(Keys.Check.Expect, check.Expect)
        .Value(Keys.Check.Steps, $"[{string.Join(", ", check.Steps.Select(step => $"{{ {step.Key} = {TomlLine.Text(step.Text)} }}"))}]")
        .Text(Keys.Check.Query, check.Query)
        .Text(Keys.Check.QueryType, check.QueryTypeName)
        .Text(Keys.Check.User, check.User)
        .Text(Keys.Check.PasswordFile, check.PasswordFile)
        .Text(Keys.Check.CaFile, check.CaFile)
        .Text(Keys.Check.CertFile, check.CertFile)
        .Text(Keys.Check.KeyFile, check.KeyFile)
        .Duration(Keys.Check.Interval, check.IntervalMs)
        .Duration(Keys.Check.Timeout, check.TimeoutMs)
        .Number(Keys.Check.Rise, check.Rise)
        .Number(Keys.Check.Fall, check.Fall);
}
