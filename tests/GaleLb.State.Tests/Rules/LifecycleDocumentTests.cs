using System.Text.RegularExpressions;
using GaleLb.Architecture.Tests;

namespace GaleLb.State.Tests.Rules;

public sealed partial class LifecycleDocumentTests
{
    [Fact]
    public void Table_EveryRow_NamesATestThatExists()
    {
        // A row is: | from | what happens | to | failures | `test` |
        string[][] rows = [.. File.ReadAllLines(Path.Combine(Repository.Root, "docs", "internals", "node-transitions.md"))
            .Where(l => l.StartsWith('|')).Select(l => l.Trim('|').Split('|', StringSplitOptions.TrimEntries))];
        string[] named = [.. rows.Where(c => c[^1] is not "Test" && !c[^1].StartsWith("--", StringComparison.Ordinal))
            .SelectMany(c => c[^1].Split(", "))];
        HashSet<string> tests = [.. new[] { "tests", "e2e" }
            .SelectMany(d => Directory.EnumerateFiles(Path.Combine(Repository.Root, d), "*Tests.cs", SearchOption.AllDirectories))
            .SelectMany(file => Test().Matches(File.ReadAllText(file))).Select(m => $"`{m.Groups["name"].Value}`")];

        named.Should().HaveCountGreaterThan(45);
        named.Except(tests, StringComparer.Ordinal).Should().BeEmpty("a row without its test proves nothing");
    }

    [GeneratedRegex(
        @"\[(?:Root)?(?:Fact|Theory)\b[^\n]*\n(?:\s*\[[^\n]*\n)*\s*public (?:async )?(?:void|Task) (?<name>\w+)\(",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Test();
}
