using System.Text;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

/// <summary>Each mistake in node.toml gives one message: a wrong value causes no second one about its default.</summary>
public sealed class NodeMessageTests
{
    [Theory]
    [InlineData("health_check.interval = '500ms'", null)]
    [InlineData("health_check.timeout = '3s'", null)]
    [InlineData("health_check = { interval = '500ms', timeout = 1 }", "*.timeout: 1 is an integer*")]
    [InlineData("health_check = { interval = 5, timeout = '3s' }", "*.interval: 5 is an integer*")]
    [InlineData("health_check.tcp = true", "*.tcp: true is a boolean*")]
    [InlineData("health_check.tcp = '127.0.0.1:http'", "*.tcp: * is not one*")]
    [InlineData("health_check.tcp = '127.0.0.1:0'", "*.tcp: * is not one*")]
    [InlineData("health_check.tcp = '[127.0.0.1]:80'", "*.tcp: * is not one*")]
    [InlineData("health_check.http = 'health'", "*.http: * is not one*")]
    [InlineData("health_check.http = 'ftp://localhost/'", "*.http: * is not one*")]
    [InlineData("health_check.http = 'https://localhost/'", null)]
    [InlineData("health_check.exec = ['']", "*.exec: * names no program*")]
    [InlineData("forwarding = { mode = 'L3', addresses = ['192.0.2.1'], decapsulation = 'tc' }", "*.mode: \"L3\" is not known*")]
    [InlineData("forwarding = { mode = 'l3', addresses = ['192.0.2.1'], decapsulation = 'tc' }", null)]
    [InlineData("forwarding = { mode = 'l2', decapsulation = 'tc' }", "warning: *.decapsulation: is not used*")]
    [InlineData("forwarding = { mode = 'l2', addresses = ['10.0.1.1'] }", "*[0]: 10.0.1.1 is a replica's address*")]
    [InlineData("forwarding.addresses = ['192.0.2.1']", "warning: *.addresses: is not used*")]
    [InlineData("forwarding.device = '..'", "*.device: * is not one*")]
    [InlineData("forwarding.device = 'eth0:1'", "*.device: * is not one*")]
    [InlineData("forwarding.device = ''", "*.device: * is not one*")]
    [InlineData("security.secrets_directory = ''", "*expected an absolute path to a directory")]
    [InlineData("security.secrets_directory = 'secrets'", "*expected an absolute path to a directory")]
    [InlineData("security.secrets_directory = \"a\\u0000\\t\\r\"", "*: \"a\\u0000\\t\\r\" is not one*")]
    public void Read_Sections_ReportsOnlyTheMistake(string text, string? message) =>
        Read("{ ip = '10.0.1.1' }", text).ShouldReportOnly(message);

    [Theory]
    [InlineData("'lb-0'", "*[0]: \"lb-0\" is *; expected a table*")]
    [InlineData("{ hostname = 'lb-0.a_b.' }", null)]
    [InlineData("{ hostname = 'lb..local' }", "*is not a host name*")]
    [InlineData("{ hostname = '-lb' }", "*is not a host name*")]
    [InlineData("{ hostname = 'lb-' }", "*is not a host name*")]
    [InlineData("{ hostname = 'lb/0' }", "*is not a host name*")]
    public void Read_Replica_NeedsATableWithAValidName(string replica, string? message) => Read(replica, "").ShouldReportOnly(message);

    private static ConfigurationResult<NodeOptions> Read(string replica, string text) =>
        ConfigurationFile.ReadNode("f", Encoding.UTF8.GetBytes($"load_balancer.addresses = [{replica}]\n{text}"));
}
