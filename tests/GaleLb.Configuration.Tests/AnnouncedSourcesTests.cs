using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

public sealed class AnnouncedSourcesTests
{
    private const string Interfaces =
        "[private_interface]\nnet_interface_private = 'eth0'\n[public_interface]\nnet_interface_public = 'eth1'\n";
    private const string Quorum = "[load_balancer_quorum]\naddresses = [{ ip = '10.0.0.1', port = 9090 }]\n";

    [Theory]
    [InlineData("arp", "'10.0.0.7'", "is not used, because failover is not \"bgp\"")]
    [InlineData("bgp", "", "is not used, because there are no source_addresses")]
    [InlineData("bgp", "'10.0.0.7'", null)]
    public void ReadLoadBalancer_AnnouncedSources_WarnsWithoutBgpOrAddresses(string failover, string sources, string? warning)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces + $"failover = '{failover}'\naddresses = ['203.0.113.10']\n" + Quorum
            + $"[data_plane]\nannounce_source_addresses = true\nsource_addresses = [{sources}]\n");

        result.Options!.DataPlane.AnnounceSourceAddresses.Should().BeTrue();
        result.Warnings.Select(w => w.Detail).Should().Equal(warning is null ? [] : [warning]);
    }
}
