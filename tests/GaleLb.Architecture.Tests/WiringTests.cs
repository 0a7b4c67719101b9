using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>A callback with a default would keep a part running, although nobody has connected it.</summary>
public sealed partial class WiringTests
{
    [Fact]
    public void Callbacks_OfGaleLb_AreRequiredAtConstruction() =>
        Repository.Files("src/GaleLb.LoadBalancer", "*.cs").Should().NotBeEmpty().And.Subject
            .SelectMany(path => LooseCallback().Matches(Repository.Read(path)).Select(match => $"{path}: {match.Value}"))
            .Should().BeEmpty();

    [Theory]
    [InlineData("public Func<bool> HasCaughtUp { get; init; } = () => true;", true)]
    [InlineData("internal Action? Renewed { get; set; }", true)]
    [InlineData("public required Action Renewed { get; set; }", true)]
    [InlineData("public required Func<bool> HasCaughtUp { get; init; }", false)]
    public void LooseCallback_PlantedProperty_IsFoundIfItCanBeForgottenOrReplaced(string source, bool isFound) =>
        LooseCallback().IsMatch(source).Should().Be(isFound);

    [GeneratedRegex(
        @"(public|internal) (Func|Action)\b.* \{ get; (set|init); \}|required (Func|Action)\b.* \{ get; set; \}",
        RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex LooseCallback();
}
