using System.Net;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;

namespace GaleLb.Configuration.Tests;

public sealed class MachineOnlyTests
{
    private const string File = """
        private_interface.net_interface_private = "eth0"
        public_interface.net_interface_public = "eth0"
        public_interface.failover = "arp"
        security.cluster_key = "/etc/gale-lb/cluster.key"
        load_balancer_quorum.machine_only = true
        load_balancer_quorum.addresses = [{ ip = "10.0.0.1", port = 9090 }]

        """;

    private const string Services = "[[services]]\nname = 'web'\naddresses = ['10.0.0.50']\nport = 80\n";
    private const string Programs = "[[floating]]\nname = 'vpn'\non_hold = ['/bin/true']\n";

    [Theory]
    [InlineData("")]
    [InlineData("load_balancer_quorum.role = 'witness'")]
    public void Read_FileOfAMachine_HasNoServiceAndNeverCreatesACluster(string more)
    {
        ConfigurationResult<LoadBalancerOptions> result = Read(File + more);

        result.Errors.Concat(result.Warnings).Should().BeEmpty();
        result.Options!.Services.Should().BeEmpty();
        result.Options.Quorum.Should().BeEquivalentTo(new { JoinsOnly = true, AutoJoin = true, HasSharedSettings = false });
    }

    [Theory]
    [InlineData(Services, "services", "galectl apply")]
    [InlineData("node_health.checks_timeout = '9s'", "node_health", "galectl apply")]
    [InlineData("public_interface.clients_port = 80", "load_balancer_quorum.machine_only", "galectl apply")]
    [InlineData("load_balancer_quorum.join_only = false", "load_balancer_quorum.join_only", "always true")]
    [InlineData("load_balancer_quorum.enforce_single_configuration = true", "load_balancer_quorum.enforce_single_configuration", "false")]
    [InlineData(Programs + "addresses = ['10.0.0.61']", "floating[0].addresses", "galectl apply")]
    [InlineData(Programs + "check = { port = 80 }", "floating[0].check", "galectl apply")]
    [InlineData(Programs + "exec = ['true']", "floating[0].exec[0]", "absolute path")]
    [InlineData(Programs + Programs, "floating[1].name", "earlier section")]
    [InlineData("[[floating]]\nname = 'vpn'", "floating[0].name", "has no program")]
    public void Read_WithWhatBelongsToTheCluster_IsRefused(string more, string key, string words) =>
        Read(File + more).Errors.Should().ContainSingle().Which.Should()
            .Match<ConfigurationMessage>(error => error.Key == key && error.Detail.Contains(words, StringComparison.Ordinal));

    [Theory]
    [InlineData("9090 }]", "9090 }, { ip = '10.0.0.2', port = 9090 }]", "expected only this one")]
    [InlineData("security.cluster_key", "# ", "expected cluster_key")]
    public void Read_WithPeersOrWithoutAKey_IsRefused(string present, string other, string words) =>
        Read(File.Replace(present, other, StringComparison.Ordinal)).Errors.Should().ContainSingle().Which.Detail.Should().Contain(words);

    [Fact]
    public void Export_OfSuchAReplica_CanBeAppliedButItsOwnFileCannot()
    {
        LoadBalancerOptions replica = Read(File).Options!;

        string export = SettingsWriter.Write(Apply(Services).Options!.ToClusterSettings(), replica);

        Apply(export).Options!.Services.Should().ContainSingle().Which.Name.Should().Be("web");
        Apply(File).Errors.Should().ContainSingle().Which.Detail.Should().Contain("the file of a machine");

        ConfigurationResult<LoadBalancerOptions> Apply(string text) =>
            ConfigurationFile.ReadSettings("applied", Encoding.UTF8.GetBytes(text), replica);
    }

    [Fact]
    public void Read_ProgramsOfAFloatingAddress_StayOnTheMachineWhileTheClusterHasTheAddress()
    {
        const string Applied = "services = []\n[[floating]]\nname = 'vpn'\naddresses = ['10.0.0.61']\nprograms = true";
        ConfigurationResult<LoadBalancerOptions> machine = Read(File + Programs);

        ConfigurationResult<LoadBalancerOptions> applied =
            ConfigurationFile.ReadSettings("applied", Encoding.UTF8.GetBytes(Applied), machine.Options!);

        machine.Warnings.Concat(applied.Errors).Concat(applied.Warnings).Should().BeEmpty();
        machine.Options!.Programs.Should().ContainSingle(programs => programs.Name == "vpn").Which.OnHold.Should().Equal("/bin/true");
        machine.Options.Floating.Should().BeEmpty();
        machine.Options.HasSmallFlowTable.Should().BeFalse("the cluster may have services");
        applied.Options!.Floating.Should().ContainSingle().Which.HasPrograms.Should().BeTrue();
    }

    [Fact]
    public void Apply_ServiceWithAWrongPort_IsNotReportedAgainByItsNodes()
    {
        const string Applied = "services = [{ name = 'web', port = 0 }]\nnodes = [{ name = 'a', ip = '10.0.0.11', services = ['web'] }]";

        ConfigurationFile.ReadSettings("applied", Encoding.UTF8.GetBytes(Applied), Read(File).Options!).Errors
            .Should().ContainSingle().Which.Key.Should().Be("services[0].port");
    }

    [Fact]
    public void MachineFile_FromAMember_TakesOnlyTheCommonKeys()
    {
        LoadBalancerOptions member =
            Read(File + "load_balancer_quorum.failover_time = '2s'\nload_balancer_quorum.data_directory = '/srv/a'").Options!;
        MachineFile file = new(
            "eth1", "eth2", IPEndPoint.Parse("[fd00::2]:9090"), IPAddress.Parse("fd00::52"), MachineFile.CommonKeysOf(member));

        LoadBalancerOptions joined = Read(file.Write()).Options!;

        OwnSections.Differences(member, joined).Should().BeEquivalentTo(
            "private_interface.net_interface_private", "public_interface.net_interface_public", "load_balancer_quorum.addresses",
            "load_balancer_quorum.data_directory");
        joined.Quorum.Addresses.Single().SourceAddresses.Should().Equal(file.Source!);
        Read((file with { Source = null }).Write()).Options!.Quorum.IsWitness.Should().BeTrue();
    }

    private static ConfigurationResult<LoadBalancerOptions> Read(string text) =>
        ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(text));
}
