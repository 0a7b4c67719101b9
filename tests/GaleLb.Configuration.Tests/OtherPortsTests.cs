using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

public sealed class OtherPortsTests
{
    [Theory]
    [InlineData("bgp", "", false, null)]
    [InlineData("bgp", "refuse_other_ports = true", true, null)]
    [InlineData("arp", "refuse_other_ports = false", false, null)]
    [InlineData("arp", "refuse_other_ports = true", true, "closes no port, because failover is not \"bgp\"")]
    [InlineData("none", "refuse_other_ports = true", true, "closes no port, because failover is not \"bgp\"")]
    public void ReadLoadBalancer_RefuseOtherPorts_IsKeptAndWarnsWithoutBgp(string failover, string line, bool refuses, string? warning)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer($$"""
            private_interface.net_interface_private = 'eth0'
            load_balancer_quorum.addresses = [{ ip = '10.0.0.1', port = 9090 }]
            [public_interface]
            net_interface_public = 'eth1'
            addresses = ['203.0.113.10']
            failover = '{{failover}}'
            {{line}}
            """);

        result.Options!.PublicInterface.RefusesOtherPorts.Should().Be(refuses);
        result.Warnings.Select(w => w.Detail).Should().Equal(warning is null ? [] : [warning]);
    }
}
