using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>A client that learns the routes to service addresses.</summary>
public sealed record RoutingClient(NetworkNamespace Space, int Network, int Host, bool HasLastResort)
{
    public IPAddress Address(AddressFamily family) => Topology.Address(Network, Host, family);
}

/// <summary>
/// Runs BIRD beside each replica, with the configuration in docs/operations/bgp.md, and on the client, which is the router.
/// </summary>
public sealed class RoutingDaemons : IDisposable
{
    private static readonly string Unpacked = Path.Combine(Repository.Root, ".build", "bird");
    private readonly List<Daemon> _running = [];
    private Func<IReadOnlyCollection<int>, Task>? _reconfigureRouter;

    public static string? Executable { get; } =
        new[] { Path.Combine(Unpacked, "bird"), "/usr/sbin/bird" }.FirstOrDefault(File.Exists);

    /// <param name="directory">For their configurations and logs.</param>
    /// <param name="detection">The intervals of BFD.</param>
    public static async Task<RoutingDaemons> StartAsync(string directory, string detection, RoutingClient? router = null)
    {
        router ??= new(Topology.Client, 1, 100, HasLastResort: true);
        var daemons = new RoutingDaemons();
        try
        {
            var replicas = OfReplicas(router, detection);
            foreach (var replica in Cluster.AllReplicas)
            {
                await daemons.StartAsync(Topology.Replica(replica), Path.Combine(directory, $"bird-{replica}"), replicas);
            }

            // Both the address and the port of a connection count, as on real routers.
            await router.Space.SetAsync("net.ipv4.fib_multipath_hash_policy", "1");
            await router.Space.SetAsync("net.ipv6.fib_multipath_hash_policy", "1");
            var home = Path.Combine(directory, "bird-router");
            await daemons.StartAsync(router.Space, home, OfRouter(router, detection, shut: []));
            var bird = daemons._running[^1];
            daemons._reconfigureRouter = async shut =>
            {
                await WriteAsync(home, OfRouter(router, detection, shut));
                bird.Reload();
            };
            return daemons;
        }
        catch
        {
            daemons.Dispose();
            throw;
        }
    }

    /// <summary>Whether the client reaches a service address of each IP version through exactly these replicas.</summary>
    public static async Task<bool> HasRoutesThroughAsync(params IReadOnlyList<int> replicas) =>
        (await NextHopsAsync(AddressFamily.InterNetwork)).SequenceEqual(replicas)
        && (await NextHopsAsync(AddressFamily.InterNetworkV6)).SequenceEqual(replicas);

    /// <summary>Returns the replicas through which the client reaches the first service address of an IP version.</summary>
    public static async Task<IReadOnlyList<int>> NextHopsAsync(AddressFamily family)
    {
        var (option, bits) = family == AddressFamily.InterNetwork ? ("-4", 32) : ("-6", 128);
        var shown = await Command.SucceedAsync(
            "ip", "-n", Topology.Client.Name, option, "route", "show", $"{Topology.Address(9, 50, family)}/{bits}");
        return [.. Cluster.AllReplicas.Where(replica => shown.Contains($"via {Topology.Address(1, replica, family)} "))];
    }

    /// <summary>Lets the router shut down its sessions with these replicas, and allow those with all others.</summary>
    public Task SetShutSessionsAsync(IReadOnlyCollection<int> replicas) =>
        (_reconfigureRouter ?? throw new InvalidOperationException("These daemons have no router of their own."))(replicas);

    public void Dispose() => _running.ForEach(daemon => daemon.Dispose());

    public async Task StartAsync(NetworkNamespace space, string directory, string configuration)
    {
        Directory.CreateDirectory(directory);
        await WriteAsync(directory, configuration);
        // The path of a socket can have only 107 bytes.
        _running.Add(Daemon.Start(
            space, Path.Combine(directory, "log"), "/usr/bin/env", "-C", directory,
            $"LD_LIBRARY_PATH={Unpacked}", Executable!, "-f", "-c", "bird.conf", "-s", "control"));
    }

    private static Task WriteAsync(string directory, string configuration) =>
        File.WriteAllTextAsync(Path.Combine(directory, "bird.conf"), $"log stderr all;\n{configuration}");

    /// <summary>The configuration in the manual, with the addresses of the test network.</summary>
    private static string OfReplicas(RoutingClient router, string detection)
    {
        var manual = BgpPage.Bird(router.HasLastResort ? ["the last resort"] : []);
        (string Written, string Here)[] names =
        [
            ("203.0.113.1", $"{router.Address(AddressFamily.InterNetwork)}"),
            ("2001:db8::1", $"{router.Address(AddressFamily.InterNetworkV6)}"),
            ("198.51.100.0/24", $"{Topology.Address(9, 0, AddressFamily.InterNetwork)}/24"),
            ("2001:db8:100::/64", $"{Topology.Address(9, 0, AddressFamily.InterNetworkV6)}/64"),
            ("interval 100 ms; multiplier 3;", detection),
        ];
        return BgpPage.Edit(manual, names);
    }

    private static string OfRouter(RoutingClient router, string detection, IReadOnlyCollection<int> shut)
    {
        var sessions =
            from replica in Cluster.AllReplicas
            from family in new[] { (Name: "ipv4", Kind: AddressFamily.InterNetwork), (Name: "ipv6", Kind: AddressFamily.InterNetworkV6) }
            select $$"""
                protocol bgp {
                    local {{router.Address(family.Kind)}} as 65000;
                    neighbor {{Topology.Address(router.Network, replica, family.Kind)}} as 65001;
                    disabled {{(shut.Contains(replica) ? "yes" : "no")}};
                    bfd on;
                    connect retry time 1;
                    error wait time 1, 1;
                    {{family.Name}} { import all; export none; };
                }
                """;
        return $$"""
            router id {{router.Address(AddressFamily.InterNetwork)}};
            protocol device { }
            protocol bfd { interface "*" { {{detection}} }; }
            protocol kernel { merge paths on; ipv4 { import none; export all; }; }
            protocol kernel { merge paths on; ipv6 { import none; export all; }; }
            {{string.Join('\n', sessions)}}

            """;
    }
}

/// <summary>Marks a test that needs BIRD. It is skipped if BIRD is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RoutingFactAttribute : FactAttribute
{
    public RoutingFactAttribute() =>
        Skip = new RootFactAttribute().Skip ?? (RoutingDaemons.Executable is null ? "BIRD is not installed: ./build.sh deps" : null);
}

/// <inheritdoc cref="RoutingFactAttribute"/>
[AttributeUsage(AttributeTargets.Method)]
public sealed class RoutingTheoryAttribute : TheoryAttribute
{
    public RoutingTheoryAttribute() => Skip = new RoutingFactAttribute().Skip;
}
