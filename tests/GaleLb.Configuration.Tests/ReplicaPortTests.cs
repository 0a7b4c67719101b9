using System.Text;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

public sealed class ReplicaPortTests
{
    [Fact]
    public void ReadLoadBalancer_ReplicasWithoutPorts_HaveTheDefault()
    {
        ConfigurationResult<LoadBalancerOptions> file = Read("{ ip = '10.0.0.1' }, { ip = '10.0.0.2', port = 9090 }, { ip = 'fd00::3' }");

        file.Options!.Quorum.Addresses.Select(entry => $"{entry}").Should().Equal("10.0.0.1:9090", "10.0.0.2:9090", "[fd00::3]:9090");
        file.Warnings.Should().BeEmpty();
    }

    [Fact]
    public void ReadLoadBalancer_AReplicaWithAndWithoutItsPort_IsRefused() =>
        Read("{ ip = '10.0.0.1' }, { ip = '10.0.0.1', port = 9090 }").Errors.Should().ContainSingle()
            .Which.Key.Should().Be("load_balancer_quorum.addresses[1]");

    /// <summary>All replicas must read the same list, whatever their own ports are.</summary>
    [Fact]
    public void ReadLoadBalancer_AnotherOwnPort_DoesNotChangeTheListAndWarns()
    {
        ConfigurationResult<LoadBalancerOptions> file = Read("{ ip = '10.0.0.1' }", "private_interface.load_balancer_port = 9191");

        file.Options!.Quorum.Addresses.Single().Port.Should().Be(9090);
        file.Warnings.Single().ToString().Should().Contain("9090 is not load_balancer_port (9191)");
    }

    private static ConfigurationResult<LoadBalancerOptions> Read(string entries, string more = "") =>
        ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes($"""
            {more}
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            load_balancer_quorum.addresses = [{entries}]
            """));
}
