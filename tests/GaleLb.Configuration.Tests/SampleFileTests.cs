using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests that the three original sample files of the project are accepted without changes.</summary>
public sealed class SampleFileTests
{
    private static readonly string Samples = Path.Combine(TestFiles.ProjectDirectory, "Samples");

    [Fact]
    public void LoadLoadBalancer_FirstGenerationSample_GivesItsValuesAndDefaults()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(Path.Combine(Samples, "lb-000.toml"));

        result.Errors.Should().BeEmpty();
        LoadBalancerOptions options = result.Options!;
        options.PrivateInterface.Should().Be(new PrivateInterfaceOptions(7070, 5555, 9090, "wlo1"));
        options.PublicInterface.Should().Be(new PublicInterfaceOptions("wlo1"));
        options.OneInterface.Should().BeTrue();
        ShouldHoldWhatBothSamplesSay(options);
    }

    [Fact]
    public void LoadLoadBalancer_SecondGenerationSample_GivesItsValuesAndDefaults()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(Path.Combine(Samples, "lb-001.toml"));

        result.Errors.Should().BeEmpty();
        LoadBalancerOptions options = result.Options!;
        options.PrivateInterface.Should().Be(new PrivateInterfaceOptions(7070, 5555, 9090, "eth0"));
        options.PublicInterface.Should().Be(new PublicInterfaceOptions("eth1"));
        options.OneInterface.Should().BeFalse();
        ShouldHoldWhatBothSamplesSay(options);
    }

    [Fact]
    public void LoadLoadBalancer_SampleWithOtherPortInItsList_WarnsOfBothPorts()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationFile.LoadLoadBalancer(Path.Combine(Samples, "lb-001.toml"));

        result.Warnings.Should().ContainSingle().Which.ToString().Should()
            .EndWith(
                "load_balancer_quorum.addresses[0].port: 8081 is not load_balancer_port (9090); the replica with this address listens on "
                + "both");
    }

    [Fact]
    public void LoadNode_Sample_GivesItsReplicasAndDefaults()
    {
        ConfigurationResult<NodeOptions> result = ConfigurationFile.LoadNode(Path.Combine(Samples, "node.toml"));

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().BeEmpty();
        NodeOptions options = result.Options!;
        options.LoadBalancers.Should().Equal(
            new LoadBalancerAddress("192.168.1.2", 8082), new LoadBalancerAddress("192.168.1.3", 8082),
            new LoadBalancerAddress("192.168.1.4", 8082));
        options.Node.Should().BeEquivalentTo(new NodeIdentityOptions { Weight = 100, FindsSecondIp = true });
        options.HealthCheck.Should().BeEquivalentTo(
            new HealthCheckOptions { Interval = TimeSpan.FromSeconds(2), Timeout = TimeSpan.FromSeconds(1) });
        options.Forwarding.Should().BeEquivalentTo(new NodeForwardingOptions());
        options.Security.Should().Be(new NodeSecurityOptions());
    }

    private static void ShouldHoldWhatBothSamplesSay(LoadBalancerOptions options)
    {
        options.NodeHealth.Should().Be(new NodeHealthSettings());
        options.Quorum.Addresses.Should().Equal(
            Enumerable.Range(2, 3).Select(i => new ReplicaAddress(IPAddress.Parse($"192.168.1.{i}"), 8081)));
        options.Quorum.EnforceSingleConfiguration.Should().BeFalse();
        options.Quorum.DataDirectory.Should().Be("/var/lib/gale-lb");
        options.Quorum.ElectionTimeout.Should().Be(TimeSpan.FromMilliseconds(300));
        options.Quorum.HeartbeatInterval.Should().Be(TimeSpan.FromMilliseconds(50));
        options.DataPlane.Should().BeEquivalentTo(new ForwardingOptions
        {
            XdpMode = XdpMode.Auto,
            EstablishedFlows = 262_144,
            HalfOpenFlows = 65_536,
            Timeouts = new FlowTimeoutOptions
            {
                SynSent = TimeSpan.FromSeconds(30),
                SynReceived = TimeSpan.FromSeconds(30),
                Established = TimeSpan.FromMinutes(124),
                Fin = TimeSpan.FromMinutes(4),
                TimeWait = TimeSpan.FromMinutes(1),
                Closed = TimeSpan.FromSeconds(10),
                Udp = TimeSpan.FromMinutes(2),
                UdpOneWay = TimeSpan.FromSeconds(30),
            },
            SourceNat = true,
            OnNodeFailure = RefusalPolicy.Reset,
            OnNoNodes = RefusalPolicy.Reset,
            ForwardAfterStop = TimeSpan.FromMinutes(10),
            ProtectedPorts = [22],
            PinPath = "/sys/fs/bpf/gale-lb",
        });
        options.Security.Should().BeEquivalentTo(new LoadBalancerSecurityOptions());
        options.Services.Should().ContainSingle().Which.Should().BeEquivalentTo(new ServiceDefinition(
            "default", [], 8080, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 8080));
    }
}
