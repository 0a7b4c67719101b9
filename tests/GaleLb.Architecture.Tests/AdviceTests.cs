using System.Text.RegularExpressions;

namespace GaleLb.Architecture.Tests;

/// <summary>A pod has no systemd, so messages take its commands from ReplicaAdvice.</summary>
public sealed partial class AdviceTests
{
    /// <summary>The chart runs no gale-node, and checks of units report how their own call of systemctl has ended.</summary>
    private static readonly string[] Exempt =
    [
        "src/GaleLb.Platform/ReplicaAdvice.cs", "src/GaleLb.Node/", "src/GaleLb.Checks/MachineCheckRunner.cs",
    ];

    [Theory]
    [InlineData("src", "*.cs")]
    [InlineData("src", "*.js")]
    [InlineData("src", "*.txt")]
    [InlineData("configs/kubernetes", "*")]
    public void Texts_ThatAPodCanShow_NameNoToolOfSystemd(string directory, string pattern) =>
        Repository.Files(directory, pattern).Should().NotBeEmpty().And.Subject
            .Where(path => !Exempt.Any(start => path.StartsWith(start, StringComparison.Ordinal)))
            .Where(path => ToolInText().IsMatch(Repository.Read(path)))
            .Should().BeEmpty("such advice belongs into ReplicaAdvice");

    [Theory]
    [InlineData("    + \"systemctl restart gale-lb\");", true)]
    [InlineData("    return \"see journalctl\";", true)]
    [InlineData("    /// systemctl status shows it.", false)]
    [InlineData("    if (command is [\"systemctl\", _])", false)]
    public void ToolInText_PlantedLine_IsFoundIfItIsAdvice(string source, bool isFound) =>
        ToolInText().IsMatch(source).Should().Be(isFound);

    [Theory]
    [InlineData("GALE_POD_NAME")]
    [InlineData("GALE_POD_NAMESPACE")]
    public void Variable_ThatAdviceReads_IsSetByTheChart(string name)
    {
        Repository.Read("src/GaleLb.Platform/ReplicaAdvice.cs").Should().Contain($"\"{name}\"");
        Repository.Read("configs/kubernetes/chart/templates/daemonset.yaml").Should().Contain($"name: {name},");
    }

    /// <summary>Matches a tool beside a blank, in a line that is no comment.</summary>
    [GeneratedRegex(
        "^(?! *//).*( (system|journal|coredump)ctl|(system|journal|coredump)ctl )",
        RegexOptions.ExplicitCapture | RegexOptions.Multiline, Timeout.Infinite)]
    private static partial Regex ToolInText();
}
