using System.Net;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Tests;

/// <summary>Tests the options that valid files give.</summary>
public sealed class ConfigurationValueTests
{
    private const string Interfaces =
        "[private_interface]\nnet_interface_private = 'eth0'\n[public_interface]\nnet_interface_public = 'eth1'\n";
    private const string Quorum = "[load_balancer_quorum]\naddresses = [{ ip = '10.0.0.1', port = 9090 }]\n";

    [Fact]
    public void ReadLoadBalancer_TwoProtocols_GiveTwoServices()
    {
        ConfigurationResult<LoadBalancerOptions> result =
            ConfigurationErrorTests.ReadLoadBalancer(Interfaces + "clients_port = 53\nprotocols = ['udp', 'tcp']\n" + Quorum);

        result.Options!.Services.Select(s => (s.Name, s.Protocol, s.Port, s.TargetPort)).Should().Equal(
            ("default", Protocol.Udp, (ushort)53, (ushort)53), ("default-tcp", Protocol.Tcp, (ushort)53, (ushort)53));
    }

    [Fact]
    public void ReadLoadBalancer_CheckAndNodes_KeepWhatIsWritten()
    {
        LoadBalancerOptions options = ConfigurationErrorTests.ReadLoadBalancer(Interfaces + Quorum + """
            [[services]]
            name = "pg"
            port = 5432
            check = { type = "https", port = 8008, path = "/primary", host = "pg.example", verify = false, status = 200, drain_status = 503, interval = "1s", timeout = "500ms", rise = 1, fall = 2 }
            [[services]]
            name = "cache"
            port = 6379
            [services.check]
            send = "PING\r\n"
            expect = "+PONG"
            [[services]]
            name = "plain"
            port = 80
            check = {}
            [[nodes]]
            name = "db-1"
            ip = "10.0.0.21"
            port = 5433
            weight = 50
            max_connections = 500
            services = ["pg", "cache"]
            [[nodes]]
            name = "api"
            dns = "_api._tcp.example.com"
            name_servers = ["10.0.0.53", "[::1]:8600", "fd00::53"]
            services = ["plain"]
            [[nodes]]
            name = "web"
            dns = "web.example.com"
            family = "ipv6"
            hold = "30s"
            [[nodes]]
            name = "other"
            file = "/etc/gale-lb/nodes"
            port = 81
            max_connections = 9
            """).Options!;

        options.Services.Select(service => service.HealthCheck).Should().Equal(
            new ServiceCheck
            {
                Type = CheckType.Https,
                Port = 8008,
                Path = "/primary",
                Host = "pg.example",
                Verify = false,
                StatusFirst = 200,
                StatusLast = 200,
                DrainStatus = 503,
                IntervalMs = 1000,
                TimeoutMs = 500,
                Rise = 1,
                Fall = 2,
            },
            new ServiceCheck { Send = "PING\r\n", Expect = "+PONG" },
            null);
        options.Nodes.Should().Equal(
            new NodeDefinition("db-1", IPAddress.Parse("10.0.0.21"), 5433, 50, ["cache", "pg"]) { MaxConnections = 500 });
        options.NodeSources.Should().BeEquivalentTo(
        [
            new NodeSource(
                "api", "_api._tcp.example.com",
                [IPEndPoint.Parse("10.0.0.53:53"), IPEndPoint.Parse("[::1]:8600"), IPEndPoint.Parse("[fd00::53]:53")], 0, 100, ["plain"]),
            new NodeSource("web", "web.example.com", [], 0, 100, [])
            {
                UsesMachineServers = true,
                Family = SourceFamily.IPv6,
                HoldMs = 30_000,
            },
            new NodeSource("other", "/etc/gale-lb/nodes", [], 81, 100, []) { MaxConnections = 9 },
        ]);
    }

    [Fact]
    public void ReadLoadBalancer_Services_KeepWhatIsWritten()
    {
        const string services = """
            [[services]]
            name = "web"
            addresses = ["203.0.113.10", "2001:db8::10"]
            port = 443
            forwarding = "l3"
            hash = "source"
            [[services]]
            name = "dns"
            port = 53
            protocol = "udp"
            target_port = 5353
            [[services]]
            name = "mail"
            port = 25
            proxy_protocol = true
            allow = ["198.51.100.0/24", "2001:db8::/32"]
            slow_start = "30s"
            """;

        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(Interfaces + Quorum + services);

        result.Errors.Should().BeEmpty();
        result.Options!.Services.Should().BeEquivalentTo(
            [
                new ServiceDefinition(
                    "web", [IPAddress.Parse("203.0.113.10"), IPAddress.Parse("2001:db8::10")], 443, Protocol.Tcp, ForwardingMode.L3,
                    HashPolicy.Source, 443),
                new ServiceDefinition(
                    "dns", [], 53, Protocol.Udp, ForwardingMode.L4, HashPolicy.FiveTuple, 5353) { TargetPortSet = true },
                new ServiceDefinition("mail", [], 25, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 25)
                {
                    ProxyProtocol = true,
                    SlowStartMs = 30_000,
                    Allow = [new ClientPrefix(IPAddress.Parse("198.51.100.0"), 24), new ClientPrefix(IPAddress.Parse("2001:db8::"), 32)],
                },
            ],
            o => o.WithStrictOrdering());
    }

