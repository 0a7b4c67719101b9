using System.Text;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

public sealed class FailoverTimeTests
{
    [Theory]
    [InlineData("", 300, 50, null)]
    [InlineData("election_timeout = '2s'", 2000, 50, null)]
    [InlineData("failover_time = '550ms'", 300, 50, null)]
    [InlineData("failover_time = '200ms'", 100, 20, null)]
    [InlineData("failover_time = '5s'", 2270, 50, null)]
    [InlineData("failover_time = '10s'\nelection_timeout = '1s'\nheartbeat_interval = '100ms'", 1000, 100, null)]
    [InlineData("failover_time = '200ms'\nelection_timeout = '1s'", 1000, 20, "warning: *.election_timeout: *failover_time (200ms)*")]
    [InlineData("failover_time = '200ms'\nheartbeat_interval = '50ms'", 150, 50, "warning: *.heartbeat_interval: *150ms*")]
    [InlineData("failover_time = '200ms'\nlease_reads = true", 300, 20, "warning: *.lease_reads: *300ms*")]
    [InlineData("failover_time = '5s'\n[data_plane]\ndead_man = '2s'", 2270, 50, "warning: *.dead_man: is shorter than*")]
    public void Read_ValidKeys_DerivesTheOthersAndNamesThoseThatDoNotFit(string keys, int election, int heartbeat, string? message)
    {
        ConfigurationResult<LoadBalancerOptions> result = Read(keys);

        result.ShouldReportOnly(message);
        result.Options!.Quorum.ElectionTimeout.Should().Be(TimeSpan.FromMilliseconds(election));
        result.Options.Quorum.HeartbeatInterval.Should().Be(TimeSpan.FromMilliseconds(heartbeat));
    }

    [Theory]
    [InlineData("199ms")]
    [InlineData("11s")]
    public void Read_TimeOutOfRange_NamesTheRange(string time) =>
        Read($"failover_time = '{time}'").ShouldReportOnly("*.failover_time: *200ms*10s*");

    private static ConfigurationResult<LoadBalancerOptions> Read(string keys) => ConfigurationFile.ReadLoadBalancer(
        "f", Encoding.UTF8.GetBytes($$"""
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            [load_balancer_quorum]
            addresses = [{ ip = "10.0.1.1", port = 9090 }]
            {{keys}}
            """));
}
