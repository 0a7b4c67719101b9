using System.Net;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Toml;
using GaleLb.Configuration.Writing;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

/// <summary>Files above 1 MiB, which are parsed in parts. Comments fill them, because those are parsed quickly.</summary>
[Trait("Category", "Extended")]
public sealed class LargeFileTests
{
    private const int FillingLines = 600;
    private static readonly string Filling = string.Concat(Enumerable.Repeat(new string('#', 999) + "\n", FillingLines));

    private static readonly LoadBalancerOptions Replica = ConfigurationFile.ReadLoadBalancer("lb.toml", """
        [private_interface]
        net_interface_private = "eth0"
        [public_interface]
        net_interface_public = "eth1"
        [load_balancer_quorum]
        addresses = [{ ip = "10.0.0.1", port = 9090 }]
        """u8).Options!;

    [Theory]
    [InlineData("\n")]
    [InlineData("\r\n")]
    public void ReadSettings_ThreeParts_HasAllSections(string lineEnd)
    {
        string lastWithTables = $"{Service(3)}[[services.nodes]]\nname = 'a'\n{Filling}[[services.nodes]]\nname = 'b'\n{Filling}";

        LoadBalancerOptions read = Read($"\uFEFF{Service(1)}{Filling}{Service(2)}{lastWithTables}".ReplaceLineEndings(lineEnd)).Options!;

        read.Services.Select(service => $"{service.Name}:{service.Nodes}").Should().Equal("s1:", "s2:", "s3:a,b");
    }

    [Theory]
    [InlineData("weight = ", 10, "expected a value")]
    [InlineData("port = 5", 1, "already defined on line 606")]
    [InlineData("prot = 5", 1, "unknown key")]
    public void ReadSettings_ErrorInALaterPart_NamesItsLine(string line, int column, string detail)
    {
        ConfigurationMessage error = Read($"{Service(1)}{Filling}{Service(2)}{line}\n{Filling}").Errors.Single();

        error.Position.Should().Be(new TomlPosition(3 + FillingLines + 4, column));
        error.Detail.Should().Contain(detail);
    }

    [Theory]
    [InlineData("[[service]]\n", 1, "unknown section")]
    [InlineData("[[nodes]]\nname = 'n'\naddress = '10.0.0.5'\n", 2, "unknown key")]
    [InlineData("[[services]]\n", ForwardingTable.ServicesMax + 1, "expected at most 512")]
    [InlineData("[[pools]]\n", 65, "expected at most 64")]
    public void ReadSettings_ErrorInTheFirstPart_DoesNotParseTheRest(string section, int count, string detail)
    {
        string first = string.Concat(Enumerable.Repeat(section, count));

        Read($"{first}{Filling}[[not TOML\n{Filling}").Errors.Single().Detail.Should().Contain(detail);
    }

    [Fact]
    public void ReadSettings_ErrorWithoutAPositionInALaterPart_IsReported()
    {
        string deep = $"allow = {new string('[', 200)}{new string(']', 200)}\n";

        Read($"{Service(1)}{Filling}{Service(2)}{deep}{Filling}").Errors.Single().Detail.Should().Contain("nest more than 128 deep");
    }

    [Theory]
    [InlineData("adress = 1", "unknown key; ")]
    [InlineData("services = ['s2']", "no service is named \"s2\"; ")]
    public void ReadSettings_MoreErrorsThanAreShown_HasHintsAndCountsTheRest(string line, string detail)
    {
        string nodes = string.Concat(Enumerable.Range(1, 103).Select(i => $"[[nodes]]\nname = 'n{i}'\nip = '10.1.0.{i}'\n{line}\n"));

        string[] errors = [.. Read(Service(1) + nodes).Errors.Select(error => error.Detail)];

        errors[..^1].Should().HaveCount(100).And.OnlyContain(error => error.Length > detail.Length && error.Contains(detail));
        errors[^1].Should().Be("3 more errors");
    }

    [Fact]
    public void ReadSettings_OneHugeSection_IsRefusedAtItsHeader()
    {
        ConfigurationMessage error = Read($"{Service(1)}{Service(2)}{Filling}{Filling}").Errors.Single();

        $"{error}".Should().StartWith("body:4:1: the section is larger than 1 MiB");
    }

    [Fact]
    public void ReadSettings_LargeFileThatIsNoToml_IsRefusedForItsFirstError()
    {
        string log = string.Concat(Enumerable.Repeat("Dec 20 11:21:41 host kernel: grün\r\n", 50_000));

        $"{Read(log).Errors.Single()}".Should().StartWith("body:1:5: ").And.Contain("expected = after the key");
    }

