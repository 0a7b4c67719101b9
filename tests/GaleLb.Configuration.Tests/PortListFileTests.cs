using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;

namespace GaleLb.Configuration.Tests;

public sealed class PortListFileTests
{
    [Theory]
    [InlineData("[443, 80]", "443,80", "port = [443, 80]\n")]
    [InlineData("[80]", "80", "port = 80\n")]
    [InlineData("[80, 443]\ntarget_port = 80", "80,443", "port = [80, 443]\ntarget_port = 80\n")]
    public void Read_AList_KeepsItsOrderAlsoInAnExport(string value, string ports, string exported)
    {
        LoadBalancerOptions file = Read(value).Options!;

        file.Services.Single().Ports.ToString().Should().Be(ports);
        SettingsWriter.Write(file.ToClusterSettings(), file, _ => null).Should().Contain(exported);
    }

    [Theory]
    [InlineData("[]", "services[0].port: *is empty; expected a port from 1 to 65535, *or a list as [80, 443]")]
    [InlineData("[80, 0]", "services[0].port[1]: 0 *expected a port from 1 to 65535")]
    [InlineData("[80, '81-90']", "services[0].port[1]: *expected a port from 1 to 65535")]
    [InlineData("[80, 443, 80]", "services[0].port[2]: *")]
    [InlineData("'80,443'", "services[0].port: *or a list as [80, 443]")]
    [InlineData("[80, 5555]", "services[0].port: 5555 cannot be a service's port*")]
    [InlineData("[80, 443]\ncheck = { type = 'https' }", "services[0].check.port: a port is expected, because the first one*")]
    [InlineData("[80, 443]\n[[services]]\nname = 'b'\nport = '400-500'", "services[1].port: 443 on * is already balanced*")]
    public void Read_ABadList_HasOneError(string value, string error) =>
        Read(value).Errors.Should().ContainSingle().Which.ToString().Should().Match($"lb.toml:*: {error}");

    [Fact]
    public void Read_TooManyPorts_NamesTheLimit() =>
        Read($"[{string.Join(", ", Enumerable.Range(1, 65))}]").Errors.Single().ToString()
            .Should().EndWith("has 65 ports; expected at most 64, or a range");

    private static ConfigurationResult<LoadBalancerOptions> Read(string port) =>
        ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes($$"""
            private_interface.net_interface_private = "priv"
            public_interface.net_interface_public = "pub"
            load_balancer_quorum.addresses = [{ ip = "10.0.0.1" }]
            [[services]]
            name = "web"
            port = {{port}}
            """));
}
