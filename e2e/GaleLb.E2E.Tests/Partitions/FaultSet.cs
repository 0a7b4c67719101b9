using System.Collections.Immutable;
using System.Text.RegularExpressions;
using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Partitions;

/// <summary>Links that fail together, and what follows from their states. docs/internals/partitions.md has the names.</summary>
internal sealed partial record FaultSet(Variant Variant, string Name)
{
    /// <summary>The end of a private link that stands for all nodes. The other ends are the digits of the replicas.</summary>
    public const char Nodes = 'N';

    public const char PublicLink = 'P', PublicCable = 'C', Sessions = 'B';

    /// <summary>The public link loses half of the frames, drops large ones, or is silent for 5 s of every 8.</summary>
    public const char Lossy = 'L', Mtu = 'M', Flaps = 'F';

    /// <summary>The replica does not reach its gateway, or has no default route.</summary>
    public const char Gateway = 'G', Route = 'R';

    /// <summary>The private link loses half of the frames, or drops large ones.</summary>
    public const char PrivateLossy = 'Q', PrivateMtu = 'K';

    private static readonly char[] PoorKinds = [Lossy, Mtu, Flaps, Gateway, Route, PrivateLossy, PrivateMtu];
    private static readonly char[] OwnKinds = [PublicLink, PublicCable, Sessions, .. PoorKinds];

    /// <summary>Whether a client in the subnet of the replicas sends a request every second. Its results do not count.</summary>
    public bool HasMonitor => Parts.Contains("monitor");

    public bool HasPoorLinks => PoorKinds.Any(kind => !Without(kind).IsEmpty);

    /// <summary>Whether the links of all balancers half work in the same way, so that a move gains nothing.</summary>
    public bool IsShared => PoorKinds.Any(kind => Without(kind).Length == Variant.Balancers.Length);

    /// <summary>Whether the fault begins while no client tries.</summary>
    public bool IsIdle => Parts.Contains("idle");

    /// <summary>The directions of private links that lose all frames.</summary>
    public IEnumerable<(char From, char To)> PrivateCuts => Parts.SelectMany<string, (char, char)>(part => part switch
    {
        [var from, 't', 'o', var to] => [(from, to)],
        [var one, var other] when !OwnKinds.Contains(other) => [(one, other), (other, one)],
        _ => [],
    });

    /// <summary>Whether one balancer reaches the clients, the nodes and a majority. Then all new clients must be served.</summary>
    public bool CanServe => Variant.Balancers.Any(balancer =>
        !OwnKinds.Any(kind => Without(kind).Contains(balancer))
        && IsUp(End(balancer), Nodes)
        && Cluster.AllReplicas.Count(other => Reaches(balancer, other)) > Cluster.AllReplicas.Length / 2);

    /// <summary>Whether the variant has all these links.</summary>
    public bool Exists => (Variant.HasBgp ? !HasMonitor : Without(Sessions).IsEmpty)
        && !(Variant.HasWitness && Parts.Any(part => part.Contains('3') && part.Any(char.IsUpper)));

    private string[] Parts => Name.Split('+');

    public static bool IsName(string word) => word == "none" || word.Split('+').All(Part().IsMatch);

    /// <summary>Returns the replicas with one kind of fault of their own link, such as <see cref="PublicLink"/>.</summary>
    public ImmutableArray<int> Without(char kind) => [.. Cluster.AllReplicas.Where(replica => Parts.Contains($"{replica}{kind}"))];

    /// <summary>Whether two replicas are the same, or their link works in both directions.</summary>
    public bool Reaches(int replica, int other) => IsUp(End(replica), End(other));

    public override string ToString() => $"{Variant.Name}:{Name}";

    private static char End(int replica) => (char)('0' + replica);

    private bool IsUp(char one, char other) => !PrivateCuts.Any(cut => cut == (one, other) || cut == (other, one));

    [GeneratedRegex(
        @"^(12|13|23|[123][NPCBLMFGRQK]|(?<from>[123N])to(?!\k<from>)[123N]|idle|monitor)$",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Part();
}
