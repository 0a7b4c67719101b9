using System.Text;
using System.Text.Json.Nodes;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using Json.Schema;

namespace GaleLb.Configuration.Tests;

/// <summary>An editor must accept all that the programs accept, and mark wrong keys, types, words and numbers.</summary>
public sealed class EditorSchemaTests
{
    private static readonly string Configs = Path.Combine(TestFiles.RepositoryRoot, "configs");

    private static readonly Dictionary<string, string> Texts = new()
    {
        ["lb"] = EditorSchema.Write("gale-lb", LoadBalancerSchema.Sections),
        ["node"] = EditorSchema.Write("gale-node", NodeSchema.Sections),
    };

    private static readonly Dictionary<string, JsonSchema> Schemas =
        Texts.ToDictionary(one => one.Key, one => JsonSchema.FromText(one.Value));

    private static readonly string[] Values =
    [
        "true", "-2", "-1", "0", "1", "50", "200", "1000", "65535", "65536", "4000000000", "0.5", "1.5", "'a'", "'/a'", "'5s'", "'1m1.5s'",
        "'10.0.0.1'", "'200-299'", "'never'", "'forever'", "'off'", "'auto'", "[]", "[1]", "['a']", "['10.0.0.1']", "{}", "{ a = 'b' }",
        "[{ ip = '10.0.0.1', port = 1 }]", "[{ name = 'a', weight = 1 }]", "[{ send = 'a' }]",
    ];

    public static TheoryData<string> Examples =>
    [
        .. new[] { Configs, Path.Combine(TestFiles.ProjectDirectory, "Samples") }
            .SelectMany(folder => Directory.GetFiles(folder, "*.toml", SearchOption.AllDirectories))
            .Select(path => Path.GetRelativePath(TestFiles.RepositoryRoot, path)).Where(path => path != "configs/kube.toml"),
    ];

    [Theory]
    [InlineData("lb")]
    [InlineData("node")]
    public void Schema_AsCommitted_IsWhatTheProgramReads(string program)
    {
        string path = Path.Combine(Configs, $"{program}.schema.json");
        if (Environment.GetEnvironmentVariable("GALELB_WRITE_DOCS") is { Length: > 0 })
            File.WriteAllText(path, Texts[program]);

        File.ReadAllText(path).Should().Be(Texts[program], "GALELB_WRITE_DOCS=1 ./build.sh test Configuration writes it");
        MetaSchemas.Draft7.Evaluate(JsonNode.Parse(Texts[program])).IsValid.Should().BeTrue();
    }

    [Theory]
    [MemberData(nameof(Examples))]
    public void Schema_ExampleFile_AcceptsIt(string path) => Accepts(
        Path.GetFileName(path).StartsWith("node", StringComparison.Ordinal) ? "node" : "lb",
        File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, path))).Should().BeTrue();

    [Theory]
    [MemberData(nameof(ConfigurationReferenceTests.AllKeys), MemberType = typeof(ConfigurationReferenceTests))]
    public void Schema_ValueThatTheKeyTakes_AcceptsIt(string name)
    {
        ConfigurationKey key = ConfigurationReferenceTests.Declared(name);
        JsonSchema schema = JsonSchema.FromText(EditorSchema.Of(key.Shape).ToJsonString());

        ILookup<bool, string> byEditor = Values.Concat(key.HasLiteralDefault ? [key.DefaultText!] : [])
            .ToLookup(value => schema.Evaluate(EditorSchema.ToJson(EditorSchema.Parse(value))).IsValid);

        byEditor[false].Should().NotBeEmpty().And.NotContain(value => Takes(key, value));
    }

    [Fact]
    public void Schema_RefusedTypesWordsAndNumbers_RefusesThemToo()
    {
        string[] signs = ["is a string", "is an integer", "is a boolean", "is not known", "is not a duration", "unknown key", "is empty"];
        var tables = new[] { ("lb", ConfigurationErrorTests.WrongLoadBalancerValues), ("node", ConfigurationErrorTests.WrongNodeValues) };
        var refused =
            from table in tables
            from object[] row in table.Item2
            let message = (string)row[3]
            where signs.Any(message.Contains) || (message.Contains("out of range") && long.TryParse((string)row[2], out _))
            select (Program: table.Item1, File: $"[{row[0]}]\n{row[1]} = {row[2]}");

        refused.Should().HaveCountGreaterThan(50);
        refused.Where(one => Accepts(one.Program, one.File)).Select(one => one.File).Should().BeEmpty();
    }

    [Theory]
    [InlineData("[[services]]\nname = 'a'\nport = 80\ncheck = { type = 'http', path = '/' }", true)]
    [InlineData("[[floating]]\nname = 'a'\naddresses = ['10.0.0.9']\ncheck = { type = 'tcp', port = 80 }", true)]
    [InlineData("[[services]]\nname = 'a'\nport = 80\ncheck = { type = 'htp' }", false)]
    [InlineData("[[services]]\nname = 'a'\nport = 80\nsheduler = 'maglev'", false)]
    [InlineData("[[services]]\nport = 80", false)]
    [InlineData("[services]\nname = 'a'\nport = 80", false)]
    [InlineData("[servers]", false)]
    public void Schema_Sections_HaveTheirKeysAndNoOthers(string file, bool isValid) => Accepts("lb", file).Should().Be(isValid);

    private static bool Takes(ConfigurationKey key, string value) =>
        key.TryRead(EditorSchema.Parse(value), key.Name, new ConfigurationReport("file"), out _);

    private static bool Accepts(string program, string file) =>
        Schemas[program].Evaluate(EditorSchema.ToJson(TomlReader.Read(Encoding.UTF8.GetBytes(file)))).IsValid;
}
