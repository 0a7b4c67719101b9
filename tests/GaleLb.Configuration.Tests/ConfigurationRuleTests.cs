using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests rules between keys, sections and versions of gale-lb's file, and files that are not valid configurations.</summary>
public sealed class ConfigurationRuleTests
{
    private const string Interfaces =
        "[private_interface]\nnet_interface_private = 'eth0'\n[public_interface]\nnet_interface_public = 'eth1'\n";
    private const string Local = "[local]\nnet_interface_nodes = 'eth0'\nnet_interface_clients = 'eth1'\n";
    private const string Quorum = "[load_balancer_quorum]\naddresses = [{ ip = '10.0.0.1', port = 9090 }]\n";

    [Theory]
    [InlineData("addresses = ['10.0.0.9']\n", "[data_plane]\nxdp_mode = 'off'\n", "\"arp\" needs the packet programs")]
    [InlineData(
        "addresses = ['10.0.0.1']\n", "", "10.0.0.1 is a replica's own address (load_balancer_quorum.addresses), which cannot move")]
    public void ReadLoadBalancer_FailoverThatCannotWork_IsReported(string addresses, string addition, string expected) =>
        ConfigurationErrorTests.ReadLoadBalancer(Interfaces + "failover = 'arp'\n" + addresses + Quorum + addition)
            .Errors.Should().ContainSingle().Which.ToString().Should().Contain(expected);

    [Theory]
    [InlineData(22)]
    [InlineData(5555)]
    [InlineData(7070)]
    [InlineData(9090)]
    public void ReadLoadBalancer_PortOfTheReplicaAtAServiceAddress_IsAccepted(int port) =>
        ConfigurationErrorTests
            .ReadLoadBalancer($"{Interfaces}{Quorum}[[services]]\nname = 'git'\nport = {port}\naddresses = ['10.0.0.9']\n")
            .Errors.Should().BeEmpty();