    [Fact]
    public void ReadLoadBalancer_EveryKeyGiven_IsKept()
    {
        const string document = """
            [private_interface]
            node_port = 1001
            api_port = 1002
            load_balancer_port = 1003
            net_interface_private = "priv0"
            [public_interface]
            net_interface_public = "pub0"
            clients_port = 1004
            addresses = ["203.0.113.1"]
            failover = "arp"
            without_quorum = "keep"
            forwarding = "l2"
            protocols = ["udp"]
            [node_health]
            checks_before_routing = 4
            checks_timeout = "1m30s"
            black_list_after_fails = -1
            black_list_expiry = "2h"
            min_routable = 2
            max_eject_share = 1.0
            flow_grace = "0s"
            forget_after = "7d"
            [load_balancer_quorum]
            enforce_single_configuration = true
            role = "witness"
            addresses = [{ ip = "fd00::1", port = 1003 }, { ip = "fd00::2", port = 1003 }, { ip = "fd00::3", port = 1003 }]
            data_directory = "/srv/lb"
            failover_time = "2s"
            election_timeout = "1s"
            heartbeat_interval = "100ms"
            lease_reads = true
            join_only = true
            auto_join = true
            auto_reload = true
            [data_plane]
            xdp_mode = "generic"
            established_flows = 2048
            half_open_flows = 1024
            source_nat = "on"
            source_addresses = ["10.0.0.7"]
            on_node_failure = "drop"
            on_no_nodes = "drop"
            on_exit = "keep"
            dead_man = "10m"
            protected_ports = []
            clamp_mss = true
            shared_machines = true
            tunnel_sources = ["10.99.0.0/16", "fd99::/64"]
            pin_path = "/sys/fs/bpf/other"
            timeouts = { tcp_half_open = "1s", tcp_established = "2s", tcp_closing = "3s", tcp_time_wait = "4s", tcp_reset = "5s", udp = "6s", udp_one_way = "7s" }
            [connection_log]
            output = "stdout"
            format = "json"
            recent_records = 2000
            [security]
            ca = "/ca"
            certificate = "cert"
            key = "/key"
            api_token_file = "/api"
            node_token_file = "/node"
            allowed_nodes = ["10.0.0.0/8", "fd00::/8", "0.0.0.0/0"]
            """;

        ConfigurationResult<LoadBalancerOptions> result = ConfigurationErrorTests.ReadLoadBalancer(document);

        result.Errors.Should().BeEmpty();
        result.Warnings.Should().BeEmpty();
        LoadBalancerOptions options = result.Options!;
        options.PrivateInterface.Should().Be(new PrivateInterfaceOptions(1001, 1002, 1003, "priv0"));
        options.PublicInterface.Should().Be(new PublicInterfaceOptions("pub0", AddressFailover.Arp, QuorumLoss.Keep));
        options.ConnectionLog.Should().Be(
            new ConnectionLogOptions { Output = RecordOutput.StandardOutput, Format = RecordFormat.Json, RecentRecords = 2000 });
        options.NodeHealth.Should().Be(new NodeHealthSettings
        {
            ChecksBeforeRouting = 4,
            ChecksTimeoutMs = 90_000,
            BlackListAfterFails = -1,
            BlackListExpiryMs = 7_200_000,
            MinRoutable = 2,
            MaxEjectSharePermille = 1000,
            FlowGraceMs = 0,
            ForgetAfterMs = 604_800_000,
        });
        options.Quorum.Should().BeEquivalentTo(new LoadBalancerQuorumOptions
        {
            EnforceSingleConfiguration = true,
            Addresses = [.. new[] { "fd00::1", "fd00::2", "fd00::3" }.Select(ip => new ReplicaAddress(IPAddress.Parse(ip), 1003))],
            DataDirectory = "/srv/lb",
            ElectionTimeout = TimeSpan.FromSeconds(1),
            HeartbeatInterval = TimeSpan.FromMilliseconds(100),
            FailoverTime = new(2000),
            HasElectionTimeout = true,
            HasHeartbeatInterval = true,
            LeaseReads = true,
            JoinsOnly = true,
            AutoJoin = true,
            AutoReload = true,
            IsWitness = true,
        });
        options.DataPlane.Should().BeEquivalentTo(new ForwardingOptions
        {
            XdpMode = XdpMode.Generic,
            EstablishedFlows = 2048,
            HalfOpenFlows = 1024,
            Timeouts = new FlowTimeoutOptions
            {
                SynSent = TimeSpan.FromSeconds(1),
                SynReceived = TimeSpan.FromSeconds(1),
                Established = TimeSpan.FromSeconds(2),
                Fin = TimeSpan.FromSeconds(3),
                TimeWait = TimeSpan.FromSeconds(4),
                Closed = TimeSpan.FromSeconds(5),
                Udp = TimeSpan.FromSeconds(6),
                UdpOneWay = TimeSpan.FromSeconds(7),
            },
            SourceAddresses = [IPAddress.Parse("10.0.0.7")],
            OnNodeFailure = RefusalPolicy.Drop,
            OnNoNodes = RefusalPolicy.Drop,
            ForwardAfterStop = Timeout.InfiniteTimeSpan,
            DeadMan = TimeSpan.FromMinutes(10),
            ProtectedPorts = [],
            PinPath = "/sys/fs/bpf/other",
            ClampMss = true,
            SharedMachines = true,
            TunnelSources = [IPNetwork.Parse("10.99.0.0/16"), IPNetwork.Parse("fd99::/64")],
        });
        options.Security.Should().BeEquivalentTo(new LoadBalancerSecurityOptions
        {
            CaFile = "/ca",
            CertificateFile = "cert",
            KeyFile = "/key",
            ApiTokenFile = "/api",
            NodeTokenFile = "/node",
            AllowedNodes = [IPNetwork.Parse("10.0.0.0/8"), IPNetwork.Parse("fd00::/8"), IPNetwork.Parse("0.0.0.0/0")],
        });
        options.Services.Should().ContainSingle().Which.Should().BeEquivalentTo(new ServiceDefinition(
            "default", [IPAddress.Parse("203.0.113.1")], 1004, Protocol.Udp, ForwardingMode.L2, HashPolicy.FiveTuple, 1004));
    }

