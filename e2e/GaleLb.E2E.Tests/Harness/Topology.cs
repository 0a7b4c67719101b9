using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>The namespaces that e2e/topology.sh creates; a drawing is in that script.</summary>
public sealed class Topology : IAsyncDisposable
{
    public const int Nodes = 4;
    public const int ClientsPort = 8080;
    public const int ApiPort = 5555;
    public const int NodePort = 7070;
    public const int LoadBalancerPort = 9090;
    public const int RouterMtu = 1400;

    private const int WideNodesInAll = 7;
    private const int ServiceNetwork = 9;
    private static readonly string CommonPrefix = Environment.GetEnvironmentVariable("GALE_E2E_PREFIX") ?? "galee2e-";
    private static readonly AsyncLocal<int?> Chosen = new();

    private Topology()
    {
    }

    /// <summary>Only soaks and tests of upgrades are written for any number. A new value is for the caller and what it starts.</summary>
    public static int Replicas
    {
        get => Chosen.Value ?? (int)Campaign.Setting("GALE_E2E_REPLICAS", 3);
        set => Chosen.Value = value;
    }

    /// <summary>The beginning of the names of all namespaces of the test's <see cref="Lane"/>.</summary>
    public static string Prefix => $"{CommonPrefix}{Lane.Number}-";

    public static NetworkNamespace Client => new(Prefix + "client");

    /// <summary>The client behind a router. It exists only in a wide topology.</summary>
    public static NetworkNamespace Remote => new(Prefix + "remote");

    public static NetworkNamespace PublicSwitch => new(Prefix + "switch-pub");

    public static NetworkNamespace PrivateSwitch => new(Prefix + "switch-priv");

    /// <summary>The directory below which replicas pin their maps. Each replica has a subdirectory named by its member id.</summary>
    public static string Pins => $"/sys/fs/bpf/{Prefix.TrimEnd('-')}";

    /// <summary>Sets the MTU of the private interfaces of a replica and of nodes.</summary>
    public static async Task SetPrivateMtuAsync(int mtu, int replica, params IEnumerable<int> nodes)
    {
        foreach (var (space, port) in nodes.Select(node => (Node(node), $"node-{node}")).Append((Replica(replica), $"lb-{replica}")))
        {
            await Command.SucceedAsync("ip", "-n", PrivateSwitch.Name, "link", "set", port, "mtu", $"{mtu}");
            await Command.SucceedAsync("ip", "-n", space.Name, "link", "set", "priv", "mtu", $"{mtu}");
        }
    }

    public static NetworkNamespace Replica(int number) => new($"{Prefix}lb-{number}");

    public static NetworkNamespace Node(int number) => new($"{Prefix}node-{number}");

    /// <summary>Returns the MAC address of a public interface.</summary>
    public static async Task<string> PublicMacAsync(NetworkNamespace space) =>
        (await Command.SucceedAsync("ip", "-n", space.Name, "-br", "link", "show", "dev", "pub"))
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)[2];

    public static IPAddress PublicAddress(int replica) => IPAddress.Parse($"10.98.1.{replica}");

    public static IPAddress PrivateAddress(int replica) => IPAddress.Parse($"10.98.2.{replica}");

    public static IPAddress NodeAddress(int node) => IPAddress.Parse($"10.98.2.{10 + node}");

    /// <summary>Returns an address of the test network.</summary>
    /// <param name="network">1: public, 2: private, 3: behind the router, 9: services.</param>
    public static IPAddress Address(int network, int host, AddressFamily family) =>
        IPAddress.Parse(family == AddressFamily.InterNetworkV6 ? $"fd98:{network}::{host}" : $"10.98.{network}.{host}");

    /// <summary>The service address of L4 services in a wide cluster.</summary>
    public static IPAddress TranslatedAddress(AddressFamily family) => Address(ServiceNetwork, 1, family);

    /// <summary>The service address of L2 services in a wide cluster.</summary>
    public static IPAddress DirectAddress(AddressFamily family) => Address(ServiceNetwork, 2, family);

    /// <summary>The service address of L3 services in a wide cluster.</summary>
    public static IPAddress TunnelledAddress(AddressFamily family) => Address(ServiceNetwork, 3, family);

    /// <summary>Returns the nodes of a wide cluster that serve an IP version.</summary>
    public static ImmutableArray<int> WideNodes(AddressFamily family) => family == AddressFamily.InterNetworkV6 ? [5, 6, 7] : [1, 2, 3];

    /// <param name="offloads">Whether senders leave checksums and segmentation to the NIC, and packets of a flow stay on one
    /// processor.</param>
    public static async Task<Topology> UpAsync(bool isWide = false, bool offloads = false)
    {
        string[] wide = isWide ? ["-w", "-n", $"{WideNodesInAll}"] : [];
        await ScriptAsync([.. wide, .. offloads ? ["-o", "-s"] : Array.Empty<string>(), "up"]);
        return new();
    }

    /// <summary>Routes all service addresses of the client through one replica.</summary>
    public static Task RouteServicesAsync(int replica, AddressFamily family) =>
        Command.SucceedAsync(
            "ip", "-n", Client.Name, "route", "replace",
            $"{Address(ServiceNetwork, 0, family)}/{(family == AddressFamily.InterNetworkV6 ? 64 : 24)}",
            "via", $"{Address(1, replica, family)}");

    /// <summary>Returns the configuration of a replica with its data directory below <paramref name="directory"/>.</summary>
    public static Task<string> ReplicaConfigAsync(int replica, string directory, params IEnumerable<string> settings) =>
        Command.SucceedAsync("env", [.. Timeouts.Generous, .. settings, .. Arguments("lb-config", $"{replica}", directory)]);

    public static Task<string> NodeConfigAsync(int node, params IEnumerable<string> settings) =>
        Command.SucceedAsync("env", [.. Timeouts.Generous, .. settings, .. Arguments("node-config", $"{node}")]);

    /// <summary>Connects or disconnects the private cable of a replica or a node.</summary>
    public static Task PlugAsync(string port, bool plugged) =>
        Command.SucceedAsync("ip", "-n", PrivateSwitch.Name, "link", "set", port, plugged ? "up" : "down");

    /// <summary>Puts a replica's machine on both networks, or takes it off.</summary>
    public static async Task PlugMachineAsync(int replica, bool plugged)
    {
        await Command.SucceedAsync("ip", "-n", PublicSwitch.Name, "link", "set", $"lb-{replica}", plugged ? "up" : "down");
        await PlugAsync($"lb-{replica}", plugged);
    }

    public async ValueTask DisposeAsync() => await ScriptAsync("down");

    private static Task<string> ScriptAsync(params IEnumerable<string> arguments) =>
        Command.SucceedAsync("env", Arguments([.. arguments]));

    private static string[] Arguments(params string[] arguments) =>
        [Repository.Script("topology.sh"), "-p", Prefix, "-l", $"{Replicas}", "-n", $"{Nodes}", .. arguments];
}
