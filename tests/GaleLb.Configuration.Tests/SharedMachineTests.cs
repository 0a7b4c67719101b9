using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

/// <summary>Nodes at addresses of the quorum, and one file for all replicas.</summary>
public sealed class SharedMachineTests
{
    private const string Node = "\n[[nodes]]\nname = 'a'\nip = '10.0.0.1'\n";
    private const string Address = "addresses = ['10.0.0.100']\n", Arp = Address + "failover = 'arp'\n";
    private const string Service = "[[services]]\nname = 's'\n";
    private const string Witness = ", role = 'witness'", Balancer = ", role = 'balancer'";
    private const string First = ", source_addresses = ['10.0.0.51']", Second = ", source_addresses = ['10.0.0.52']";

    [Theory]
    [InlineData(Arp + Node)]
    [InlineData(Address + "failover = 'bgp'" + Node)]
    [InlineData(Node + "port = 81")]
    [InlineData(Address + "forwarding = 'l2'\n[data_plane]\nsource_nat = 'off'" + Node)]
    [InlineData(Service + "port = '80-89'\ntarget_port = 90" + Node)]
    [InlineData(Service + Address + "port = 80\nforwarding = 'l3'\nnodes = ['b']" + Node)]
    public void Read_NodeThatWorksOnABalancer_IsAccepted(string rest) => Messages(Read(rest, Balancer)).Should().BeEmpty();

    [Theory]
    [InlineData(Address + "forwarding = 'l3'", "expected forwarding = \"l4\" or \"l2\"")]
    [InlineData(Address + "failover = 'bgp'\nforwarding = 'l2'", "expected failover = \"arp\", forwarding = \"l4\"")]
    [InlineData(Address + "[data_plane]\nsource_nat = 'off'", "expected source_nat = \"on\"")]
    [InlineData("clients_port = 80", "port 80, so the service would be its own node")]
    [InlineData(Service + "addresses = ['10.0.0.1']\nport = '80-89'\ntarget_port = 89", "port 89, so the service would be its own node")]
    public void Read_NodeThatCannotWorkOnABalancer_IsAnErrorUnlessItMayBeOnAWitness(string rest, string message)
    {
        Read(rest + Node, Balancer).Errors.Should().ContainSingle().Which.ToString().Should().Contain(message);
        Read(rest + Node, third: Witness).Errors.Should().ContainSingle();
        Read(rest + string.Concat("123".Select(i => $"\n[[nodes]]\nname = 'n{i}'\nip = '10.0.0.{i}'")))
            .Errors.Should().HaveCount(rest.Contains("'10.0.0.1'", StringComparison.Ordinal) ? 0 : 3);
        Read(rest + Node).Errors.Should().BeEmpty();
        Messages(Read(rest + Node)).Should().ContainSingle().Which.Should().Contain("unless 10.0.0.1 is a witness");
        Messages(Read(rest + Node, Witness)).Should().BeEmpty();
    }

    [Fact]
    public void Read_NodeOnABalancerThatAnnouncesItsSources_IsAnError() =>
        Read(Address + "failover = 'bgp'\n[data_plane]\nannounce_source_addresses = true" + Node, First, Second, Witness)
            .Errors.Should().ContainSingle().Which.ToString().Should().Contain("has the source addresses itself");

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::1")]
    public void Read_NodeOnLoopback_NamesTheAddressesOfTheMachines(string address) =>
        Read($"[[nodes]]\nname = 'a'\nip = '{address}'").Errors.Single().ToString().Should().Contain("write 10.0.0.1 or 10.0.0.2 or");

    [Theory]
    [InlineData(Arp, Second, "addresses[1].source_addresses: 10.0.0.52 is already a source address of replica 10.0.0.1:9090")]
    [InlineData(Arp, ", source_addresses = ['10.0.0.1']", "is the address of replica 10.0.0.1:9090")]
    [InlineData("", ", source_addresses = ['10.0.0.3']", "is the address of replica 10.0.0.3:9090")]
    [InlineData(Arp, ", source_addresses = ['10.0.0.100']", "is an address of service \"default\"")]
    [InlineData(Arp + "[[nodes]]\nname = 'a'\nip = '10.0.0.51'", First, "is the address of node \"a\"")]
    [InlineData("[[pools]]\nname = 'p'\naddresses = ['10.0.0.52']", "", "10.0.0.52 is a source address (load_balancer_quorum.addresses)")]
    [InlineData("[data_plane]\nsource_addresses = ['10.0.0.59']", First, "differs from source_addresses of every balancer")]
    [InlineData("", ", source_addresses = ['::2', '::3', '::4', '::5', '::6', '::7', '::8', '::9', '::a']", "at most 8 of each family")]
    [InlineData("", ", source_addresses = '10.0.0.51'", "expected a list of IP addresses")]
    [InlineData("", ", role = 'voter'", "addresses[0].role")]
    public void Read_WrongEntryOfTheQuorum_IsAnError(string rest, string first, string message) =>
        Read(rest, first, Second, Witness).Errors.Should().ContainSingle().Which.ToString().Should().Contain(message);

    [Fact]
    public void Read_OnlyWitnesses_IsAnError() =>
        Read("", Witness, Witness, Witness).Errors.Single().ToString().Should().Contain("expected at least one balancer");

    [Theory]
    [InlineData("", Witness + First)]
    [InlineData("[data_plane]\nsource_nat = 'off'", First)]
    public void Read_SourceAddressesWithoutEffect_IsAWarning(string rest, string first) =>
        Read(rest, first).Warnings.Single().ToString().Should().Contain("source_addresses: is not used");

    [Fact]
    public void Digest_KeysOfSharedMachines_StaysTheSame()
    {
        const string key = Arp + "[data_plane]\nsource_addresses = ['10.0.0.51']\n";
        ConfigurationResult<LoadBalancerOptions>[] files =
            [Read(key), Read(key + "shared_machines = true", First, Second, Witness), Read(Arp, First, Second)];

        files.Select(file => SettingsDigest.Of(file.Options!.ToClusterSettings())).Distinct().Should().ContainSingle();
    }

    [Fact]
    public void Export_OneFileForAll_KeepsTheEntriesAndCanBeApplied()
    {
        LoadBalancerOptions file = Read(Arp + Node, First, Second, Witness).Options!;
        byte[] export = Encoding.UTF8.GetBytes(SettingsWriter.Write(file.ToClusterSettings(), file));

        LoadBalancerOptions read = ConfigurationFile.ReadSettings("f", export, file).Options!;

        read.Quorum.Addresses.Select(entry => (string.Concat(entry.SourceAddresses), entry.IsWitness))
            .Should().Equal(("10.0.0.51", null), ("10.0.0.52", null), ("", true));
        OwnSections.Differences(file, read).Should().BeEmpty();
    }

    private static IEnumerable<string> Messages(ConfigurationResult<LoadBalancerOptions> result) =>
        result.Errors.Concat(result.Warnings).Select(message => message.ToString());

    private static ConfigurationResult<LoadBalancerOptions> Read(string rest, string first = "", string second = "", string third = "") =>
        ConfigurationFile.ReadLoadBalancer("f", Encoding.UTF8.GetBytes($$"""
            [load_balancer_quorum]
            addresses = [
                { ip = "10.0.0.1", port = 9090{{first}} },
                { ip = "10.0.0.2", port = 9090{{second}} },
                { ip = "10.0.0.3", port = 9090{{third}} },
            ]
            [private_interface]
            net_interface_private = "eth0"
            [public_interface]
            net_interface_public = "eth0"
            {{rest}}
            """));
}
