using System.Collections.Immutable;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// A set of failed links, with a name such as 12+1N. 12 is the private link between the replicas 1 and 2, and 1&gt;2 only the calls of 1
/// to 2. 1N is the link between replica 1 and all nodes, 1P its public link, and 1B its BGP session.
/// <see cref="HalfWorking"/> has further letters.
/// </summary>
internal sealed class FailedLinks(IEnumerable<string> names)
{
    private readonly ImmutableSortedSet<string> _names = ImmutableSortedSet.CreateRange(StringComparer.Ordinal, names);

    /// <summary>The failed directions as a sender and a letter or digit, because each message looks one up.</summary>
    private readonly HashSet<(char From, char To)> _failed =
        [.. names.SelectMany(name => name.Length == 3 ? [(name[0], name[2])] : new[] { (name[0], name[1]), (name[1], name[0]) })];

    /// <summary>The public link loses half of the frames, drops large ones, or is silent for 5 s of every 8.</summary>
    public const char Lossy = 'L', Mtu = 'M', Flaps = 'F';

    /// <summary>The link to the nodes loses half of the frames or drops large ones, or the nodes limit their echoes.</summary>
    public const char LossyToNodes = 'Q', MtuToNodes = 'K', LimitedEchoes = 'E';

    /// <summary>The replica has one link for both networks, which drops large frames.</summary>
    public const char SharedMtu = 'S';

    /// <summary>The replica does not reach its gateway, or has no default route. Clients in its subnet need neither.</summary>
    public const char Gateway = 'G', Route = 'R';

    /// <summary>The gateway answers only every second question, and forwards all packets.</summary>
    public const char LimitedAnswers = 'A';

    public static string HalfWorking { get; } =
        new([Lossy, Mtu, Flaps, SharedMtu, Gateway, Route, LimitedAnswers, LossyToNodes, MtuToNodes, LimitedEchoes]);

    public static FailedLinks None { get; } = new([]);

    public static FailedLinks Parse(string name) => name == "none" ? None : new(name.Split('+'));

    /// <summary>Returns every set of these links, the empty one too.</summary>
    public static IEnumerable<FailedLinks> AllOf(string[] links) => Enumerable.Range(0, 1 << links.Length)
        .Select(bits => new FailedLinks([.. links.Where((_, index) => (bits & (1 << index)) != 0)]));

    public bool CanCall(int from, int to) => Works(from, (char)('0' + to));

    public bool AreLinked(int one, int other) => CanCall(one, other) && CanCall(other, one);

    public bool ReachesNodes(int replica) => Works(replica, 'N');

    public bool HasPublicLink(int replica) => Works(replica, 'P');

    public bool HasSession(int replica) => Works(replica, 'B') && HasPublicLink(replica) && !Has(replica, Gateway);

    public bool Has(int replica, char fault) => !Works(replica, fault);

    public bool DropsLargeFrames(int replica) => Has(replica, Mtu) || Has(replica, SharedMtu);

    public bool DropsLargeFramesToNodes(int replica) => Has(replica, MtuToNodes) || Has(replica, SharedMtu);

    /// <summary>Whether any frame passes the public link at this moment.</summary>
    public bool IsUp(int replica, TimeSpan now) => HasPublicLink(replica) && !(Has(replica, Flaps) && (now.TotalSeconds + replica) % 8 < 5);

    /// <summary>Whether most requests of the full size get their answers through a replica that reaches the nodes.</summary>
    public bool CarriesClients(int replica, Clients clients)
    {
        bool isSound = HasPublicLink(replica) && !DropsLargeFrames(replica) && !(Has(replica, Lossy) || Has(replica, Flaps));
        isSound &= !DropsLargeFramesToNodes(replica) && !Has(replica, LossyToNodes);
        return isSound && (clients == Clients.Near || !(Has(replica, Gateway) || Has(replica, Route)));
    }

    public override string ToString() => _names.IsEmpty ? "none" : string.Join('+', _names);

    private bool Works(int from, char to) => !_failed.Contains(((char)('0' + from), to));
}
