using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Simulation.Tests.Serving;

internal enum SourceKind
{
    NoSources,

    /// <summary>Source addresses move by ARP.</summary>
    Sources,

    /// <summary>The routing daemons announce the source addresses.</summary>
    Racks,
}

/// <summary>A cluster with one L4 service and two nodes. All times are the defaults.</summary>
/// <param name="HasWitness">Whether the last replica is one.</param>
/// <param name="HasStaticNodes">Whether the nodes have both IP versions and no gale-node, so that the replicas check them.</param>
internal sealed record Layout(bool IsRouted, SourceKind Sources, bool HasWitness, bool HasStaticNodes, int Replicas = 3)
{
    public const string ServiceName = "web";

    private static readonly IPAddress First = IPAddress.Parse("192.0.2.1"), Second = IPAddress.Parse("2001:db8::1");

    public static IEnumerable<Layout> OfThree =>
        from isRouted in Both
        from sources in Enum.GetValues<SourceKind>()
        where isRouted || sources != SourceKind.Racks
        from hasWitness in Both
        from hasStaticNodes in Both
        select new Layout(isRouted, sources, hasWitness, hasStaticNodes);

    public bool HasLeases => !IsRouted || Sources != SourceKind.NoSources;

    public ImmutableArray<IPAddress> Addresses => HasStaticNodes ? [First, Second] : [First];

    public ServiceDefinition Service => new(ServiceName, Addresses, 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80);

    public IEnumerable<int> All => Enumerable.Range(1, Replicas);

    public IEnumerable<int> Balancers => All.Where(replica => !IsWitness(replica));

    public IEnumerable<string> PairLinks => All.SelectMany(one => All.Where(other => other > one), (one, other) => $"{one}{other}");

    /// <summary>A witness checks static nodes too, so its link to them counts.</summary>
    public IEnumerable<string> NodeLinks => All.Select(replica => $"{replica}N");

    public IEnumerable<string> PublicLinks =>
        Balancers.SelectMany(replica => IsRouted ? new[] { $"{replica}P", $"{replica}B" } : [$"{replica}P"]);

    private static bool[] Both => [false, true];

    public static NodeDefinition Node(int number) =>
        new($"n{number}", IPAddress.Parse($"10.0.1.{number}"), 0, 100, []) { SecondAddress = IPAddress.Parse($"fd00::1:{number}") };

    public bool IsWitness(int replica) => HasWitness && replica == Replicas;

    /// <summary>Returns a replica's source addresses, in the order of <see cref="Addresses"/>.</summary>
    public ImmutableArray<IPAddress> SourcesOf(int replica) => Sources == SourceKind.NoSources || IsWitness(replica)
        ? []
        : [.. new[] { $"10.0.0.5{replica}", $"fd00::5{replica}" }.Take(Addresses.Length).Select(IPAddress.Parse)];

    public override string ToString()
    {
        string sources = Sources switch
        {
            SourceKind.NoSources => "no-sources",
            SourceKind.Sources => "sources",
            _ => "racks",
        };
        string members = HasWitness ? $"{Replicas - 1}+witness" : $"{Replicas}";
        return $"{(IsRouted ? "bgp" : "arp")}/{sources}/{members}/{(HasStaticNodes ? "static" : "gale-node")}";
    }
}
