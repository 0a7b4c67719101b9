namespace GaleLb.E2E.Tests.Partitions;

/// <summary>The two groups of sets, and the choice that the arguments of <c>./build.sh partitions</c> make.</summary>
internal static class FaultSets
{
    private const int CutsMax = 3;
    private const string PrivateGroup = "private", MoreGroup = "more";

    private static readonly string[] Links = ["12", "13", "1N", "23", "2N", "3N"];

    /// <summary>The variants and the sets of each row of the second group.</summary>
    private static readonly (string Variants, string Sets)[] More =
    [
        ("bgp arp", "1to2 2to1 1toN Nto1 1to2+1to3 2to1+3to1 1to2+1N+3N 2to1+1N+3N 12+1toN+3N 12+Nto1+3N"),
        ("witness-bgp witness-arp", "1to2+1N 2to1+1N"),
        ("static", "2toN+3toN Nto2+Nto3"),
        ("bgp arp", "1C 1P 1C+2C 1P+2P 1C+2N 12+1C+3C"),
        ("arp-holder2", "2C 2P"),
        ("witness-bgp witness-arp", "1C 12+1C"),
        ("bgp", "1B 2B 1B+2B 2B+3B 1B+2B+3B 1B+2N 12+1B+3B"),
        ("witness-bgp", "1B 1B+2B"),
        ("bgp arp", "idle+1N idle+12+13 idle+1N+2N idle+12+1N+3N"),
        ("witness-bgp witness-arp", "idle+12+1N"),
        ("static", "idle+1N idle+2N+3N"),
        ("bgp arp", "1L 1M 1F 1R 1L+2M 1Q 1K 1M+1K"),
        ("arp", "1G+monitor 1R+monitor 1L+2L+3L 1M+2M+3M 1F+2F+3F 1K+2K+3K"),
    ];

    /// <summary>Returns the named sets and groups in each named variant. The defaults are all variants and the first group.</summary>
    /// <exception cref="FormatException">A word is unknown, or none of the variants has the links of a set.</exception>
    public static List<FaultSet> Select(params IReadOnlyList<string> words)
    {
        var named = Variant.All.Where(variant => words.Contains(variant.Name)).ToList();
        List<Variant> variants = named is [] ? [.. Variant.All] : named;
        return
        [
            .. words.Except(named.Select(variant => variant.Name)).DefaultIfEmpty(PrivateGroup)
                .SelectMany(word => variants.SelectMany(variant => Named(variant, word)).ToList() is [_, ..] sets
                    ? sets
                    : throw new FormatException($"partitions: {word} is a set of none of these variants: {Names(variants)}"))
                .Distinct().OrderBy(set => Variant.All.IndexOf(set.Variant)),
        ];
    }

    private static IEnumerable<FaultSet> Named(Variant variant, string word) => word switch
    {
        PrivateGroup => Private(variant),
        MoreGroup => More.Where(row => row.Variants.Split(' ').Contains(variant.Name))
            .SelectMany(row => row.Sets.Split(' ')).Select(name => new FaultSet(variant, name)),
        _ when word.Split(':') is [var only, var rest] && Variant.All.Any(one => one.Name == only) =>
            variant.Name == only ? Named(variant, rest) : [],
        _ when FaultSet.IsName(word) => new[] { new FaultSet(variant, word) }.Where(set => set.Exists),
        _ => throw new FormatException(
            $"partitions: {word} is unknown; expected a variant ({Names(Variant.All)}), a group ({PrivateGroup}, {MoreGroup}), "
            + "or a set such as 12+1N or arp:12+1N"),
    };

    /// <summary>Returns each set of up to three private links with which a balancer can serve.</summary>
    private static IEnumerable<FaultSet> Private(Variant variant) =>
        from mask in Enumerable.Range(1, (1 << Links.Length) - 1)
        let cut = Links.Where((_, index) => (mask & (1 << index)) != 0).ToList()
        let set = new FaultSet(variant, string.Join('+', cut))
        where cut.Count <= CutsMax && set.Exists && set.CanServe
        where !variant.IsSymmetric || string.CompareOrdinal(set.Name, Mirrored(cut)) <= 0
        orderby cut.Count descending
        select set;

    /// <summary>Returns the name of the set in which replicas 2 and 3 have changed places.</summary>
    private static string Mirrored(IEnumerable<string> cut) => string.Join('+', cut
        .Select(link => string.Concat(link.Select(end => end switch { '2' => '3', '3' => '2', _ => end }).Order()))
        .Order(StringComparer.Ordinal));

    private static string Names(IEnumerable<Variant> variants) => string.Join(", ", variants.Select(variant => variant.Name));
}
