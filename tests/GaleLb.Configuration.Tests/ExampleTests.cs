using System.Text;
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
        string cluster = Blocks("tutorial.md")[^1].Split("[[services]]")[0];

        string example = File.ReadAllText(Path.Combine(Examples, $"{name}.toml"));

        example.Split("\n\n", 2)[1].Should().Be(cluster + Blocks($"guides/{name}.md")[0]);
    }

    [Theory]
    [MemberData(nameof(OperatorExamples))]
    public void OperatorExample_PlacedAsItsFirstLineSays_PassesWithoutWarning(string page, int number) =>
        FindFaults(Blocks($"operations/{page}")[number]).Should().BeEmpty();

    [Theory]
    [InlineData("# lb.toml: add this\n[data_plane]")]
    [InlineData("# lb.toml: add this to the service")]
    [InlineData("# lb.toml: replace these sections\n[security]")]
    [InlineData("# node.toml: add this\n[node]")]
    [InlineData("# node.toml\n[node]")]
    [InlineData("# shop.toml\n[[services]]\nname = \"shop\"\nport = 80")]
    public void OperatorExample_WithAnUnknownKey_HasAFault(string start) =>
        string.Join('\n', FindFaults($"{start}\nmistyped = 1\n")).Should().Contain("mistyped");

    /// <summary>Makes a whole file of an example, as a reader with the tutorial's cluster would, and checks it.</summary>
    private static string[] FindFaults(string example)
    {
        const string NodeFile = "[load_balancer]\naddresses = [{ ip = \"10.0.0.1\", port = 7070 }]\n";
        string tutorial = Blocks("tutorial.md")[^1];
        int endOfService = tutorial.IndexOf("[[nodes]]", StringComparison.Ordinal);
        string[] lines = example.Split('\n');
        string[] otherSections = [.. tutorial.Split("\n\n").Where(part => !lines.Contains(part.Split('\n')[0], StringComparer.Ordinal))];
        return lines[0] switch
        {
            "# lb.toml: add this" => Messages(Read(tutorial + example)),
            "# lb.toml: add this to the service" => Messages(Read(tutorial.Insert(endOfService, example))),
            "# lb.toml: replace these sections" => Messages(Read(example + string.Join('\n', otherSections))),
            "# node.toml: add this" => Messages(ConfigurationFile.ReadNode("node.toml", Encoding.UTF8.GetBytes(NodeFile + example))),
            "# node.toml" => Messages(ConfigurationFile.ReadNode("node.toml", Encoding.UTF8.GetBytes(example))),
            "# shop.toml" => Messages(
                ConfigurationFile.ReadSettings("shop.toml", Encoding.UTF8.GetBytes(example), Read(tutorial).Options!, isOfGroup: true)),
            _ => [$"the first line must say where the example belongs, such as '# lb.toml: add this', but is '{lines[0]}'"],
        };
    }

    private static ConfigurationResult<LoadBalancerOptions> Read(string file) =>
        ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(file));

    private static string[] Messages<T>(ConfigurationResult<T> result)
        where T : class => [.. result.Errors.Concat(result.Warnings).Select(message => message.ToString())];

    private static string[] Blocks(string page) =>
    [
        .. File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, "docs", page)).Split("```toml\n").Skip(1)
            .Select(rest => rest.Split("```")[0]),
    ];
}
