using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>Tests the rules that apply to all pages of the manual.</summary>
public sealed class ManualTests
{
    /// <summary>Keys of the older style, also those that are older only in [public_interface].</summary>
    private const string OlderKey =
        @"clients_port|^ *\[local\]|^ *\[public_interface\].*\n(?: *[^\s\[`].*\n)*? *(?:addresses|forwarding|protocols) *=";

    /// <summary>An abbreviated or whole hash, with a digit and a letter. Ids and digests have 16 digits.</summary>
    private const string Commit = @"(?<![\w-])(?!ed25519)(?=[a-f]*\d)(?=\d*[a-f])(?:[0-9a-f]{7,12}|[0-9a-f]{40})(?![\w""-])";

    private static readonly string[] NotForUsers = ["docs/internals/", "docs/decisions/", "docs/HACKING.md", "docs/ARCHITECTURE.md"];
    private static readonly string[] Directories = ["docs", "bpf", "src", "bench", "ansible", "configs", "eng"];

    [Theory]
    [InlineData(OlderKey)]
    [InlineData(Commit)]
    public void PagesForUsers_ExceptTheReferenceOfKeys_ShowNoOlderKeyAndNoCommit(string pattern)
    {
        var pages = Repository.Files("docs", "*.md").Append("README.md").Where(page => page != "docs/reference/configuration.md")
            .Where(page => !NotForUsers.Any(start => page.StartsWith(start, StringComparison.Ordinal)));

        var found = pages.SelectMany(page => Find(Repository.Read(page), pattern).Select(text => $"{page}: {text}"));

        string.Join('\n', found).Should().BeEmpty();
    }

    [Theory]
    [InlineData(OlderKey, "[public_interface]\nfailover = \"arp\"\naddresses = []\n", 1)]
    [InlineData(OlderKey, "[public_interface]\nfailover = \"arp\"\n[[services]]\naddresses = []\n", 0)]
    [InlineData(Commit, "from 43fe317 to `3564d20f`.", 2)]
    [InlineData(Commit, "20020005, defaced, ed25519, 0123456789abcdef", 0)]
    public void Pattern_InASample_FindsOnlyWhatIsForbidden(string pattern, string text, int count) =>
        Find(text, pattern).Should().HaveCount(count);

    [Fact]
    public void Links_OfAllPages_LeadToFilesAndHeadings()
    {
        string[] pages = ["README.md", "CONTRIBUTING.md", .. Directories.SelectMany(directory => Repository.Files(directory, "*.md"))];

        var broken = pages.SelectMany(page => Links(page).Where(link => !Resolves(page, link)).Select(link => $"{page}: {link}"));

        Links("README.md").Should().Contain("docs/tutorial.md");
        string.Join('\n', broken).Should().BeEmpty();
    }

    private static IEnumerable<string> Links(string page) => Find(Prose(page), @"(?<=\]\()[^\s):]+(?=\))");

    private static bool Resolves(string page, string link)
    {
        var parts = link.Split('#');
        var target = parts[0].Length == 0 ? page : Path.Combine(Path.GetDirectoryName(page)!, parts[0]);
        return Path.Exists(Path.Combine(Repository.Root, target)) && parts.Skip(1).All(anchor => Anchors(target).Contains(anchor));
    }

    /// <summary>Returns the anchors as GitHub makes them. A heading that is repeated gets a number.</summary>
    private static HashSet<string> Anchors(string page) =>
    [
        .. Find(Prose(page), "^#+ .*")
            .Select(heading => string.Concat(Find(heading, @"[\w -]+").SelectMany(part => part).Select(char.ToLowerInvariant)))
            .GroupBy(heading => heading[1..].Replace(' ', '-'), StringComparer.Ordinal)
            .SelectMany(same => same.Select((_, number) => number == 0 ? same.Key : $"{same.Key}-{number}")),
    ];

    private static string Prose(string page) => string.Concat(Repository.Read(page).Split("```").Where((_, part) => part % 2 == 0));

    private static IEnumerable<string> Find(string text, string pattern) =>
        Regex.Matches(text, pattern, RegexOptions.Multiline, Regex.InfiniteMatchTimeout).Select(match => match.Value);
}
