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
    public void Guide_FirstBlockOfToml_StandsInItsExample(string name)
    {
        string guide = File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, "docs", "guides", $"{name}.md"));

        string block = guide.Split("```toml\n")[1].Split("```")[0];

        File.ReadAllText(Path.Combine(Examples, $"{name}.toml")).Should().Contain(block);
    }
}
