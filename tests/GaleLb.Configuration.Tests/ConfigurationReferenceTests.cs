using GaleLb.Configuration.Schema;

namespace GaleLb.Configuration.Tests;

public sealed class ConfigurationReferenceTests
{
    /// <summary>If this environment variable is set, the test writes docs/reference/configuration.md instead of comparing it.</summary>
    private const string WriteVariable = "GALELB_WRITE_DOCS";

    [Fact]
    public void Reference_AsCommitted_IsWhatTheProgramsRead()
    {
        string path = Path.Combine(TestFiles.RepositoryRoot, "docs", "reference", "configuration.md");
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable(WriteVariable)))
        {
            File.WriteAllText(path, ConfigurationReference.Write());
        }

        File.ReadAllText(path).Should().Be(ConfigurationReference.Write(), $"{WriteVariable}=1 ./build.sh test Configuration writes it");
    }

    public static TheoryData<string> AllKeys =>
    [
        .. LoadBalancerSchema.Sections.SelectMany(s => s.Keys.Select(k => $"gale-lb {s.Name} {k.Name}")),
        .. NodeSchema.Sections.SelectMany(s => s.Keys.Select(k => $"gale-node {s.Name} {k.Name}")),
    ];

    public static TheoryData<string> KubeKeys => [.. KubeSchema.Section.Keys.Select(k => $"gale-kube  {k.Name}")];

    [Theory]
    [MemberData(nameof(AllKeys))]
    [MemberData(nameof(KubeKeys))]
    public void Key_EveryOne_SaysWhatItIs(string key)
    {
        ConfigurationKey declared = Declared(key);

        declared.Description.Should().MatchRegex(
            "^(?!(What|When|Where|Who|Whom|How)\\b)[A-Z].*\\.$", "a description begins with a noun for the value");
        declared.TypeName.Should().NotBeEmpty();
        declared.Name.Should().MatchRegex("^[a-z][a-z_]*6?$");
    }

    internal static ConfigurationKey Declared(string key)
    {
        string[] parts = key.Split(' ');
        IReadOnlyList<ConfigurationSection> sections = parts[0] switch
        {
            "gale-lb" => LoadBalancerSchema.Sections,
            "gale-node" => NodeSchema.Sections,
            _ => KubeSchema.Sections,
        };
        return sections.Single(s => s.Name == parts[1]).Keys.Single(k => k.Name == parts[2]);
    }
}
