using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.Import;

/// <summary>A server of the imported services, or all those with one host name.</summary>
/// <param name="Port">0 for that of each service.</param>
internal sealed record ImportedNode(
    string Name, ushort Port, uint MaxConnections, ImmutableArray<string> Services, ImmutableArray<ImportedServer> Servers)
{
    private const ushort Weight = 100;

    public ImportedServer First => Servers[0];

    public bool HasAddress => ImportText.TryAddress(First.Host, out _);

    /// <summary>The name, or a pattern for the names that the nodes from DNS get.</summary>
    public string Names => HasAddress ? Name : $"{Name}-*";

    public NodeDefinition Definition => new(Name, IPAddress.Parse(First.Host), Port, Weight, Services) { MaxConnections = MaxConnections };

    public NodeSource Source => new(Name, First.Host, [.. First.NameServers], Port, Weight, Services)
    {
        MaxConnections = MaxConnections,
        IsHost = IsHost,
        UsesMachineServers = !IsHost && First.NameServers.Count == 0,
        Family = First.Family,
        HoldMs = (long)Math.Min(First.Hold.TotalMilliseconds, NodeSource.HoldMsMax),
    };

    /// <summary>The machine's name servers hardly know a short name. HAProxy then keeps the address that it got at its start.</summary>
    private bool IsHost => !First.AsksDns || (First.NameServers.Count == 0 && !First.Host.Contains('.', StringComparison.Ordinal));
}

/// <summary>Groups the servers of all services by their hosts. A host with several programs for one service is a node for each.</summary>
internal sealed class ImportedNodes
{
    private readonly Dictionary<ImportedServer, ImportedNode> _ofServer = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);

    /// <exception cref="ImportException">No cluster can have so many nodes.</exception>
    public ImportedNodes(ImportedSetup setup)
    {
        foreach (IGrouping<string, Role> host in setup.Services.SelectMany(Roles).GroupBy(role => role.Server.Host, StringComparer.Ordinal))
        {
            // Services whose port is the same on all servers can belong to any of the nodes.
            ushort first = host.Select(role => role.OwnPort).FirstOrDefault(port => port is not null) ?? 0;
            foreach (IGrouping<ushort, Role> roles in host.GroupBy(role => role.OwnPort ?? first))
                Add([.. roles], roles.Key, setup);
        }

        for (int i = 0; i < Sources.Count; i++)
            Sources[i] = Distinguished(Sources[i]);
    }

    public List<ImportedNode> Defined { get; } = [];

    public List<ImportedNode> Sources { get; } = [];

    public ImportedNode Of(ImportedServer server) => _ofServer[server];

    /// <summary>Returns the port that all servers of a service have; null if they differ, or if the service does not change it.</summary>
    public static ushort? TargetPort(ImportedService service) =>
        service.Definition is { IsRange: false, Forwarding: ForwardingMode.L4 }
        && service.Servers.Select(server => server.Port).Distinct().ToList() is [> 0 and var port] ? port : null;

    private static IEnumerable<Role> Roles(ImportedService service)
    {
        bool needsOwnPorts = service.Definition is { IsRange: false, Forwarding: ForwardingMode.L4 } && TargetPort(service) is null;
        return service.Servers.Select(server => new Role(service, server, needsOwnPorts ? OwnPort(server) : null));

        ushort OwnPort(ImportedServer server) => server.Port == service.Definition.Port ? (ushort)0 : server.Port;
    }

    private void Add(Role[] roles, ushort port, ImportedSetup setup)
    {
        ImportedServer first = roles[0].Server;
        string host = ServiceNames.Clean(first.Host);
        IEnumerable<string> serverNames = roles.Select(role => role.Server.Name).OfType<string>().Select(ServiceNames.Clean);
        string name = serverNames.Concat([host, $"{host}-{port}", $"{host}-{port}-{_names.Count}"]).First(_names.Add);
        ImportedNode node = new(
            name, port, Limit(roles, setup), NodeDescription.Canonical([.. roles.Select(role => role.Service.Definition.Name)]),
            [.. roles.Select(role => role.Server)]);
        (node.HasAddress ? Defined : Sources).Add(node);
        foreach (Role role in roles)
            _ofServer[role.Server] = node;
        if (Defined.Count >= ForwardingTable.NodesMax)
            throw new ImportException($"{first.At}: is one server too many; a cluster has at most {ForwardingTable.NodesMax - 1} nodes");
        if (Sources.Count > NodeSource.SourcesMax)
            throw new ImportException($"{first.At}: is one host name too many; a cluster follows at most {NodeSource.SourcesMax}");
        // A mistyped address has the form of a host name.
        if (!node.HasAddress && first.Host.Split('.') is [_, .., [_, ..] last] && last.All(char.IsAsciiDigit))
            setup.Block(first.At, $"{first.Host} {ImportText.NoAddress}");
    }

    /// <summary>Renames a source whose pattern would also stand for other nodes, as db-* does for db-spare.</summary>
    private ImportedNode Distinguished(ImportedNode source)
    {
        while (HasLongerName($"{source.Name}-"))
        {
            string name = $"{source.Name}_";
            while (!_names.Add(name))
                name += "_";
            source = source with { Name = name };
        }

        foreach (ImportedServer server in source.Servers)
            _ofServer[server] = source;
        return source;

        bool HasLongerName(string start) => _names.Any(name => name.StartsWith(start, StringComparison.Ordinal));
    }

    /// <summary>Returns the sum of the limits for each service, because a node has one for all of them; 0 for no limit.</summary>
    private static uint Limit(Role[] roles, ImportedSetup setup)
    {
        if (Array.Find(roles, role => role.Server.MaxConnections > 0)?.Server is not { } limited)
            return 0;
        ImportedServer[] servers = [.. roles.Where(role => role.Service.Definition.Forwarding == ForwardingMode.L4)
            .Select(role => role.Server).Distinct()];
        long sum = servers.Any(server => server.MaxConnections == 0) ? 0 : servers.Sum(server => (long)server.MaxConnections);
        if (sum != limited.MaxConnections)
        {
            setup.Note(limited.At, $"limit of {limited.MaxConnections} connections: a node has one limit for all its services with NAT, "
                + $"here {(sum == 0 ? "none" : sum)}");
        }

        return (uint)Math.Min(sum, NodeDescription.ConnectionsMax);
    }

    /// <param name="OwnPort">The port that the node needs; 0 for that of the service, null if the node's port does not matter.</param>
    private sealed record Role(ImportedService Service, ImportedServer Server, ushort? OwnPort);
}