    [Theory]
    [InlineData("[private_interfaces]\n", "lb.toml:7:2: private_interfaces: unknown section; did you mean private_interface?")]
    [InlineData("[node-health]\n", "lb.toml:7:2: node-health: unknown section; did you mean node_health?")]
    [InlineData(
        "[zzz]\n",
        "lb.toml:7:2: zzz: unknown section; expected one of private_interface, public_interface, local, node_health, "
        + "load_balancer_quorum, data_plane, connection_log, security, services")]
    [InlineData(
        "[node_health]\nchecks_timout = '5s'\n", "lb.toml:8:1: node_health.checks_timout: unknown key; did you mean checks_timeout?")]
    [InlineData(
        "[node_health]\nblacklist_after_fails = 1\n",
        "lb.toml:8:1: node_health.blacklist_after_fails: unknown key; did you mean black_list_after_fails?")]
    [InlineData(
        "[node_health]\nchecks-timeout = '5s'\n", "lb.toml:8:1: node_health.checks-timeout: unknown key; did you mean checks_timeout?")]
    [InlineData(
        "[node_health]\nclients_port = 1\n", "lb.toml:8:1: node_health.clients_port: unknown key; it belongs in [public_interface]")]
    [InlineData(
        "[node_health]\n'a b' = 1\n",
        "lb.toml:8:1: node_health.\"a b\": unknown key; expected one of checks_before_routing, checks_timeout")]
    [InlineData("[data_plane]\ntimeouts.tcp = '5s'\n", "lb.toml:8:10: data_plane.timeouts.tcp: unknown key; expected one of tcp_half_open")]
    [InlineData(
        "[data_plane]\ntimeouts = '5s'\n", "lb.toml:8:1: data_plane.timeouts: is a string; expected the section [data_plane.timeouts]")]
    [InlineData("[[node_health]]\n", "lb.toml:7:3: node_health: is given as [[node_health]]; expected [node_health] once")]
    [InlineData("[services]\nname = 'web'\n", "lb.toml:7:2: services: is a table; expected [[services]]")]
    [InlineData("[[services]]\nname = 'web'\n", "lb.toml:7:1: services[0].port: is missing; expected a port from 1 to 65535")]
    [InlineData("[[services]]\nport = 80\n", "lb.toml:7:1: services[0].name: is missing; expected a name of 1 to 253")]
    [InlineData("[[services]]\nname = 'a b'\nport = 80\n", "lb.toml:8:8: services[0].name: \"a b\" is not one; expected a name")]
    [InlineData("[[services]]\nname = 'web'\nport = 0\n", "lb.toml:9:8: services[0].port: 0 is out of range")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\nprotocol = 'http'\n",
        "lb.toml:10:12: services[0].protocol: \"http\" is not known; expected \"tcp\" or \"udp\"")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\nscheduler = 'rr'\n",
        "services[0].scheduler: \"rr\" is not known; expected \"maglev\" or \"least_load\"")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\nhash = 'ip'\n",
        "services[0].hash: \"ip\" is not known; expected \"five_tuple\" or \"source\"")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ntarget_port = '80'\n", "services[0].target_port: \"80\" is a string; expected a port")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\nforwarding = 'l2'\n", "lb.toml:10:14: services[0].forwarding: \"l2\" needs addresses")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\nforwarding = 'l3'\naddresses = ['10.0.0.9', '10.0.0.1']\n",
        "lb.toml:11:26: services[0].addresses[1]: 10.0.0.1 is a replica's own address (load_balancer_quorum.addresses)")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\nforwarding = 'l3'\naddresses = ['10.0.0.9']\ntarget_port = 8080\n",
        "lb.toml:12:15: services[0].target_port: 8080 cannot be: \"l3\" leaves packets as they are; expected 80")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\n[[services]]\nname = 'web'\nport = 81\n",
        "lb.toml:11:8: services[1].name: \"web\" is already the name of the service on line 8")]
    [InlineData(
        "[[services]]\nname = 'a'\nport = 80\n[[services]]\nname = 'b'\nport = 80\n",
        "lb.toml:12:8: services[1].port: 80 on the replica's own address is already balanced by the service \"a\"")]
    [InlineData(
        "[[services]]\nname = 'a'\nport = 80\naddresses = ['10.0.0.9']\n[[services]]\nname = 'b'\nport = 80\naddresses = ['10.0.0.8', "
        + "'10.0.0.9']\n", "services[1].port: 80 on 10.0.0.9 is already balanced by the service \"a\"")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 7070\n",
        "lb.toml:9:8: services[0].port: 7070 cannot be a service's port, because gale-lb itself listens there "
        + "(private_interface.node_port)")]
    [InlineData("[[services]]\nname = 'web'\nport = 5555\n", "gale-lb itself listens there (private_interface.api_port)")]
    [InlineData("[[services]]\nname = 'web'\nport = 9090\n", "gale-lb itself listens there (private_interface.load_balancer_port)")]
    [InlineData("[[services]]\nname = 'web'\nport = 22\n", "it is protected (data_plane.protected_ports)")]
    [InlineData("[[services]]\nname = 'git'\nport = 22\naddresses = ['10.0.0.9', '10.0.0.1']\n", "addresses that are no replica's own")]
    [InlineData(
        "[[services]]\nname = 'rtp'\nport = '10999-10000'\n",
        "lb.toml:9:8: services[0].port: \"10999-10000\" is no range of ports; expected a port from 1 to 65535, or a range of ports as "
        + "\"10000-10999\"")]
    [InlineData(
        "[[services]]\nname = 'rtp'\nport = '5000-6000'\n",
        "services[0].port: 5555 cannot be a service's port, because gale-lb itself listens there (private_interface.api_port); expected a "
        + "range without it")]
    [InlineData(
        "[[services]]\nname = 'a'\nport = '10000-10999'\n[[services]]\nname = 'b'\nport = 10500\n",
        "lb.toml:12:8: services[1].port: 10500 on the replica's own address is already balanced by the service \"a\"")]
    [InlineData(
        "[[services]]\nname = 'a'\nport = 10500\n[[services]]\nname = 'b'\nport = '10000-10999'\n",
        "lb.toml:12:8: services[1].port: 10500 on the replica's own address is already balanced by the service \"a\"")]
    [InlineData(
        "[[services]]\nname = 'rtp'\nport = '10000-10999'\ntarget_port = 65000\n",
        "lb.toml:10:15: services[0].target_port: 1000 ports from 65000 on end beyond 65535; expected at most 64536")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ncheck = 'http'\n",
        "lb.toml:10:9: services[0].check: is \"http\"; expected a table such as { type = \"http\" }")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ncheck = { type = 'ping' }\n",
        "services[0].check.type: \"ping\" is not known; expected \"tcp\" or \"http\" or \"https\"")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ncheck = { hots = 'a' }\n",
        "lb.toml:10:11: services[0].check.hots: unknown key; did you mean host?")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ncheck = { path = '/health' }\n",
        "services[0].check.type: path is for the types \"http\" and \"https\", not for \"tcp\"")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ncheck = { type = 'http', path = 'http://10.0.0.9/' }\n",
        "lb.toml:10:33: services[0].check.path: a path that begins with / expected")]
    [InlineData(
        "[[services]]\nname = 'web'\nport = 80\ncheck = { type = 'http', status = 'ok' }\n",
        "services[0].check.status: \"ok\" is not one; expected a status from 100 to 599")]
    [InlineData(
        "[[services]]\nname = 'dns'\nport = 53\nprotocol = 'udp'\ncheck = { expect = 'x' }\n",
        "services[0].check.port: a port is expected, because the service has no single TCP port")]
    [InlineData("[[nodes]]\nname = 'a'\n", "lb.toml:7:1: nodes[0].ip: is missing; expected an IP address")]
    [InlineData(
        "[[nodes]]\nname = 'a'\ndns = 'db.example'\nname_servers = ['0.0.0.0:8600']\n",
        "nodes[0].name_servers[0]: \"0.0.0.0:8600\" is not one; expected an address such as")]
    [InlineData("[[nodes]]\nname = 'a'\nfile = '/nodes'\nhold = '1m'\n", "lb.toml:10:8: nodes[0].hold: is only for dns")]
    [InlineData("[[nodes]]\nname = 'a'\nip = '10.0.0.9'\nfamily = 'ipv4'\n", "lb.toml:10:10: nodes[0].family: is only for dns")]
    [InlineData("[[nodes]]\nname = 'a'\ndns = 'db.example'\nname_servers = []\n", "lb.toml:10:16: nodes[0].name_servers: ")]
    [InlineData(
        "[[nodes]]\nname = 'a'\ndns = 'db.example'\nname_servers = ['ns.example']\n",
        "nodes[0].name_servers[0]: \"ns.example\" is not one; expected an address such as \"10.0.0.53\" or \"127.0.0.1:8600\"")]
    [InlineData(
        "[[nodes]]\nname = 'a'\ndns = '10.0.0.9'\nname_servers = ['10.0.0.53']\n",
        "lb.toml:9:7: nodes[0].dns: \"10.0.0.9\" is not one; expected a name in DNS such as \"db.example.com\"")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nip = '10.0.0.9'\nfile = '/nodes'\n",
        "lb.toml:10:8: nodes[0].file: cannot be used with ip; expected one of them")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nfile = '/nodes'\nname_servers = ['10.0.0.53']\n",
        "lb.toml:10:16: nodes[0].name_servers: is only for dns, which is missing")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nip = '127.0.0.1'\n",
        "lb.toml:9:6: nodes[0].ip: 127.0.0.1 is every machine's own address; expected the address of the node")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nip = 'fe80::9'\n",
        "lb.toml:9:6: nodes[0].ip: fe80::9 is a link-local address, which is not unique; expected another address of the node")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nip = '10.0.0.9'\n[[nodes]]\nname = 'b'\nip = '10.0.0.9'\n",
        "lb.toml:12:6: nodes[1].ip: nodes 'a' and 'b' would both serve 'default' at 10.0.0.9:8080; expected another port or address")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nip = '10.0.0.9'\nservices = ['defualt']\n",
        "lb.toml:10:13: nodes[0].services[0]: no service is named \"defualt\"; did you mean default?")]
    [InlineData(
        "[[nodes]]\nname = 'a'\nip = '10.0.0.9'\n[security]\nallowed_nodes = ['10.1.0.0/16']\n",
        "nodes[0].ip: 10.0.0.9 is in none of the networks of security.allowed_nodes; expected an address in 10.1.0.0/16")]
    [InlineData(
        "[data_plane]\nsource_addresses = ['10.0.0.1', '10.0.0.2', '10.0.0.3', '10.0.0.4', '10.0.0.5', '10.0.0.6', '10.0.0.7', "
        + "'10.0.0.8', '10.0.0.9']\n",
        "lb.toml:8:20: data_plane.source_addresses: has too many addresses; expected at most 8 of each family")]
    [InlineData("services = [1]\n", "lb.toml:7:1: load_balancer_quorum.services: unknown key")]
    public void ReadLoadBalancer_BrokenRule_IsReportedAtItsPosition(string addition, string expected)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(Interfaces + Quorum + addition);

        result.Options.Should().BeNull();
        result.Errors.Should().ContainSingle().Which.ToString().Should().Contain(expected);
    }

    [Fact]
    public void ReadLoadBalancer_AReplicasOwnAddressIsToMove_IsReportedAtItsPosition()
    {
        const string Document = Interfaces + "failover = 'arp'\naddresses = ['10.0.0.9']\n" + Quorum
            + "[data_plane]\nsource_addresses = ['10.0.0.7', '10.0.0.1']\n";

        foreach (string failover in (string[])["arp", "bgp"])
        {
            ConfigurationErrorTests.ReadLoadBalancer(Document.Replace("arp", failover, StringComparison.Ordinal)).Errors
                .Should().ContainSingle().Which.ToString().Should().Contain(
                    "lb.toml:10:33: data_plane.source_addresses[1]: 10.0.0.1 is a replica's own address (load_balancer_quorum.addresses)");
        }
    }

    [Theory]
    [InlineData("clients_port = 22\n", "lb.toml:2:16: local.clients_port: 22 cannot be a service's port")]
    [InlineData("node_port = 5555\n", "lb.toml:1:1: local.api_port: 5555 is local.node_port as well; expected three different ports")]
    [InlineData("node_port = 'x'\n", "lb.toml:2:13: local.node_port: \"x\" is a string; expected a port from 1 to 65535")]
    [InlineData("api_port = 5555\n", "lb.toml:2:1: local.api_port: unknown key; it belongs in [private_interface]")]
    public void ReadLoadBalancer_FirstGenerationWithAnError_IsReportedAtItsPosition(string addition, string expected)
    {
        string document = Local.Replace("[local]\n", "[local]\n" + addition, StringComparison.Ordinal) + Quorum;

        ConfigurationErrorTests.ReadLoadBalancer(document).Errors.Should().ContainSingle().Which.ToString().Should().StartWith(expected);
    }

    /// <summary>An address of another machine may be correct on that machine.</summary>
    [Theory]
    [InlineData(
        7070, 7070,
        "lb.toml:6:14: load_balancer_quorum.addresses[0].port: 7070 is private_interface.node_port as well; expected load_balancer_port "
        + "(9090)")]
    [InlineData(
        5555, 7070,
        "lb.toml:6:14: load_balancer_quorum.addresses[0].port: 5555 is private_interface.api_port as well; expected load_balancer_port "
        + "(9090)")]
    [InlineData(7070, 9090, null)]
    public void ReadLoadBalancer_ReplicasAtPortsOfOtherServers_AreRefusedWhereAllAre(int one, int two, string? expected)
    {
        string quorum = $"[load_balancer_quorum]\naddresses = [{{ ip = '10.0.0.1', port = {one} }}, {{ ip = '10.0.0.2', port = {two} }}]\n";

        ConfigurationErrorTests.ReadLoadBalancer(Interfaces + quorum).Errors.Select(e => e.ToString())
            .Should().Equal(expected is null ? [] : [expected]);
    }

    [Fact]
    public void ReadLoadBalancer_BothGenerations_ReportAnError()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(Local + Interfaces + Quorum);

        result.Errors.Should().ContainSingle().Which.ToString().Should().Be(
            "lb.toml:1:1: local: cannot be combined with [private_interface] (line 4); expected either [local], or [private_interface] and "
            + "[public_interface]: they define the same settings");
    }

    [Fact]
    public void ReadLoadBalancer_EmptyFile_NamesAllThatIsRequired()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer("");

        result.Errors.Select(e => e.Key).Should().Equal(
            "load_balancer_quorum.addresses", "private_interface.net_interface_private", "public_interface.net_interface_public");
        result.Errors[0].ToString().Should().StartWith(
            "lb.toml:1:1: load_balancer_quorum.addresses: is missing, there is no [load_balancer_quorum]; expected a list such as");
    }

    [Fact]
    public void ReadLoadBalancer_SeveralErrors_AreAllReportedInTheFilesOrder()
    {
        const string document = """
            [node_health]
            checks_timeout = 5
            chekcs_before_routing = 3
            [load_balancer_quorum]
            addresses = [{ ip = "10.0.0.1", port = 0 }, { ip = "x", port = 1 }]
            [public_interface]
            net_interface_public = ""
            [private_interface]
            net_interface_private = "eth0"
            node_port = 5555
            """;

        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(document);

        result.Options.Should().BeNull();
        result.Errors.Select(e => $"{e.Position} {e.Key}").Should().Equal(
            "2:18 node_health.checks_timeout",
            "3:1 node_health.chekcs_before_routing",
            "5:40 load_balancer_quorum.addresses[0].port",
            "5:52 load_balancer_quorum.addresses[1].ip",
            "7:24 public_interface.net_interface_public",
            "8:1 private_interface.api_port");
    }

    [Fact]
    public void ReadLoadBalancer_EvenNumberOfReplicas_Warns()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces
                + "[load_balancer_quorum]\naddresses = "
                + "[{ip='10.0.0.1',port=9090},{ip='10.0.0.2',port=9090},{ip='10.0.0.3',port=9090},{ip='10.0.0.4',port=9090}]");

        result.Options.Should().NotBeNull();
        result.Warnings.Should().ContainSingle().Which.ToString().Should().Be(
            "lb.toml:6:13: load_balancer_quorum.addresses: 4 replicas tolerate the loss of 1, as 3 would; expected an odd number");
    }

    [Theory]
    [InlineData(64, null)]
    [InlineData(65, "lb.toml:5:13: public_interface.addresses: has 65 addresses; expected at most 64")]
    public void ReadLoadBalancer_TooManyAddresses_IsAnError(int count, string? expected)
    {
        string addresses = string.Join(',', Enumerable.Range(1, count).Select(i => $"'203.0.113.{i}'"));

        ConfigurationErrorTests.ReadLoadBalancer($"{Interfaces}addresses = [{addresses}]\n{Quorum}").Errors.Select(e => e.ToString())
            .Should().Equal(expected is null ? [] : [expected]);
    }

    [Theory]
    [InlineData(512, null)]
    [InlineData(513, "lb.toml:1544:8: services[512].name: there are 513 services; expected at most 512")]
    public void ReadLoadBalancer_TooManyServices_IsOneError(int count, string? expected)
    {
        string services = string.Concat(Enumerable.Range(0, count).Select(i => $"[[services]]\nname = 's{i}'\nport = {10_000 + i}\n"));

        ConfigurationErrorTests.ReadLoadBalancer(Interfaces + Quorum + services).Errors.Select(e => e.ToString())
            .Should().Equal(expected is null ? [] : [expected]);
    }

    [Theory]
    [InlineData("[[services]]\nname = 'h3'\nport = 443\nprotocol = 'udp'\n", "services[0].port")]
    [InlineData("[[services]]\nname = 'h3'\nport = '400-500'\nprotocol = 'udp'\n", "services[0].port")]
    [InlineData("[[services]]\nname = 'h3'\nport = 443\nprotocol = 'udp'\nhash = 'source'\n", null)]
    [InlineData("[[services]]\nname = 'h3'\nport = 443\nprotocol = 'udp'\nhash = 'five_tuple'\n", null)]
    [InlineData("[[services]]\nname = 'web'\nport = 443\n", null)]
    [InlineData("[[services]]\nname = 'dns'\nport = 53\nprotocol = 'udp'\n", null)]
    public void ReadLoadBalancer_QuicWithoutAChoiceOfHash_Warns(string services, string? key)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(Interfaces + Quorum + services);

        result.Options.Should().NotBeNull();
        result.Warnings.Select(w => $"{w.Key} {w.Detail[^15..]}").Should().Equal(key is null ? [] : [$"{key} hash = \"source\""]);
    }

    [Fact]
    public void ReadLoadBalancer_ReplicasOnOneMachine_Warns()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces
                + "[load_balancer_quorum]\naddresses = [{ip='10.0.0.1',port=9090},{ip='10.0.0.1',port=9091},{ip='10.0.0.3',port=9090}]");

        result.Warnings.Select(w => w.Key).Should().Equal(["load_balancer_quorum.addresses[1]"], "each of them listens on its own port");
    }

    [Fact]
    public void ReadLoadBalancer_RemovedKey_SaysToDeleteIt()
    {
        ConfigurationResult<LoadBalancerOptions> result =
            ConfigurationErrorTests.ReadLoadBalancer($"{Interfaces}{Quorum}consensus = 'dotnext'");

        result.Errors.Select(e => $"{e.Key} {e.Detail}").Should().Equal(
            "load_balancer_quorum.consensus unknown key; it had no effect and was removed, so delete this line");
    }

    [Theory]
    [InlineData("arp", 1, "so no replica answers at 192.0.2.2; move the key into a service")]
    [InlineData("none", 0, "replaces this service")]
    public void ReadLoadBalancer_MovingAddressOfNoService_IsNamed(string failover, int unused, string warning)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            $"{Interfaces}failover = '{failover}'\naddresses = ['192.0.2.2']\n{Quorum}[[services]]\nname = 'web'\nport = 443\n");

        result.Options!.UnusedAddresses.Should().HaveCount(unused);
        result.Warnings.Should().ContainSingle(w => w.Key == "public_interface.addresses").Which.Detail.Should().EndWith(warning);
    }

    [Fact]
    public void ReadLoadBalancer_KeysThatHaveNoEffect_Warn()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces + "clients_port = 9000\nprotocols = ['udp']\n" + Quorum
            + "[data_plane]\nsource_nat = 'off'\nsource_addresses = ['10.0.0.7']\n[[services]]\nname = 'web'\nport = 443\n");

        result.Options!.Services.Select(s => s.Name).Should().Equal("web");
        result.Warnings.Select(w => $"{w.Key} {w.Detail}").Should().Equal(
            "public_interface.clients_port is not used, because [[services]] replaces this service",
            "public_interface.protocols is not used, because [[services]] replaces this service",
            "data_plane.source_addresses is not used, because source_nat is \"off\"");
    }

    [Theory]
    [InlineData("protocol = 'udp'", "only TCP has a PROXY protocol header; expected protocol = \"tcp\", or nothing")]
    [InlineData(
        "forwarding = 'l3'\naddresses = ['203.0.113.10']",
        "only \"l4\" hides the client's address from nodes; expected forwarding = \"l4\", or nothing")]
    public void ReadLoadBalancer_ProxyProtocolThatNobodyNeeds_IsRefused(string with, string message)
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces + Quorum + $"[[services]]\nname = 'a'\nport = 53\nproxy_protocol = true\n{with}\n");

        result.Errors.Should().ContainSingle().Which.ToString().Should().Contain(message);
    }

    [Theory]
    [InlineData("'198.51.100.0/24'", "allow: \"198.51.100.0/24\" is a string; expected a list of networks such as [\"198.51.100.0/24\"]")]
    [InlineData("['198.51.100.7/24']", "allow[0]: \"198.51.100.7/24\" has bits set beyond /24; expected \"198.51.100.0/24\"")]
    [InlineData(
        "['198.51.100.7']", "allow[0]: \"198.51.100.7\" is not a network; expected a network such as \"10.0.0.0/8\" or \"2001:db8::/32\"")]
    [InlineData(
        "['::ffff:198.51.100.0/120']",
        "allow[0]: \"::ffff:198.51.100.0/120\" is an IPv4 network in IPv6 form; expected \"198.51.100.0/24\"")]
    [InlineData("['::/0', '0.0.0.0/0', '::/0']", "allow[2]: ::/0 is listed twice (item 1 is the same); expected every one once")]
    [InlineData(null, "allow: has 129 networks; expected at most 128")]
    public void ReadLoadBalancer_BadNetworksOfClients_AreOneError(string? networks, string message)
    {
        networks ??= $"[{string.Join(',', Enumerable.Range(0, ServiceDefinition.AllowMax + 1).Select(n => $"'10.0.{n}.0/24'"))}]";

        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces + Quorum + $"[[services]]\nname = 'a'\nport = 53\nallow = {networks}\n");

        result.Errors.Should().ContainSingle().Which.ToString().Should().EndWith(message);
    }

    [Fact]
    public void ReadNode_MoreServicesThanReplicasTake_IsReportedWithTheLimit()
    {
        string names = string.Join(", ", Enumerable.Range(0, 513).Select(i => $"'s{i}'"));

        ConfigurationResult<NodeOptions> result = ConfigurationFile.ReadNode(
            "node.toml", Encoding.UTF8.GetBytes($"[load_balancer]\naddresses = [{{ ip = '10.0.0.1' }}]\n[node]\nservices = [{names}]\n"));

        result.Errors.Should().ContainSingle().Which.ToString()
            .Should().Contain("node.services: names 513 services; expected at most 512, or none for all");
    }

    [Fact]
    public void ReadLoadBalancer_SamePortOtherProtocol_IsAllowed()
    {
        ConfigurationErrorTests.ReadLoadBalancer(
            Interfaces + Quorum
                + "[[services]]\nname='a'\nport=53\n[[services]]\nname='b'\nport=53\nprotocol='udp'\n").Errors.Should().BeEmpty();
    }

    [Theory]
    [InlineData("[private_interface]\nnet_interface_private = 'eth0'\n")]
    [InlineData("[private_interface]\nnet_interface_private = 'eth0'\n[public_interface]\nclients_port = 80\n")]
    [InlineData("[local]\nnet_interface_nodes = 'eth0'\n")]
    public void ReadLoadBalancer_WithoutAPublicInterface_IsForWitnesses(string interfaces)
    {
        string document = interfaces
            + "[load_balancer_quorum]\naddresses = [{ ip = '10.0.0.1', port = 9090 }, { ip = '10.0.0.2', port = 9090 }, { ip = "
            + "'10.0.0.3', port = 9090 }]\n";

        ConfigurationErrorTests.ReadLoadBalancer(document + "role = 'witness'\n").Errors.Should().BeEmpty();
        ConfigurationErrorTests.ReadLoadBalancer(document + "role = 'balancer'\n").Errors.Should().ContainSingle().Which.Key
            .Should().Contain("net_interface_");
    }

    [Fact]
    public void ReadNode_TwoChecks_AreRefused()
    {
        ConfigurationResult<NodeOptions> result = ConfigurationFile.ReadNode(
            "node.toml", "load_balancer.addresses = [{ ip = '10.0.0.1' }]\n[health_check]\nhttp = 'http://127.0.0.1/'\ntcp = 80\n"u8);

        result.Errors.Should().ContainSingle().Which.ToString().Should().Be(
            "node.toml:3:8: health_check.http: cannot be combined with tcp; expected one of tcp, http, exec, unit and process");
    }

    [Fact]
    public void ReadNode_TwoSourcesOfLoad_AreRejected()
    {
        ConfigurationResult<NodeOptions> result = ConfigurationFile.ReadNode(
            "node.toml", "load_balancer.addresses = [{ ip = '10.0.0.1' }]\n[load]\nhttp = 'http://127.0.0.1/'\nexec = ['/bin/load']\n"u8);

        result.Errors.Should().ContainSingle().Which.ToString().Should().Be(
            "node.toml:4:8: load.exec: cannot be combined with http; expected one of http and exec");
    }

    [Fact]
    public void ReadLoadBalancer_NotToml_NamesLineColumnAndKey()
    {
        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer("[node_health]\nchecks_timeout = 5s\n");

        result.Errors.Should().ContainSingle().Which.ToString().Should().Be(
            "lb.toml:2:18: node_health.checks_timeout: 5s is not a value; expected a string in quotation marks (\" or '), "
            + "a number (64 bits, no leading zeros), true or false, [ or {");
    }

    [Fact]
    public void LoadLoadBalancer_FilesThatAreNone_ReportAnError()
    {
        string directory = Directory.CreateTempSubdirectory("galelb-configuration-").FullName;
        try
        {
            string missing = Path.Combine(directory, "missing.toml");
            string large = Path.Combine(directory, "large.toml");
            File.WriteAllText(large, new string('#', ConfigurationFile.BytesMax + 1));

            ConfigurationFile.LoadLoadBalancer(missing).Errors.Should().ContainSingle()
                .Which.ToString().Should().Match($"{missing}: no such file; *(--config FILE)* /etc/gale-lb/lb.toml, * configs/lb.toml");
            ConfigurationFile.LoadNode(missing).Errors.Should().ContainSingle()
                .Which.ToString().Should().Match($"{missing}: no such file; * /etc/gale-node/node.toml, * configs/node.toml");
            ConfigurationFile.LoadLoadBalancer(directory).Errors.Should().ContainSingle()
                .Which.ToString().Should().Be($"{directory}: is a directory; expected a configuration file");
            ConfigurationFile.LoadLoadBalancer(large).Errors.Should().ContainSingle()
                .Which.ToString().Should().Be($"{large}: is larger than 1 MiB; expected a configuration file");
            ConfigurationFile.LoadNode(large).Errors.Should().ContainSingle()
                .Which.ToString().Should().Be($"{large}: is larger than 1 MiB; expected a configuration file");
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
