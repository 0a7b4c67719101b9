using System.Text;

namespace GaleLb.Configuration.Tests;

public sealed class ClusterKeyTests
{
    [Theory]
    [InlineData("cluster_key = 'a', former_cluster_key = 'b', accept_plain = true", "none")]
    [InlineData("ca = 'a', certificate = 'b', key = 'c', accept_plain = true", "none")]
    [InlineData("ca = 'a', certificate = 'b', key = 'c', cluster_key = 'd'", "*is given with ca*")]
    [InlineData("former_cluster_key = 'b'", "*is given without cluster_key*")]
    [InlineData("accept_plain = true", "*has no effect*")]
    public void Keys_ThatNeedOrExcludeEachOther_AreNamed(string keys, string message)
    {
        var result = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes($$"""
            private_interface.net_interface_private = "eth0"
            public_interface.net_interface_public = "eth1"
            load_balancer_quorum.addresses = [{ ip = "192.168.1.2", port = 9090 }]
            services = []
            security = { {{keys}} }
            """));

        result.Errors.Concat(result.Warnings).Select(found => $"{found}").SingleOrDefault("none").Should().Match(message);
    }
}
