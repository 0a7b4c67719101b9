using System.Net;
using GaleLb.Configuration.Writing;
using GaleLb.State.Forwarding;

namespace GaleLb.Cli.Import;

/// <summary>A server of the imported services, or all those with one name in DNS. The replicas check them.</summary>
internal sealed class ImportedNode(string name, IReadOnlyList<(ImportedService Service, ImportedServer Server)> roles, ImportedSetup setup)
{
    private const int ConnectionsMax = 1_000_000;

    public string Name { get; } = name;

    /// <summary>Whether it is a backup node of a service.</summary>
    public bool IsBackupOf(ImportedService service) => roles.Any(role => role.Service == service && role.Server.IsBackup);

    public ImportedServer First => roles[0].Server;

    /// <summary>Whether the file says where to find it.</summary>
    public bool HasPlace => HasAddress || IsFromDns;

    /// <summary>The name, or a pattern for the names that the nodes from DNS get.</summary>
    public string Names => IsFromDns ? $"{Name}-*" : Name;

    private bool HasAddress { get; } = IPAddress.TryParse(roles[0].Server.Host, out _);

    private bool IsFromDns => !HasAddress && First.NameServers.Count > 0;

    /// <summary>Groups servers by their addresses. One with several ports becomes a node for each port.</summary>
    public static List<ImportedNode> Of(ImportedSetup setup)
    {
        List<ImportedNode> nodes = [];
        HashSet<string> names = new(StringComparer.Ordinal);
        foreach (IGrouping<string, (ImportedService Service, ImportedServer Server)> host in setup.Services
            .SelectMany(service => service.Servers.Select(server => (service, server)))
            .GroupBy(role => role.server.Host, StringComparer.Ordinal))
        {
            // Services whose port is the same on all servers can belong to any of the nodes.
            ushort first = host.Select(OwnPort).FirstOrDefault(port => port is not null) ?? 0;
            foreach (IGrouping<ushort, (ImportedService Service, ImportedServer Server)> roles in host.GroupBy(
                role => OwnPort(role) ?? first))
            {
                string address = ServiceNames.Clean(host.Key);
                string name = roles.Select(role => role.Server.Name).OfType<string>().Select(ServiceNames.Clean).Append(address)
                    .FirstOrDefault(n => !names.Contains(n))
                    ?? $"{address}-{roles.Key}";
                names.Add(name);
                nodes.Add(new ImportedNode(name, [.. roles], setup) { Port = roles.Key });
            }
        }

        return nodes;
    }

    /// <summary>The port of the node; 0 for that of each service.</summary>
    private ushort Port { get; init; }

    /// <summary>Returns the lines of its section. That of a server without an address is a comment.</summary>
    public IEnumerable<string> Write()
    {
        if (!HasPlace)
        {
            setup.Note(
                First.At,
                $"{First.Host} is a name; write the server's address into its section, or dns in place of ip, and remove the # signs");
        }

        List<string> lines = ["[[nodes]]", $"name = {TomlLine.Text(Name)}"];
        lines.AddRange(IsFromDns
            ? [$"dns = {TomlLine.Text(First.Host)}", $"name_servers = {TomlLine.List(First.NameServers)}"]
            : [$"ip = {TomlLine.Text(First.Host)}"]);
        if (Port > 0)
        {
            lines.Add($"port = {Port}");
        }

        if (Weight() is { } weight)
        {
            lines.Add($"weight = {weight}");
        }

        if (MaxConnections() is > 0 and var limit)
        {
            lines.Add($"max_connections = {limit}");
        }

        lines.Add($"services = {TomlLine.List(roles.Select(role => role.Service.Name).Distinct(StringComparer.Ordinal))}");
        return HasPlace ? lines : lines.Select(line => $"# {line}");
    }

    /// <summary>
    /// Returns the port that a node needs to serve a service; 0 for that of the service, null if the node's port does not matter.
    /// </summary>
    private static ushort? OwnPort((ImportedService Service, ImportedServer Server) role) =>
        role.Service.Forwarding != ForwardingMode.L4 || role.Service.FirstPort != role.Service.LastPort
        || TargetPort(role.Service) is not null
            ? null
        : role.Server.Port == role.Service.FirstPort ? (ushort)0 : role.Server.Port;

    /// <summary>Returns the port that all servers of a service have; null if it differs or is not given.</summary>
    public static ushort? TargetPort(ImportedService service) =>
        service.FirstPort == service.LastPort && service.Servers.Select(server => server.Port).Distinct().ToList() is [> 0 and var port]
            ? port
            : null;

    /// <summary>Returns the sum of the limits for each service, because a node has one for all of them; 0 for no limit.</summary>
    private long MaxConnections()
    {
        List<ImportedServer> servers =
            [.. roles.Where(role => role.Service.Forwarding == ForwardingMode.L4).Select(role => role.Server).Distinct()];
        return servers.Any(server => server.MaxConnections == 0)
            ? 0
            : Math.Min(servers.Sum(server => (long)server.MaxConnections), ConnectionsMax);
    }

    private int? Weight()
    {
        List<int> weights = [.. roles.Select(role => role.Server.Weight).Distinct()];
        if (weights.Count > 1)
        {
            setup.Note(
                roles.First(role => role.Server.Weight != weights[0]).Server.At,
                $"{First.Host} has several weights: a node has one for all services, here {weights[0]}");
        }

        // The default weight is 100, and 1000 is the maximum.
        const int weightMax = 1000;
        List<int> all = [.. setup.Services.SelectMany(service => service.Servers).Select(server => server.Weight)
            .Where(weight => weight > 0).Distinct()];
        int max = all.Count == 0 ? 1 : all.Max();
        return weights[0] == 0 ? 0
            : all.Count == 1 ? null
            : max <= weightMax ? weights[0]
            : Math.Max(1, (int)((long)weights[0] * weightMax / max));
    }
}
