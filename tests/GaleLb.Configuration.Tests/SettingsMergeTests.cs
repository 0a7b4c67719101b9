using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

public sealed class SettingsMergeTests
{
    private const string Own = """
        private_interface.net_interface_private = "priv"
        public_interface.net_interface_public = "pub"
        load_balancer_quorum.addresses = [{ ip = "10.0.1.1", port = 9090 }]

        """;

    [Theory]
    [InlineData(
        "", "node_health.min_routable = 1", "node_health.flow_grace = '1s'", "node_health = { min_routable = 1, flow_grace = '1s' }")]
    [InlineData(
        "", "nodes = [{ name = 'a', dns = 'a' }]", "nodes = [{ name = 'a', dns = 'x', port = 1 }, { name = 'b', dns = 'b' }]",
        "nodes = [{ name = 'a', dns = 'a' }, { name = 'b', dns = 'b' }]")]
    [InlineData("nodes = [{ name = 'a', dns = 'x' }]", "nodes = [{ name = 'a', dns = 'a' }]", "", "nodes = [{ name = 'a', dns = 'a' }]")]
    [InlineData(
        "nodes = [{ name = 'a', dns = 'x' }]", "nodes = [{ name = 'a', dns = 'a' }]", "nodes = [{ name = 'a', host = 'h', port = 1 }]",
        "nodes = [{ name = 'a', dns = 'a' }]")]
    [InlineData(
        "nodes = [{ name = 'a', dns = 'x' }]", "nodes = [{ name = 'a', dns = 'a', weight = 5 }]",
        "nodes = [{ name = 'a', dns = 'x', name_servers = ['10.0.0.53'], port = 1 }]",
        "nodes = [{ name = 'a', dns = 'a', name_servers = ['10.0.0.53'], port = 1, weight = 5 }]")]
    [InlineData(
        "nodes = [{ name = 'a', ip = '10.0.0.1' }]", "nodes = [{ name = 'a', dns = 'a' }]",
        "nodes = [{ name = 'a', ip = '10.0.0.1', weight = 5 }]", "nodes = [{ name = 'a', dns = 'a' }]")]
    [InlineData(
        "services = [{ name = 'w', port = 80, check = { type = 'http' } }]",
        "services = [{ name = 'w', port = 81, check = { type = 'http', path = '/a' } }]",
        "services = [{ name = 'w', port = 80, target_port = 8080, check = { type = 'http', host = 'h' } }]",
        "services = [{ name = 'w', port = 81, target_port = 8080, check = { type = 'http', host = 'h', path = '/a' } }]")]
    [InlineData(
        "services = [{ name = 'w', port = 80, check = { type = 'http' } }]", "services = [{ name = 'w', port = 80 }]",
        "services = [{ name = 'w', port = 80, note = 'n', check = { type = 'http' } }]",
        "services = [{ name = 'w', port = 80, note = 'n' }]")]
    public void Of_EditOfAFile_ChangesOnlyWhatWasEdited(string before, string after, string running, string merged) =>
        SettingsDigest.Differences(Merge(before, after, running).Whole, Settings(merged)).Should().BeEmpty();

    [Fact]
    public void Of_EditThatContradictsTheRunningService_NamesItsKey()
    {
        const string web = "[[services]]\nname = 'web'\nport = 80\n";

        Merge(web, web + "proxy_protocol = true", web + "protocol = 'udp'").Edited.Check()
            .Should().Be(("services.web.proxy_protocol", "only TCP services can have a PROXY protocol header"));
    }

    private static LoadBalancerOptions Read(string text) =>
        ConfigurationFile.ReadLoadBalancer("f", Encoding.UTF8.GetBytes(Own + text)).Options!;

    private static ClusterSettings Settings(string text) => Read(text).ToClusterSettings();

    private static SettingsMerge Merge(string before, string after, string running) =>
        SettingsMerge.Of(SettingsMerge.EditsBetween(Settings(before), Settings(after)), Settings(after), Settings(running));
}
