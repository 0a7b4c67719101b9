using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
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
    public void Of_EditOfAFile_ChangesOnlyWhatWasEdited(string before, string after, string running, string merged) =>
        SettingsDigest.Differences(Merge(before, after, running).Whole, Settings(merged)).Should().BeEmpty();

    [Fact]
    public void Of_EditThatContradictsTheRunningService_NamesItsKey()
    {
        const string web = "[[services]]\nname = 'web'\nport = 80\n";

        Assert.Throws<InvalidDataException>(() => Merge(web, web + "proxy_protocol = true", web + "protocol = 'udp'")).Message
            .Should().StartWith("services.web.proxy_protocol: only TCP has a PROXY protocol header");
    }

    private static LoadBalancerOptions Read(string text) =>
        ConfigurationFile.ReadLoadBalancer("f", Encoding.UTF8.GetBytes(Own + text)).Options!;

    private static ClusterSettings Settings(string text) => Read(text).ToClusterSettings();

    private static SettingsMerge Merge(string before, string after, string running) =>
        SettingsMerge.Of(SettingsChange.Between(Settings(before), Settings(after)), Settings(running), Read(""));
}
