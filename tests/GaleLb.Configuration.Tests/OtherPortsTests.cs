using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

public sealed class OtherPortsTests
{
    [Theory]
    [InlineData("bgp", "", null)]
    [InlineData("arp", "", null)]
    [InlineData("bgp", "refuse_other_ports = true", true)]
    [InlineData("arp", "refuse_other_ports = true", true)]
    [InlineData("arp", "refuse_other_ports = false", false)]
    [InlineData("none", "refuse_other_ports = true", true)]
    public void ReadLoadBalancer_RefuseOtherPorts_IsKeptAsWrittenOrOmitted(string failover, string line, bool? refuses)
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
        result.Warnings.Should().BeEmpty();
    }
}
