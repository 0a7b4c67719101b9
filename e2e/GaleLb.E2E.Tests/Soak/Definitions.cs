using System.Collections.Immutable;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

internal sealed record DefinedNode(int Server, int Version = 0, int Port = Topology.ClientsPort, int Weight = 100, bool IsDrained = false)
{
    public string Name => $"n{Server}-v{Version}";

    /// <summary>Whether it has a limit of connections, which the clients do not reach.</summary>
    public bool HasLimit { get; init; }

    public static int ServerOf(string name) => name[1] - '0';

    public Keys KeysIn(SetUp setUp) => Keys.Of(
        $"name = '{Name}'", $"ip = '{setUp.AddressOf(Server)}'", $"second_ip = '{setUp.AddressOf(Server, AddressFamily.InterNetworkV6)}'",
        $"port = {Port}", $"weight = {Weight}").With("max_connections", HasLimit ? "2000" : null);
}

/// <summary>The services and nodes that the cluster should have.</summary>
/// <param name="Catalog">All services by their numbers, also the absent ones.</param>
internal sealed record Definitions(SetUp SetUp, ImmutableArray<DefinedService> Catalog, ImmutableSortedDictionary<int, DefinedNode> Nodes)
{
    /// <summary>Each server listens here too.</summary>
    public const int SecondPort = Topology.ClientsPort + 1;
    public const int ClosedPort = Topology.ClientsPort + 2;

    public ImmutableArray<DefinedService> Floating { get; init; } = [];

    public ImmutableArray<DefinedService> Services => Catalog.RemoveAll(service => service.IsAbsent);

    /// <summary>All that clients connect to.</summary>
    public ImmutableArray<DefinedService> Targets => Services.AddRange(Floating);

    public string Toml => string.Concat(Services.Select(service => $"\n[[services]]\n{service.AllKeys.Toml}")) + string.Concat(
        Nodes.Values.Where(node => !SetUp.IsRegistered(node.Server)).Select(node => $"\n[[nodes]]\n{node.KeysIn(SetUp).Toml}"))
        + string.Concat(Floating.Select(floating => $"\n[[floating]]\n{floating.FloatingKeys.Toml}"));

    public static Definitions Draw(Random random, SetUp setUp) => new(
        setUp, [.. Enumerable.Range(0, DefinedService.Count).Select(number => DefinedService.Draw(random, setUp, number))],
        SetUp.Servers.ToImmutableSortedDictionary(server => server, server => new DefinedNode(server) { HasLimit = random.OneIn(3) }))
    {
        Floating =
        [
            .. Enumerable.Range(DefinedService.Count, setUp.Failover == Failover.Arp ? random.Next(3) : 0)
                .Select(number => DefinedService.DrawFloating(random, setUp, number)),
        ],
    };

    public static int OtherPort(int port) => port == SecondPort ? Topology.ClientsPort : SecondPort;

    /// <summary>Returns the servers of a service that are neither removed nor drained.</summary>
    public ImmutableArray<int> Serving(DefinedService service) =>
        service.Servers.RemoveAll(server => Nodes.GetValueOrDefault(server) is not { IsDrained: false });

    /// <summary>Returns the servers that may get new connections while none has failed.</summary>
    public ImmutableArray<int> InUse(DefinedService service)
    {
        var serving = Serving(service);
        var ordinary = service.HasBackup ? serving.Remove(service.Servers[^1]) : serving;
        return service.FailsBack ? [serving[0]] : ordinary.Length < service.Keys.Number("min_nodes", 1) ? serving : ordinary;
    }

    /// <summary>Returns the drained servers with which the client of a service stays.</summary>
    public ImmutableArray<int> KeepingClients(DefinedService service) =>
        service.Servers.RemoveAll(server => !service.StaysDuringDrain || Nodes.GetValueOrDefault(server) is not { IsDrained: true });

    /// <summary>Whether each service has another server, also one that is added later.</summary>
    public bool ServesWithout(int server) => Catalog.All(each => !Without(server).Serving(each).IsEmpty);

    /// <summary>Whether a service would have only its backup node without this server.</summary>
    public bool NeedsForce(int server) =>
        Services.Any(each => each.HasBackup && Serving(each).Remove(each.Servers[^1]).SequenceEqual([server]));

    /// <summary>A service at the replicas' own addresses has IPv6 too, but gale-node takes no second address for it by itself.</summary>
    public Keys AgentKeys(DefinedNode node) => SetUp.NodeKeys(node).With(
        "node.second_ip",
        Catalog.Any(each => each.IsOnOwnAddress) ? $"'{SetUp.AddressOf(node.Server, AddressFamily.InterNetworkV6)}'" : null);

    public int PortOf(DefinedService service, int server) =>
        service.IsDirect || service.IsFloating ? service.Endpoint.Port : (int)service.Keys.Number("target_port", Nodes[server].Port);

    public Definitions With(DefinedService service) => this with { Catalog = Catalog.SetItem(service.Number, service) };

    public Definitions With(DefinedNode node) => this with { Nodes = Nodes.SetItem(node.Server, node) };

    public Definitions Without(int server) => this with { Nodes = Nodes.Remove(server) };
}
