using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

public sealed class PublicInterfaceListTests
{
    [Theory]
    [InlineData("'eth1'", false, "eth1")]
    [InlineData("['eth1']", false, "eth1")]
    [InlineData("['eth2', 'eth0', 'eth2.10']", true, "eth2", "eth0", "eth2.10")]
    public void ReadLoadBalancer_NameOrList_KeepsTheOrder(string value, bool hasThePrivateOne, params string[] names)
    {
        LoadBalancerOptions options = Read(value).Options!;

        options.PublicInterface.InterfaceNames.Should().Equal(names);
        options.OneInterface.Should().Be(hasThePrivateOne);
    }

    [Theory]
    [InlineData("[]", "is empty")]
    [InlineData("1", "is an integer")]
    [InlineData("'eth1, eth2'", "or a list of up to 16 names")]
    [InlineData("['eth1', 'eth1']", "eth1 is listed twice")]
    [InlineData("['eth1', 'eth 2']", "net_interface_public[1]")]
    public void ReadLoadBalancer_InvalidList_IsAnError(string value, string message) =>
        Read(value).Errors.Should().ContainSingle().Which.ToString().Should().Contain(message);

    [Theory]
    [InlineData(16, 0)]
    [InlineData(17, 1)]
    public void ReadLoadBalancer_LongList_IsLimited(int count, int errors) =>
        Read($"[{string.Join(", ", Enumerable.Range(1, count).Select(n => $"'eth{n}'"))}]").Errors.Should().HaveCount(errors);

    private static ConfigurationResult<LoadBalancerOptions> Read(string value) => ConfigurationErrorTests.ReadLoadBalancer($$"""
        [private_interface]
        net_interface_private = "eth0"
        [public_interface]
        net_interface_public = {{value}}
        [load_balancer_quorum]
        addresses = [{ ip = "10.0.0.1", port = 9090 }]
        """);
}