    [Fact]
    public void ReadNode_EveryKeyGiven_IsKept()
    {
        const string document = """
            [load_balancer]
            addresses = [{ ip = "10.0.0.1" }, { hostname = "lb-0.local", port = 8082 }, { ip = "fd00::1", port = 1 }]
            [node]
            name = "node-1"
            ip = "10.0.0.11"
            second_ip = "fd00::11"
            service_port = 8000
            weight = 0
            max_connections = 500
            services = ["web", "dns"]
            [health_check]
            exec = ["/bin/check", "-v", "-v"]
            interval = "1s"
            timeout = "1s"
            fall = 3
            [load]
            http = "http://127.0.0.1:8080/load"
            [forwarding]
            mode = "l2"
            addresses = ["203.0.113.1"]
            device = "dummy0"
            [security]
            ca = "/ca"
            certificate = "/cert"
            key = "/key"
            node_token_file = "/token"
            """;

        ConfigurationResult<NodeOptions> result = ConfigurationFile.ReadNode("node.toml", Encoding.UTF8.GetBytes(document));

        result.Errors.Should().BeEmpty();
        NodeOptions options = result.Options!;
        options.LoadBalancers.Should().Equal(
            new LoadBalancerAddress("10.0.0.1", 7070), new LoadBalancerAddress("lb-0.local", 8082), new LoadBalancerAddress("fd00::1", 1));
        options.LoadBalancers[2].ToString().Should().Be("[fd00::1]:1");
        options.Node.Should().BeEquivalentTo(
            new NodeIdentityOptions
            {
                Name = "node-1",
                Ip = IPAddress.Parse("10.0.0.11"),
                SecondIp = IPAddress.Parse("fd00::11"),
                ServicePort = 8000,
                MaxConnections = 500,
                Services = ["web", "dns"],
            });
        options.HealthCheck.Should().BeEquivalentTo(
            new HealthCheckOptions
            {
                Exec = ["/bin/check", "-v", "-v"],
                Interval = TimeSpan.FromSeconds(1),
                Timeout = TimeSpan.FromSeconds(1),
                Fall = 3,
            });
        options.Load.Http.Should().Be(new Uri("http://127.0.0.1:8080/load"));
        options.Load.CountsConnections.Should().BeFalse();
        options.Forwarding.Should().BeEquivalentTo(
            new NodeForwardingOptions { Mode = NodeForwardingMode.L2, Addresses = [IPAddress.Parse("203.0.113.1")], Device = "dummy0" });
        options.Security.Should().Be(
            new NodeSecurityOptions { CaFile = "/ca", CertificateFile = "/cert", KeyFile = "/key", NodeTokenFile = "/token" });
    }

    [Theory]
    [InlineData("tcp = 8080", null, 8080)]
    [InlineData("tcp = '127.0.0.1:81'", "127.0.0.1", 81)]
    [InlineData("tcp = '[::1]:82'", "::1", 82)]
    public void ReadNode_TcpCheck_TakesPortOrAddress(string line, string? address, int port)
    {
        ConfigurationResult<NodeOptions> result = ConfigurationFile.ReadNode(
            "node.toml", Encoding.UTF8.GetBytes($"load_balancer.addresses = [{{ ip = '10.0.0.1' }}]\n[health_check]\n{line}"));

        result.Options!.HealthCheck.Tcp.Should().Be(new TcpCheckTarget(address is null ? null : IPAddress.Parse(address), (ushort)port));
    }
}
