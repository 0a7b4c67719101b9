using System.Globalization;
using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>
/// A cluster that takes changes has at least the floor's state version, so only GaleLb.State, which replays old logs, asks for versions up
/// to it. After the floor is lifted, this test lists what can be deleted.
/// </summary>
public sealed partial class StateVersionFloorTests
{
    private const string State = "src/GaleLb.State/";

    private static readonly Dictionary<string, int> Versions = Constant()
        .Matches(Repository.Read(State + "StateVersions.cs") + Repository.Read(State + "ClusterState.cs"))
        .ToDictionary(match => match.Groups["name"].Value, match => Number(match.Groups["number"].Value));

    [Fact]
    public void Floor_IsTheVersionBeforeTheNewestOrThatOne() =>
        (Versions["StateVersionMax"] - Versions["StateVersionFloor"]).Should().BeInRange(0, 1, "each release lifts the floor");

    [Fact]
    public void Projects_OtherThanState_AskForNoVersionUpToTheFloor()
    {
        IEnumerable<string> uses = Repository.Files("src", "*.cs").Where(path => !path.StartsWith(State, StringComparison.Ordinal))
            .SelectMany(path => FindOld(Repository.Read(path)).Select(use => $"{path}: {use}"));

        string.Join('\n', uses).Should().BeEmpty();
    }

    [Fact]
    public void Released_IsUsedOnlyByCodecsAndDispatchers()
    {
        string[] allowed =
        [
            "Formats/DefinitionFormats.cs", "Texts/CurrentTexts.cs", "Texts/StateText.cs", "Events/EventOrigin.cs",
            "Rules/CommandRules.cs", "Rules/StagingRules.cs",
        ];

        Repository.Files("src", "*.cs").Where(path => !path.StartsWith(State + "Released/", StringComparison.Ordinal))
            .Where(path => UseOfReleased().IsMatch(Repository.Read(path))).Should().BeEquivalentTo(allowed.Select(path => State + path));
    }

    [Theory]
    [InlineData("if (state.StateVersion < StateVersions.Groups)", true)]
    [InlineData("await runner.RequireVersionAsync(State.StateVersions.Notes, request);", true)]
    [InlineData("bool isOld = state.StateVersion < 11;", true)]
    [InlineData("theirs is { StateVersionMax: <= 6 }", true)]
    [InlineData("using static GaleLb.State.StateVersions;", true)]
    [InlineData("bool isOld = state.StateVersion < 99;", false)]
    [InlineData("StateVersions.FeaturesAfter(state.StateVersion)", false)]
    public void FindOld_PlantedUse_IsFoundUpToTheFloor(string source, bool isFound) => FindOld(source).Any().Should().Be(isFound);

    private static IEnumerable<string> FindOld(string source) =>
        Use().Matches(source).Where(use => VersionOf(use) <= Versions["StateVersionFloor"]).Select(use => use.Value);

    /// <summary>A static import hides its uses, so it counts as the oldest version.</summary>
    private static int VersionOf(Match use)
    {
        if (use.Groups["name"].Success)
            return Versions.GetValueOrDefault(use.Groups["name"].Value, int.MaxValue);
        return use.Groups["number"].Success ? Number(use.Groups["number"].Value) : 0;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"State\.Released\b|\bReleased\.(Untagged|Released|\w+Rules)", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex UseOfReleased();

    [GeneratedRegex(@"const uint (?<name>\w+) = (?<number>\d+);", RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Constant();

    [GeneratedRegex(
        @"StateVersions\.(?<name>\w+)|[sS]tateVersion(Max)?(:| is)? [<>=!]=? (?<number>\d+)|using static [\w.]*StateVersions;",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Use();
}
