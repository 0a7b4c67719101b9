using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;

namespace GaleLb.Configuration.Tests;

public sealed class KubeConfigurationTests
{
    private const string Least = "kubeconfig = \"prod.kubeconfig\"\npools = [\"public\"]\n";

    [Fact]
    public void ReadKube_OnlyRequiredKeys_HasTheDefaultsOfTheRecordAndTheGroupOfTheFile() =>
        Read(Least).Options.Should().BeEquivalentTo(
            new KubeOptions { Kubeconfig = "/etc/gale-kube/prod.kubeconfig", Pools = ["public"], Group = "prod" });

    [Fact]
    public void ReadKube_EveryKeyGiven_IsKept() =>
        Read(
            """
            kubeconfig = "/k"
            context = "admin@prod"
            pools = ["b", "a"]
            group = "east"
            class = "example.com/other"
            without_class = true
            ignore_exclude_label = true
            local_ignores_exclude_label = true
            ip_mode = "vip"
            forwarding = "l4"
            node_check_port = 4240
            node_check_path = ""
            api = "https://lb-0:5556"
            token_file = "t"
            ca_file = "/ca.crt"
            """).Options.Should().BeEquivalentTo(
            new KubeOptions
            {
                Kubeconfig = "/k",
                Context = "admin@prod",
                Pools = ["b", "a"],
                Group = "east",
                Class = "example.com/other",
                WithoutClass = true,
                IgnoreExcludeLabel = true,
                LocalIgnoresExcludeLabel = true,
                PrefersVip = true,
                Forwarding = KubeForwarding.L4,
                NodeCheckPort = 4240,
                NodeCheckPath = "",
                Api = new Uri("https://lb-0:5556"),
                TokenFile = "/etc/gale-kube/t",
                CaFile = "/ca.crt",
            },
            compared => compared.WithStrictOrdering());

    [Theory]
    [InlineData("kubeconfig = \"k\"\npools = []", "2:9: pools: *expected a list of pools*")]
    [InlineData("kubeconfig = \"k\"\npools = [\"-a\"]", "2:*: pools*expected the name of a pool*")]
    [InlineData(Least + "pool = 1", "3:1: pool: unknown key; did you mean pools?")]
    [InlineData(Least + "group = \"a b\"", "3:9: group: *expected a name*")]
    [InlineData(Least + "class = \"a/b/c\"", "3:9: class: *expected a class*")]
    [InlineData(Least + "node_check_path = \"healthz\"", "3:19: node_check_path: *expected a path*")]
    [InlineData(Least + "api = \"127.0.0.1:5555\"", "3:7: api: *expected an address*")]
    [InlineData(Least + "api = \"http://lb/api/v1\"\nca_file = \"c\"", "3:7: api: *expected an address*")]
    public void ReadKube_WrongKey_IsOneError(string text, string error) =>
        Read(text).Errors.Should().ContainSingle().Which.ToString().Should().Match($"/etc/gale-kube/prod.toml:{error}");

    [Fact]
    public void ReadKube_EveryKeyWithAWrongType_HasItsError() =>
        Read(string.Concat(KubeSchema.Section.Keys.Select(key => $"{key.Name} = 1.5\n"))).Errors.Select(error => error.Key)
            .Should().Equal(KubeSchema.Section.Keys.Select(key => key.Name));

    [Fact]
    public void ReadKube_FileNameThatIsNoGroup_AsksForTheKey() =>
        Read(Least, "my cluster.toml").Errors.Should().ContainSingle().Which.Key.Should().Be("group");

    [Fact]
    public void ReadKube_AuthorityWithoutHttps_IsAWarning() =>
        Read(Least + "ca_file = \"c\"").Warnings.Should().ContainSingle().Which.Key.Should().Be("ca_file");

    [Fact]
    public void Sample_OfTheProject_IsValidAndShowsEveryKeyWithItsDefault()
    {
        string text = File.ReadAllText(Path.Combine(TestFiles.RepositoryRoot, "configs", "kube.toml"));

        (Read(text).Options?.Kubeconfig).Should().NotBeNull("the sample is not for pods");
        foreach (ConfigurationKey key in KubeSchema.Section.Keys.Where(key => key.Name != "kubeconfig"))
            text.Should().Contain($"\n{(key.Required ? "" : "# ")}{key.Name} = {(key.HasLiteralDefault ? key.DefaultText + "\n" : "")}");
    }

    [Theory]
    [InlineData("class = 'a-b.io/c_d'", null)]
    [InlineData("class = 'a/'", "class: * is not one*")]
    [InlineData("class = 'a b'", "class: * is not one*")]
    [InlineData("node_check_path = '/a b'", "node_check_path: * is not one*")]
    [InlineData("api = 1\nca_file = 'c'", "api: 1 is an integer*")]
    [InlineData("api = 'https://localhost'\nca_file = 'c'", null)]
    public void ReadKube_OptionalKey_ReportsOnlyTheMistake(string text, string? message) => Read(Least + text).ShouldReportOnly(message);

    [Fact]
    public void ReadKube_FileWithoutAnExtension_HasItsNameAsTheGroup() => Read(Least, "east").Options!.Group.Should().Be("east");

    private static ConfigurationResult<KubeOptions> Read(string text, string path = "/etc/gale-kube/prod.toml") =>
        ConfigurationFile.ReadKube(path, Encoding.UTF8.GetBytes(text));
}
