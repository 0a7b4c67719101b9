using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Changes;

/// <summary>Identifies a service through all of its names.</summary>
internal enum ServiceKind
{
    L4,
    L3,
    L2,

    /// <summary>An L4 service with one node at a time, which uses the ports of its nodes.</summary>
    First,
}

internal sealed record DefinedService(ServiceKind Kind, int Version = 0, int TargetPort = Topology.ClientsPort, string Path = "/health")
{
    public string Name => $"{Kind}-v{Version}".ToLowerInvariant();

    public string Toml => $$"""

        [[services]]
        name = "{{Name}}"
        addresses = ["{{AddressOf(Kind)}}"]
        port = {{Topology.ClientsPort}}
        check = { type = "http", path = "{{Path}}", interval = "1s", timeout = "1s", rise = 1, fall = 4 }
        {{OwnKeys}}

        """;

    private string OwnKeys => Kind switch
    {
        ServiceKind.L4 => $"target_port = {TargetPort}",
        ServiceKind.L3 => "forwarding = \"l3\"",
        ServiceKind.L2 => "forwarding = \"l2\"",
        _ => "scheduler = \"first\"\nfailback = false",
    };

    public static IPAddress AddressOf(ServiceKind kind) => Topology.Address(1, 50 + (int)kind, AddressFamily.InterNetwork);

    public static ServiceKind KindOf(string name) => Enum.Parse<ServiceKind>(name.Split('-')[0], ignoreCase: true);
}

internal sealed record DefinedNode(int Machine, int Version = 0, int Port = Topology.ClientsPort, int Weight = 100, bool IsDrained = false)
{
    /// <summary>The machine with gale-node, which is not in the file. Those before it have none.</summary>
    public const int Registered = 4;

    public string Name => $"n{Machine}-v{Version}";

    public string Toml => $"\n[[nodes]]\nname = \"{Name}\"\nip = \"{Topology.NodeAddress(Machine)}\"\nport = {Port}\nweight = {Weight}\n";

    /// <summary>Returns the machine in the name of a node or a server.</summary>
    public static int MachineOf(string name) => name[1] - '0';

    /// <summary>Returns the name with which a server answers.</summary>
    public string ServerAt(int port) => $"n{Machine}:{port}";
}

/// <summary>The services and nodes that the cluster should have.</summary>
internal sealed record Definitions(ImmutableArray<DefinedService> Services, ImmutableSortedDictionary<int, DefinedNode> Nodes)
{
    /// <summary>The port of the second server on each machine.</summary>
    public const int SecondPort = Topology.ClientsPort + 1;
    public const int ClosedPort = Topology.ClientsPort + 2;

    public static readonly Definitions Initial = new(
        [.. Enum.GetValues<ServiceKind>().Select(kind => new DefinedService(kind))],
        Enumerable.Range(1, DefinedNode.Registered).ToImmutableSortedDictionary(machine => machine, machine => new DefinedNode(machine)));

    public string Toml => string.Concat(Services.Select(service => service.Toml))
        + string.Concat(Nodes.Remove(DefinedNode.Registered).Values.Select(node => node.Toml));

    public IEnumerable<DefinedNode> Serving => Nodes.Values.Where(node => !node.IsDrained);

    public DefinedService this[ServiceKind kind] => Services[(int)kind];

    public static int OtherPort(int port) => port == SecondPort ? Topology.ClientsPort : SecondPort;

    public Definitions With(DefinedService service) => this with { Services = Services.SetItem((int)service.Kind, service) };

    public Definitions With(DefinedNode node) => this with { Nodes = Nodes.SetItem(node.Machine, node) };

    public Definitions Without(int machine) => this with { Nodes = Nodes.Remove(machine) };
}
