using System.Collections.Immutable;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>A key of lb.toml in docs/reference/configuration.md, which is generated from the tables of keys.</summary>
/// <param name="Words">The values that it has beside numbers, times and names.</param>
internal sealed record ReferenceKey(string Name, ImmutableArray<string> Words, string Default)
{
    public static IEnumerable<ReferenceKey> All =>
        from section in File.ReadAllText(Path.Combine(Repository.Root, "docs", "reference", "configuration.md"))
            .Split("\n## ")[1].Split("\n### ")[1..]
        from line in section.Split('\n')
        where line.StartsWith("| `", StringComparison.Ordinal)
        let cells = line.Split(" | ")
        select new ReferenceKey($"{section.Split('`')[1].Trim('[', ']')}.{line.Split('`')[1]}", WordsOf(cells[1]), cells[2].Trim('`', '"'));

    private static ImmutableArray<string> WordsOf(string expected) => expected == "true or false"
        ? ["true", "false"]
        : [.. expected.Split(" such as ")[0].Split('"').Where((part, n) => n % 2 == 1 && char.IsLetter(part[0]))];
}
