using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests the files in configs/examples, and that their guides quote them correctly.</summary>
public sealed class ExampleTests
{
    private static readonly string Examples = Path.Combine(TestFiles.RepositoryRoot, "configs", "examples");

    public static TheoryData<string> Names() => [.. Directory.EnumerateFiles(Examples).Select(f => Path.GetFileNameWithoutExtension(f))];

    [Theory]
    [MemberData(nameof(Names))]
    public void LoadLoadBalancer_Example_PassesWithoutWarning(string name)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(Path.Combine(Examples, $"{name}.toml"));

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().BeEmpty();
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Example_BelowItsTitle_IsTheTutorialsFileWithTheServicesOfItsGuide(string name)
    {
        string cluster = Blocks("tutorial.md")[^1].Split("[[services]]")[0];

        string example = File.ReadAllText(Path.Combine(Examples, $"{name}.toml"));

        example.Split("\n\n", 2)[1].Should().Be(cluster + Blocks($"guides/{name}.md")[0]);
    }

    private static string[] Blocks(string page) =>
    [
        .. File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, "docs", page)).Split("```toml\n").Skip(1)
            .Select(rest => rest.Split("```")[0]),
    ];
}
