using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

public sealed class FloatingSectionsTests
{
    private const string File = """
        private_interface.net_interface_private = "eth0"
        public_interface.net_interface_public = "eth0"
        public_interface.failover = "arp"
        load_balancer_quorum.addresses = [
            { ip = "10.0.0.1", port = 9090 }, { ip = "10.0.0.2", port = 9090 }, { ip = "10.0.0.3", port = 9090, role = "witness" }]
        [[floating]]
        name = "front"
        addresses = ["10.0.0.50", "fd00::50"]

        """;

    private const string AllKeys = """
        prefer = ["10.0.0.2", "10.0.0.1"]
        failback = false
        unit = "openvpn-server@office"
        process = "openvpn"
        check = { type = "http", port = 80, fall = 1 }
        if_all_fail = "keep"
        start_time = "5s"
        program_timeout = "1m"
        wait_after_failure = false
        exec = ["/secret/check", "-q"]
        on_hold = ["/secret/up"]
        on_release = ["/secret/down"]
        """;

    internal static ClusterSettings Sample => Read(File + AllKeys).Options!.ToClusterSettings();

    [Theory]
    [InlineData("", null)]
    [InlineData(AllKeys, null)]
    [InlineData("unit = 'a'\ncheck = { interval = '1s', timeout = '2s', rise = 1, fall = 1 }", null)]
    [InlineData("check = { port = 22 }\nstart_time = '5s'", null)]
    [InlineData("unit = '--all'", "floating[0].unit: *expected the name of one systemd unit*")]
    [InlineData("unit = 'ngin*'", "floating[0].unit: *expected the name of one systemd unit*")]
    [InlineData("process = '/usr/sbin/nginx'", "floating[0].process: *without a path")]
    [InlineData("on_hold = ['systemctl', 'start', 'a']", "floating[0].on_hold[0]: is not an absolute path*")]
    [InlineData("check = { type = 'http' }", "floating[0].check.port: is missing*")]
    [InlineData("check = { type = 'tcp' }", "floating[0].check: the section checks nothing*")]
    [InlineData("check = { port = 80, fallback_port = 81 }", "floating[0].check: fallback_port*")]
    [InlineData("start_time = '5s'\non_hold = ['/a']", "floating[0].start_time: the section checks nothing*")]
    [InlineData("programs = false\nexec = ['/a']", "floating[0].programs: is false, but*")]
    [InlineData("programs = true", "warning: floating[0].programs: a replica with this file does not take*")]
    [InlineData("prefer = ['10.0.0.1', '10.0.0.3']", "warning: floating[0].prefer[1]: 10.0.0.3 is a witness*")]
    [InlineData("prefer = ['10.0.0.9']", "warning: floating[0].prefer[0]: *not in the quorum*")]
    [InlineData("[[floating]]\nname = 'front'\naddresses = ['10.0.0.51']", "floating[1].name: another section has this name*")]
    [InlineData("[[floating]]\nname = 'a b'\naddresses = ['10.0.0.51']", "floating[1].name: *expected a name of 1 to 63 *")]
    [InlineData("[[floating]]\nname = 'b'\naddresses = []", "floating[1].addresses: at least one address expected")]
    [InlineData("[[floating]]\nname = 'b'\naddresses = ['10.0.0.50']", "floating[1].addresses: *already an address of 'front'*")]
    [InlineData("[[floating]]\nname = 'b'\naddresses = ['10.0.0.2']", "floating[1].addresses[0]: *a replica's own address*")]
    [InlineData("[[services]]\nname = 'w'\nport = 80\naddresses = ['fd00::50']", "floating[0].addresses[1]: *of service \"w\"*")]
    [InlineData("[data_plane]\nsource_addresses = ['10.0.0.50']", "floating[0].addresses[0]: 10.0.0.50 is a source address*")]
    public void Read_Keys_GivesAtMostOneMessage(string keys, string? message) => Read(File + keys).ShouldReportOnly(message);

    [Theory]
    [InlineData("none")]
    [InlineData("bgp")]
    public void Read_WithoutArp_IsRefused(string failover) =>
        Read(File.Replace("arp", failover, StringComparison.Ordinal)).ShouldReportOnly("*expected failover = \"arp\"*");

    [Theory]
    [InlineData("", 0, 4096)]
    [InlineData("services = []", 0, 262_144)]
    [InlineData("pools = [{ name = 'a', addresses = ['10.0.1.0/24'] }]", 0, 262_144)]
    [InlineData("data_plane.established_flows = 9000", 0, 9000)]
    [InlineData("data_plane.half_open_flows = 9000", 0, 262_144)]
    [InlineData("public_interface.clients_port = 80", 1, 262_144)]
    public void Read_NothingThatForwards_HasASmallFlowTable(string key, int services, uint flows)
    {
        LoadBalancerOptions options = Read($"{key}\n{File}").Options!;

        (options.Services.Length, options.DataPlane.EstablishedFlows).Should().Be((services, flows));
        options.HasSmallFlowTable.Should().Be(flows == 4096);
    }

    [Fact]
    public void Export_AllKeys_KeepsAllButThePrograms()
    {
        LoadBalancerOptions options = Read(File + AllKeys).Options!;

        string export = SettingsWriter.Write(options.ToClusterSettings(), options);

        options.Programs.Single().Paths.Should().Equal("/secret/check", "/secret/up", "/secret/down");
        export.Should().NotContain("secret").And.Contain("programs = true");
        Read(export).Options!.Floating.Should().Equal(options.Floating);
        SettingsDigest.List(options.ToClusterSettings()).Where(setting => setting.Key.StartsWith("floating.front.")).Should().HaveCount(11);
    }

    [Fact]
    public void Merge_OneChangedKey_KeepsTheOthersOfTheCluster()
    {
        ClusterSettings before = Read(File).Options!.ToClusterSettings(), after = Read(File + "unit = 'b'").Options!.ToClusterSettings();
        ClusterSettings cluster = Read(File + AllKeys).Options!.ToClusterSettings();

        SettingsMerge.Of(SettingsMerge.EditsBetween(before, after), after, cluster).Whole.Floating
            .Should().Equal(cluster.Floating[0] with { Unit = "b" });
    }

    [Fact]
    public void ReadSettings_OfAGroup_IsRefused() => ConfigurationFile
        .ReadSettings("f", "services = []\n[[floating]]\nname = 'a'\naddresses = ['10.0.0.9']"u8, Read(File).Options!, isOfGroup: true)
        .ShouldReportOnly("floating: is not for a group*");

    private static ConfigurationResult<LoadBalancerOptions> Read(string text) =>
        ConfigurationFile.ReadLoadBalancer("f", Encoding.UTF8.GetBytes(text));
}
