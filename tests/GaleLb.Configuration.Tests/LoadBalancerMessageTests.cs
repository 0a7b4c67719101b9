using System.Text;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Tests;

/// <summary>Each mistake in lb.toml gives one message: a wrong value causes no second one about its default.</summary>
public sealed class LoadBalancerMessageTests
{
    private const string Own = """
        private_interface.net_interface_private = "priv"
        public_interface.net_interface_public = "pub"
        load_balancer_quorum.addresses = [{ ip = "10.0.1.1", port = 9090 }]

        """;

    private const string Web = "[[services]]\nname = 'web'\nport = 80\n", Db = "[[nodes]]\nname = 'db'\n";

    [Theory]
    [InlineData("node_health = { checks_timeout = 1, forget_after = '2s' }", "*.checks_timeout: 1 is an integer*")]
    [InlineData("node_health.max_eject_share = 2", "*: 2 is out of range*")]
    [InlineData("node_health.max_eject_share = -0.5", "*: -0.5 is out of range*")]
    [InlineData("node_health.max_eject_share = {}", "*: {} is a table*")]
    [InlineData("[[node_health]]", "node_health: is given as [[node_health]]; expected [node_health] once")]
    [InlineData("node_health = []", "node_health: is *; expected the section [node_health]")]
    [InlineData("load_balancer_quorum.election_timeout = 1\nload_balancer_quorum.heartbeat_interval = '1s'", "*: 1 is an integer*")]
    [InlineData("load_balancer_quorum.election_timeout = '100ms'\nload_balancer_quorum.heartbeat_interval = 1", "*: 1 is an integer*")]
    [InlineData("public_interface.failover = 'ARP'\npublic_interface.without_quorum = 'keep'", "*.failover: \"ARP\" is not known*")]
    [InlineData("public_interface.failover = 'arp'\npublic_interface.addresses = 1", "*.addresses: 1 is an integer*")]
    [InlineData("data_plane = { source_nat = 'off', source_addresses = ['10.0.2.1'] }", "warning: *because source_nat is \"off\"")]
    [InlineData("data_plane.source_nat = 'off'", null)]
    [InlineData("security = { ca = 'a', certificate = 'b', key = 1 }", "security.key: 1 is an integer*")]
    [InlineData("pools = [{ name = 'a', addresses = [1] }]", "pools[0].addresses[0]: 1 is an integer*")]
    [InlineData("pools = [{ addresses = ['10.0.1.1'] }]", "pools[0].name: is missing*")]
    [InlineData("services = [{ port = 9090 }]", "services[0].name: is missing*")]
    [InlineData("services = [{ name = 'a', port = true }]", "*.port: true is *, or a range of ports*")]
    [InlineData("services = [{ name = 'a', port = 9090, addresses = ['10.0.1.1'] }]", "*9090 cannot be a service's port*another port*")]
    [InlineData("services = [{ name = 'a', port = 443, protocol = 'udp', hash = 1 }]", "*.hash: 1 is an integer*")]
    [InlineData(Web + "[[services]]\nname = 'web'\nport = 81", "services[1].name: *already the name of the service on line 5*")]
    public void Read_Sections_ReportsOnlyTheMistake(string text, string? message) => Expect(text, message);

    [Theory]
    [InlineData("allow = [1]", "allow[0]: 1 is an integer*")]
    [InlineData("allow = ['10.0.0.0']", "*is not a network*")]
    [InlineData("allow = ['10.0/8']", "*is not a network*")]
    [InlineData("allow = ['10.0.0.0/0008']", "*is not a network*")]
    [InlineData("allow = ['10.0.0.0/x']", "*is not a network*")]
    [InlineData("allow = ['10.0.0.0/33']", "*is not a network*")]
    [InlineData("addresses = ['ff02::1']", "*is a multicast or broadcast address*")]
    [InlineData("addresses = ['::']", "*stands for every address*")]
    [InlineData("addresses = ['[fd00::1]']", "*is not an IP address*")]
    [InlineData("addresses = 1\nforwarding = 'l3'", "addresses: 1 is an integer*")]
    [InlineData("backup_nodes = ['a', 'a']", "backup_nodes[1]: a is listed twice*")]
    [InlineData("backup_nodes = 1\nmin_nodes = 2\nbackup_use = 'first'", "backup_nodes: 1 is an integer*")]
    [InlineData("min_nodes = 2", "min_nodes: there are no backup_nodes*")]
    [InlineData("nodes = ['a b']", "nodes[0]: \"a b\" is not one*")]
    [InlineData("flow_grace = 1", "flow_grace: 1 is an integer*\"forever\"*")]
    [InlineData("client_limits = {}", "client_limits.connections: no limit is given*")]
    [InlineData("client_limits.connections = -1", "client_limits.connections: -1 is out of range*")]
    [InlineData("check = { type = 'web', path = '/up' }", "check.type: \"web\" is not known*")]
    [InlineData("check.steps = [{ send = 1 }]", "check.steps[0].send: 1 is an integer*")]
    [InlineData("check.headers = 1", "check.headers: 1 is an integer; expected a table*")]
    [InlineData("check.status = true", "check.status: true is a boolean*")]
    [InlineData("check.status = 99", "check.status: 99 is not one*")]
    [InlineData("check.status = '200-600'", "check.status: * is not one*")]
    [InlineData("check.status = '300-200'", "check.status: * is not one*")]
    [InlineData("check.status = 'x-200'", "check.status: * is not one*")]
    [InlineData("check.status = '200-300-400'", "check.status: * is not one*")]
    public void Read_WrongKeyOfAService_GivesOneError(string keys, string message) => Expect(Web + keys, $"services[0].{message}");

