using System.Text;
using System.Text.RegularExpressions;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests that the project's own samples are valid and that they show every key with its default.</summary>
public sealed class ProjectSampleTests
{
    private static readonly string Configs = Path.Combine(TestFiles.RepositoryRoot, "configs");

    /// <summary>The keys that define a service without [[services]]. Only the reference shows them.</summary>
    private static readonly ConfigurationKey[] OlderKeys =
    [
        LoadBalancerSchema.PublicInterface.ClientsPort, LoadBalancerSchema.PublicInterface.Addresses,
        LoadBalancerSchema.PublicInterface.Forwarding, LoadBalancerSchema.PublicInterface.Protocols,
    ];

    /// <summary>An upgrade of the package replaces a file that nobody has edited.</summary>
    [Fact]
    public void LoadLoadBalancer_ProjectSample_MeansTheSameAsTheReleasedOne()
    {
        LoadBalancerOptions released = ConfigurationFile.ReadLoadBalancer("lb.toml", """
            private_interface = { net_interface_private = "eth0" }
            public_interface = { net_interface_public = "eth1", clients_port = 8080 }
            [load_balancer_quorum]
            addresses = [{ ip = "192.168.1.2", port = 9090 }, { ip = "192.168.1.3", port = 9090 }, { ip = "192.168.1.4", port = 9090 }]
            """u8.ToArray()).Options!;

        LoadBalancerOptions sample = ConfigurationFile.LoadLoadBalancer(Path.Combine(Configs, "lb.toml")).Options!;

        sample.Should().BeEquivalentTo(released, options => options.ComparingByMembers<LoadBalancerOptions>());
    }

    [Fact]
    public void LoadLoadBalancer_ProjectSample_PassesWithoutWarning()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(Path.Combine(Configs, "lb.toml"));

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().BeEmpty();
    }

    [Fact]
    public void LoadNode_ProjectSample_PassesWithoutWarning()
    {
        ConfigurationResult<NodeOptions> result = ConfigurationFile.LoadNode(Path.Combine(Configs, "node.toml"));

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().BeEmpty();
    }

    [Theory]
    [InlineData("lb.toml")]
    [InlineData("node.toml")]
    public void Sample_EveryKey_StandsInItsSection(string file)
    {
        if (!string.IsNullOrEmpty(Environment.GetEnvironmentVariable("GALELB_WRITE_DOCS")))
        {
            foreach ((ConfigurationSection section, ConfigurationKey key) in MissingIn(file).Where(one => one.Key.HasLiteralDefault))
                Append(Path.Combine(Configs, file), section, key);
        }

        MissingIn(file).Select(one => $"{one.Section.Name}.{one.Key.Name}").Should().BeEmpty(
            "GALELB_WRITE_DOCS=1 ./build.sh test Configuration adds keys with their default; one without a default needs an example");
    }

    [Theory]
    [InlineData("lb.toml")]
    [InlineData("node.toml")]
    public void Sample_CommentedOutKeysWithDefaults_ShowThoseDefaults(string file)
    {
        string[] lines = File.ReadAllLines(Path.Combine(Configs, file));
        IReadOnlyList<ConfigurationSection> sections = file == "node.toml" ? NodeSchema.Sections : LoadBalancerSchema.Sections;
        IEnumerable<string> expected =
            from key in sections.Where(s => s.Name is not ("local" or "services")).SelectMany(s => s.Keys).Except(OlderKeys)
            where key.HasLiteralDefault && lines.Any(line => line.StartsWith($"# {key.Name} = ", StringComparison.Ordinal))
            select $"# {key.Name} = {key.DefaultText}";

        expected.Should().NotBeEmpty().And.BeSubsetOf(lines);
    }

    private static List<(ConfigurationSection Section, ConfigurationKey Key)> MissingIn(string file)
    {
        List<(ConfigurationSection, ConfigurationKey)> missing = [];
        IReadOnlyList<ConfigurationSection> sections = file == "node.toml" ? NodeSchema.Sections : LoadBalancerSchema.Sections;
        foreach (ConfigurationSection section in sections.Where(s => file == "node.toml" || s.Name != "local"))
        {
            TomlTable table = Uncommented(file);
            foreach (string part in section.Name.Split('.'))
            {
                TomlValue value = Entry(table, part).Value;
                table = value as TomlTable ?? (TomlTable)((TomlArray)value).Items[0];
            }

            missing.AddRange(section.Keys.Except(OlderKeys).Where(key => !table.TryGet(key.Name, out _)).Select(key => (section, key)));
        }

        return missing;
    }

    /// <summary>Adds the description and the default of a key as comments at the end of its section, which is an empty line.</summary>
    private static void Append(string path, ConfigurationSection section, ConfigurationKey key)
    {
        List<string> lines = [.. File.ReadLines(path)];
        int header = lines.FindIndex(line => line.EndsWith(']') && line.Trim('#', ' ', '[', ']') == section.Name);
        int end = lines.IndexOf("", header);
        IEnumerable<string> description = Regex
            .Matches(key.Description, @"\S.{0,137}(?= |$)", RegexOptions.None, Regex.InfiniteMatchTimeout)
            .Select(line => $"# {line.Value}");
        lines.InsertRange(end < 0 ? lines.Count : end, [.. description, $"# {key.Name} = {key.DefaultText}"]);
        File.WriteAllLines(path, lines);
    }

    /// <summary>Returns the sample with every "# key = …" and "# [section]" enabled.</summary>
    private static TomlTable Uncommented(string file)
    {
        IEnumerable<string> lines = File.ReadLines(Path.Combine(Configs, file)).Select(line =>
            Regex.Replace(line, @"^# (?=[a-z_]+6? = |\[\[?[a-z_.]+\]\]?$)", "", RegexOptions.ExplicitCapture, Regex.InfiniteMatchTimeout));
        return TomlReader.Read(Encoding.UTF8.GetBytes(string.Join('\n', lines)));
    }

    private static TomlEntry Entry(TomlTable table, string key)
    {
        table.TryGet(key, out TomlEntry? entry).Should().BeTrue($"the sample should show {key}");
        return entry!;
    }
}
