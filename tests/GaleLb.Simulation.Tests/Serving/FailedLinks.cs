using System.Collections.Immutable;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// A set of failed links, with a name such as 12+1N. 12 is the private link between the replicas 1 and 2, and 1&gt;2 only the calls of 1
/// to 2. 1N is the link between replica 1 and all nodes, 1P its public link, and 1B its BGP session.
/// </summary>
internal sealed class FailedLinks(IEnumerable<string> names)
{
    private readonly ImmutableSortedSet<string> _names = ImmutableSortedSet.CreateRange(StringComparer.Ordinal, names);

    /// <summary>The failed directions as a sender and a letter or digit, because each message looks one up.</summary>
    private readonly HashSet<(char From, char To)> _failed =
        [.. names.SelectMany(name => name.Length == 3 ? [(name[0], name[2])] : new[] { (name[0], name[1]), (name[1], name[0]) })];

    public static FailedLinks None { get; } = new([]);

    public static FailedLinks Parse(string name) => name == "none" ? None : new(name.Split('+'));

    /// <summary>Returns every set of these links, the empty one too.</summary>
    public static IEnumerable<FailedLinks> AllOf(string[] links) => Enumerable.Range(0, 1 << links.Length)
        .Select(bits => new FailedLinks([.. links.Where((_, index) => (bits & (1 << index)) != 0)]));

    public bool CanCall(int from, int to) => Works(from, (char)('0' + to));

    public bool AreLinked(int one, int other) => CanCall(one, other) && CanCall(other, one);

    public bool ReachesNodes(int replica) => Works(replica, 'N');

    public bool HasPublicLink(int replica) => Works(replica, 'P');

    public bool HasSession(int replica) => Works(replica, 'B') && HasPublicLink(replica);

    public override string ToString() => _names.IsEmpty ? "none" : string.Join('+', _names);

    private bool Works(int from, char to) => !_failed.Contains(((char)('0' + from), to));
}