    [Theory]
    [InlineData("", "ip = '10.0.3.1'\n" + Db + "ip = '10.0.3.2'", "nodes[1].name: db is already the name of the node on line 9*")]
    [InlineData("", "dns = '10.0.3.1'", "nodes[0].dns: * is not one*")]
    [InlineData("", "host = 'db1'\nfamily = 'ipv4'\nhold = '1m'", null)]
    [InlineData("", "host = '10.0.3.1'", "nodes[0].host: * is an IP address; expected it as ip*")]
    [InlineData("", "host = 'db1:5432'", "nodes[0].host: * is not a host name*")]
    [InlineData("", "host = 'db1'\ndns = 'a.b'", "nodes[0].dns: cannot be used with host*")]
    [InlineData("", "host = 'db1'\nname_servers = ['10.0.0.53']", "nodes[0].name_servers: is only for dns*")]
    [InlineData("", "ip = 'db1'", "nodes[0].ip: *host = \"db1\" in place of ip")]
    [InlineData("", "ip = '10.0.3'", "nodes[0].ip: *expected an IP address such as*")]
    [InlineData("", "dns = 'db1'", "warning: *has no domain; *host = \"db1\" does*")]
    [InlineData("", "dns = 'db1.'", null)]
    [InlineData("", "dns = 'a b'", "nodes[0].dns: * is not one*")]
    [InlineData("", "dns = 'a'\nname_servers = ['0.0.0.0']", "*name_servers[0]: * is not one*")]
    [InlineData("", "dns = 'a'\nname_servers = ['::']", "*name_servers[0]: * is not one*")]
    [InlineData("", "dns = 'a'\nname_servers = ['10.1']", "*name_servers[0]: * is not one*")]
    [InlineData("", "dns = 'a'\nname_servers = ['fe80::1%1']", "*name_servers[0]: * is not one*")]
    [InlineData("", "dns = 'a'\nname_servers = ['[fd00::1]:53']", null)]
    [InlineData("scheduler = 'least_load'", "dns = 'a.b'", "warning: *has no effect on the nodes*")]
    [InlineData("scheduler = 'least_load'", "dns = 'a.b'\nservices = ['web']", "warning: *has no effect on the nodes*")]
    [InlineData("protocol = 'udp'", "dns = 'a.b'", null)]
    [InlineData("scheduler = 'least_load'\nnodes = ['other']", "dns = 'a.b'", null)]
    [InlineData("scheduler = 'least_load'", "dns = 'a.b'\nother_services = ['other']", null)]
    public void Read_ServiceAndNode_ReportsOnlyTheMistake(string service, string node, string? message) =>
        Expect($"{Web}{service}\n{Db}{node}", message);

    /// <summary>The items take the place of "…", and each has its number in place of "#".</summary>
    [Theory]
    [InlineData("nodes = […]", "{ name = 'n#', dns = 'a.b' },", 64, "nodes[64].name: is one section with host, dns or file too many*")]
    [InlineData("nodes = [{ name = '…', dns = 'a.b' }]", "n", 200, "nodes[0].name: has 201 characters; expected at most 200*")]
    [InlineData(Db + "dns = 'a'\nname_servers = […]", "'10.0.5.#',", 8, "*.name_servers: has 9 servers; expected at most 8")]
    [InlineData(Db + "dns = '….b'", "a", 63, "nodes[0].dns: * is not one*")]
    [InlineData(Db + "dns = '…a'", "a.", 126, "nodes[0].dns: * is not one*")]
    [InlineData("pools = […]", "{ name = 'p#', addresses = ['192.0.2.#'] },", 64, "pools[64].name: there are 65 pools*")]
    [InlineData("pools = [{ name = 'p', addresses = […] }]", "'192.0.2.#',", 64, "pools[0].addresses: has 65 items*")]
    [InlineData(Web + "backup_nodes = […]", "'n#',", 64, "*.backup_nodes: has 65 names; expected at most 64")]
    public void Read_OneItemBeyondALimit_IsRefused(string text, string item, int limit, string message)
    {
        Expect(With(limit), null);
        Expect(With(limit + 1), message);

        string With(int count) => string.Join(
            string.Concat(Enumerable.Range(1, count).Select(i => item.Replace("#", $"{i}", StringComparison.Ordinal))), text.Split('…'));
    }

    [Theory]
    [InlineData("[private_interface]")]
    [InlineData("[public_interface]")]
    public void Read_LocalBesideAnInterfaceSection_NamesThatSection(string header) =>
        Read($"[local]\n{header}").Errors.Single(error => error.Key == "local").Detail
            .Should().StartWith($"cannot be combined with {header} (line 2)");

    [Fact]
    public void Read_UdpBeforeTcp_NamesTheSecondServiceAfterItsProtocol() =>
        Read(Own + "public_interface.protocols = ['udp', 'tcp']").Options!.Services.Select(service => service.Name)
            .Should().Equal("default", "default-tcp");

    [Theory]
    [InlineData("node_health", "{}")]
    [InlineData("security", "{}")]
    [InlineData("pools", "[]")]
    public void ReadSettings_SectionOfTheOperator_IsNotForAGroup(string key, string value) =>
        ConfigurationFile.ReadSettings("f", Encoding.UTF8.GetBytes($"{key} = {value}\n{Web}"), Read(Own).Options!, isOfGroup: true)
            .Errors.Should().ContainSingle().Which.ToString().Should().StartWith($"f:1:1: {key}: is not for a group");

    private static ConfigurationResult<LoadBalancerOptions> Read(string text) =>
        ConfigurationFile.ReadLoadBalancer("f", Encoding.UTF8.GetBytes(text));

    private static void Expect(string text, string? message) => Read(Own + text).ShouldReportOnly(message);
}