    [Fact]
    public void ReadSettings_HeaderWithinATextAtTheEndOfAPart_IsAnErrorAndNoSection()
    {
        string file = $"{Service(1)}{Filling}[services.check]\nsend = '''\n{Service(2)}'''\n{Filling}";

        Read(file).Errors.Single().Detail.Should().Contain("the string is not closed");
    }

    [Fact]
    public void ReadSettings_MoreNodesThanAClusterHolds_NamesTheFirstSurplusOne()
    {
        string nodes = string.Concat(Enumerable.Range(0, ForwardingTable.NodesMax).Select(
            i => $"[[nodes]]\nname='n{i}'\nip='10.1.{i >> 7}.{(i & 127) + 1}'\n"));

        $"{Read($"services = []\n{nodes}").Errors.Single()}".Should().Contain("nodes[16383].name: is one node too many");
    }

    /// <summary>
    /// The limits of files rest on this: no definitions within the limit of an owner have a longer export or one with more values. The
    /// service and the node have all that takes more room in a file than in the log. Lists of names fill the rest.
    /// </summary>
    [Fact]
    public void Export_OfTheMostCostlyDefinitions_IsWithinTheLimitsOfAppliedFiles()
    {
        IPAddress address = IPAddress.Parse("fd98:1111:2222:3333:4444:5555:6666:7777");
        ClientPrefix[] networks =
            [.. Enumerable.Range(0, 128).Select(i => new ClientPrefix(IPAddress.Parse($"{address}"[..^2] + $"{i:x2}"), 128))];
        ServiceDefinition service = new("s", [], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80)
        {
            Nodes = new([.. Enumerable.Range(0, NodeList.ItemsMax).Select(i => new ListedNode($"{(char)('a' + (i % 26))}{i / 26}", 1000))]),
            Allow = [.. networks],
            ClientLimits = new(1, 1) { Except = [.. networks] },
            HealthCheck = ServiceCheck.Default with
            {
                Steps = [.. Enumerable.Repeat(new CheckStep(CheckStepKind.Send, new string('\0', 128)), ServiceCheck.StepsMax)],
            },
        };
        NodeDefinition node = new("n", address, 65535, 1000, []) { MaxConnections = 1_000_000 };
        Cost ofService = CostOf(new(new(), [service])), ofNode = CostOf(new(new(), []) { Nodes = [node] });
        Cost withList = CostOf(new(new(), []) { Nodes = [node with { Services = [.. Enumerable.Range(0, 512).Select(i => $"{i:d6}")] }] });

        long rest = StateSize.OwnerBytesMax - Sum(cost => cost.Log);
        double lists = (double)rest / (withList.Log - ofNode.Log);

        (Sum(cost => cost.File) + (lists * (withList.File - ofNode.File))).Should().BeLessThan(ConfigurationFile.AppliedBytesMax);
        (Sum(cost => cost.Values) + (lists * (withList.Values - ofNode.Values))).Should().BeLessThan(TomlTreeBuilder.ValuesMax);

        long Sum(Func<Cost, long> part) => (ForwardingTable.ServicesMax * part(ofService)) + (ForwardingTable.NodesMax * part(ofNode));
    }

    private static Cost CostOf(ClusterSettings settings)
    {
        ClusterState state = ClusterState.Empty;
        Command[] commands =
        [
            new Bootstrap(new ClusterId(1), 1, new(new(), [])), new RaiseStateVersion(ClusterState.StateVersionMax),
            new ApplySettings(settings, [], Prune: false, Overrides.Force),
        ];
        foreach (Command command in commands)
        {
            (state, CommandAnswer answer) = CommandRules.Apply(state, state.AppliedIndex.Next(), new(command));
            answer.IsOk.Should().BeTrue(answer.Message);
        }

        byte[] file = Encoding.UTF8.GetBytes(SettingsWriter.WriteDefinitions(settings));
        return new Cost(StateSize.OfOwner(state, ""), file.Length, ValuesIn(TomlReader.Read(file)) - 2);
    }

    private static long ValuesIn(TomlValue value) => 1 + value switch
    {
        TomlTable table => table.Entries.Sum(entry => ValuesIn(entry.Value)),
        TomlArray array => array.Items.Sum(ValuesIn),
        _ => 0,
    };

    private static string Service(int i) => $"[[services]]\nname = 's{i}'\nport = {80 + i}\n";

    private static ConfigurationResult<LoadBalancerOptions> Read(string file) =>
        ConfigurationFile.ReadSettings("body", Encoding.UTF8.GetBytes(file), Replica);

    private sealed record Cost(long Log, long File, long Values);
}
