using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests the files in configs/examples, that their guides quote them correctly, and the examples for operators.</summary>
public sealed class ExampleTests
{
    private static readonly string Examples = Path.Combine(TestFiles.RepositoryRoot, "configs", "examples");

    /// <summary>End-to-end tests run the files that these pages show.</summary>
    private static readonly string[] PagesWithOwnTests = ["install.md", "direct-server-return.md", "laptop.md"];

    public static TheoryData<string> Names() => [.. Directory.EnumerateFiles(Examples).Select(f => Path.GetFileNameWithoutExtension(f))];

    public static TheoryData<string, int> OperatorExamples()
    {
        TheoryData<string, int> examples = [];
        FileInfo[] files = new DirectoryInfo(Path.Combine(TestFiles.RepositoryRoot, "docs", "operations")).GetFiles("*.md");
        foreach (string page in files.Select(file => file.Name).Except(PagesWithOwnTests, StringComparer.Ordinal))
        {
            for (int number = 0; number < Blocks($"operations/{page}").Length; number++)
                examples.Add(page, number);
        }

        return examples;
    }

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
        string cluster = Blocks("peer-list.md")[^1].Split("[[services]]")[0];

        string example = File.ReadAllText(Path.Combine(Examples, $"{name}.toml"));

        example.Split("\n\n", 2)[1].Should().Be(cluster + Blocks($"guides/{name}.md")[0]);
    }

    [Fact]
    public void Tutorial_HasTheServicesOfTheClusterWithAListOfPeers() =>
        Blocks("peer-list.md")[^1].Should().EndWith(Blocks("tutorial.md").Single().Split('\n', 2)[1]);

    [Theory]
    [MemberData(nameof(OperatorExamples))]
    public void OperatorExample_PlacedAsItsFirstLineSays_PassesWithoutWarning(string page, int number) =>
        FindFaults(Blocks($"operations/{page}")[number]).Should().BeEmpty();

    [Theory]
    [MemberData(nameof(OperatorExamples))]
    public void OperatorExample_AfterTheEarlierOnesOfItsPage_PassesWithoutWarning(string page, int number)
    {
        ReadersFiles files = NewReader();

        string[][] faults = [.. Blocks($"operations/{page}").Take(number + 1).Select(files.Apply)];

        faults[^1].Should().BeEmpty();
    }

    [Theory]
    [InlineData("add this to", true)]
    [InlineData("set this in", false)]
    public void OperatorExample_WithAKeyOfAnEarlierOne_HasAFaultUnlessItReplacesIt(string how, bool hasFault)
    {
        ReadersFiles files = NewReader();
        files.Apply("# lb.toml: add this to the service\nslow_start = \"1m\"\n").Should().BeEmpty();

        (files.Apply($"# lb.toml: {how} the service\nslow_start = \"2m\"\n").Length > 0).Should().Be(hasFault);
    }

    [Theory]
    [InlineData("# lb.toml: set this in the service")]
    [InlineData("# node.toml: set these keys\n[node]")]
    [InlineData("# lb.toml: add this\n[data_plane]")]
    [InlineData("# lb.toml: add this to the service")]
    [InlineData("# lb.toml: replace these sections\n[security]")]
    [InlineData("# node.toml: add this\n[node]")]
    [InlineData("# node.toml\n[node]")]
    [InlineData("# shop.toml\n[[services]]\nname = \"shop\"\nport = 80")]
    public void OperatorExample_WithAnUnknownKey_HasAFault(string start) =>
        string.Join('\n', FindFaults($"{start}\nmistyped = 1\n")).Should().Contain("mistyped");

    private static string[] FindFaults(string example) => NewReader().Apply(example);

    private static ReadersFiles NewReader() => new(Blocks("peer-list.md")[^1]);

    private static string[] Blocks(string page) =>
    [
        .. File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, "docs", page)).Split("```toml\n").Skip(1)
            .Select(rest => rest.Split("```")[0]),
    ];
}
