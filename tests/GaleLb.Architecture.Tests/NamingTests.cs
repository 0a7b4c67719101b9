using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

public sealed partial class NamingTests
{
    [Fact]
    public void TypeNames_InAllSources_SayWhatTheTypeIs() =>
        Repository.Files("src", "*.cs").Should().NotBeEmpty().And.Subject
            .SelectMany(path => Vague(Repository.Read(path)).Select(name => $"{path}: {name}"))
            .Should().BeEmpty();

    [Theory]
    [InlineData("public sealed class NodeManager", "NodeManager")]
    [InlineData("internal static class RingHelper;", "RingHelper")]
    [InlineData("public readonly record struct PacketUtil(int A);", "PacketUtil")]
    [InlineData("public interface ICommon { }", "ICommon")]
    [InlineData("public enum StringUtils : byte", "StringUtils")]
    public void Vague_PlantedName_IsFound(string source, string name) => Vague(source).Should().Equal(name);

    [Theory]
    [InlineData("public sealed class RingPlanner { }")]
    [InlineData("// the class NodeManager was renamed")]
    public void Vague_PlainName_IsLeftAlone(string source) => Vague(source).Should().BeEmpty();

    /// <summary>A search for a name then finds one type. Nested types are always read beside their owner.</summary>
    [Fact]
    public void TypeNames_InAllSources_ExistInOneFolder() =>
        Repository.Files("src", "*.cs")
            .SelectMany(path => Declaration().Matches(Repository.Read(path))
                .Where(match => char.IsLetter(match.Value[0]))
                .Select(match => (Name: match.Groups["name"].Value, Folder: Path.GetDirectoryName(path))))
            .Distinct().GroupBy(type => type.Name, type => type.Folder, StringComparer.Ordinal)
            .Where(folders => folders.Count() > 1).Select(folders => $"{folders.Key}: {string.Join(", ", folders)}")
            .Should().BeEmpty();

    [Fact]
    public void UnfinishedMarks_InAllSources_AreAbsent() =>
        new[] { "src", "tests", "e2e", "bpf", "proto" }
            .SelectMany(top => Repository.Files(top, "*"))
            .Where(path => Path.GetExtension(path) is ".cs" or ".c" or ".h" or ".proto" or ".sh" or ".py")
            .Where(path => Unfinished().IsMatch(Repository.Read(path)))
            .Should().BeEmpty();

    private static IEnumerable<string> Vague(string source) =>
        Declaration().Matches(source).Select(match => match.Groups["name"].Value).Where(name => VagueEnding().IsMatch(name));

    [GeneratedRegex(
        @"^(?!\s*//).*?\b(?:class|struct|record|interface|enum)\s+(?<name>[A-Z]\w*)", RegexOptions.Multiline | RegexOptions.ExplicitCapture,
        Timeout.Infinite)]
    private static partial Regex Declaration();

    [GeneratedRegex("(Manager|Helper|Util|Common)s?$", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex VagueEnding();

    // Split, so that the rule does not match this file.
    [GeneratedRegex(@"\b(TO" + @"DO|FIX" + @"ME)\b", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Unfinished();
}
