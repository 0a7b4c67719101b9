using GaleLb.Configuration.Options;
using GaleLb.State.Services;

namespace GaleLb.Cli.Tests.Import;

/// <summary>Imports files in the forms in which people write and post them.</summary>
public sealed class ImportCommandTests
{
    internal const string Keepalived =
        """
        ! Configuration File for keepalived
        $VIP=203.0.113.10
        global_defs {
           notification_email { admin@example.com }
           router_id LVS_1		# a name
        }
        vrrp_instance VI_1
        {
        	state MASTER
        	interface ens3
        	virtual_router_id 51
        	authentication {
        		auth_type PASS
        		auth_pass "se!cret"
        	}
        	virtual_ipaddress {
        		203.0.113.10/24 dev ens3 label ens3:1
        		203.0.113.11/24
        		2001:db8::10/64
        	}
        	notify_master "/etc/keepalived/master.sh"
        }
        virtual_server ${VIP} 80 {
            delay_loop 6
            lb_algo wlc
            lb_kind DR
            persistence_timeout 0
            protocol TCP
            sorry_server 10.0.0.99 80
            real_server 10.0.0.1 80 {
                weight 1
                HTTP_GET {
                    url {
                      path /health?full=1
                      status_code 200
                    }
                    connect_timeout 3
                    nb_get_retry 3
                }
            }
            real_server 10.0.0.2 80 { weight 1 }
        }
        include conf.d/*.conf
        """;

    private const string Included =
        """
        virtual_server_group dns {
            2001:db8::10 53
            fwmark 7
        }
        virtual_server group dns {
            lvs_sched sh
            lvs_method NAT
            protocol UDP
            real_server 2001:db8:1::1 5353 {
                MISC_CHECK { misc_path "/usr/bin/dig @::1 example.com" }
            }
        }
        """;

    internal const string Haproxy =
        """
        global
            log /dev/log local0
        defaults
            mode http
            timeout check 5s
        listen stats
            bind :8404
            stats enable
        listen galera 192.0.2.10:3306
        	mode tcp
        	balance leastconn
        	option mysql-check user haproxy
        	default-server inter 1s fall 3 slowstart 30s
        	server db1 10.0.0.1:3306 check weight 10 maxconn 200
        	server db2 10.0.0.2:3306 check weight 5   # older
        	server db3 10.0.0.3:3306 check backup
        frontend https
            mode tcp
            bind *:443,[2001:db8::10]:443
            tcp-request inspect-delay 5s
            use_backend other if { req_ssl_sni -i other.example.com }
            default_backend "web servers"
        frontend plain
            bind *:80
            default_backend "web servers"
        backend "web servers"
            mode tcp
            option httpchk GET /ready HTTP/1.1\r\nHost:\ example.com
            http-check disable-on-404
            server web-1 web-1.example.com:8443 check port 8080 send-proxy
        """;

    internal const string Ipvsadm =
        """
        -A -t 203.0.113.10:443 -s wrr -p 300
        -a -t 203.0.113.10:443 -r 10.0.0.1:8443 -m -w 3000
        -a -t 203.0.113.10:443 -r 10.0.0.2:8443 -m -w 1500
        -A -u [2001:db8::10]:443 -s rr
        -a -u [2001:db8::10]:443 -r [2001:db8:1::1]:443 -i -w 1
        -A -f 5 -s rr
        -a -f 5 -r 10.0.0.1:0 -g -w 1
        """;

    [Fact]
    public async Task Import_Keepalived_KeepsServicesChecksAndAddresses()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("keepalived.conf", Keepalived), ("conf.d/dns.conf", Included));

        files.Options.PublicInterface.InterfaceName.Should().Be("ens3");
        files.Options.PublicInterface.Failover.Should().Be(AddressFailover.Arp);
        files.Options.Services.Select(ImportedFiles.Describe).Should().Equal(
            "tcp-80 203.0.113.10 Tcp/80>80 L2 Maglev FiveTuple", "udp-53 2001:db8::10 Udp/53>5353 L4 Maglev Source");
        files.Options.Nodes.Select(ImportedFiles.Describe).Should().Equal(
            "10.0.0.1 10.0.0.1:0 100 tcp-80", "10.0.0.2 10.0.0.2:0 100 tcp-80", "10.0.0.99 10.0.0.99:0 100 tcp-80",
            "2001-db8-1--1 2001:db8:1::1:0 100 udp-53");
        files.Options.Services[0].BackupNodes.Should().Equal("10.0.0.99");
        files.Options.Services[0].HealthCheck.Should().Be(
            new ServiceCheck
            {
                Type = CheckType.Http,
                Path = "/health?full=1",
                StatusLast = 200,
                IntervalMs = 3_000,
                TimeoutMs = 3_000,
                Rise = 1,
                Fall = 4,
            });
    }

    [Fact]
    public async Task Import_Keepalived_ListsWhatIsDifferent()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("keepalived.conf", Keepalived), ("conf.d/dns.conf", Included));

        files.ShouldHaveNotes(
            "5: NAT: ",
            "4: notification_email: ",
            "7: advert_int: ",
            "7: VI_1: it tracks no script",
            "18: 203.0.113.11: no service",
            "21: this program runs as root",
            "25: scheduler wlc: ",
            "7: to do: 192.0.2.1 stands for",
            "7: to do: prefer: ",
            "7: to do: a pair",
            "18: to do: 203.0.113.0/24: ",
            "21: to do: each replica needs this program",
            "21: to do: galectl has not read this program",
            "21: to do: a script must begin with",
            "3: must be resolved: firewall mark 7",
            "10: must be resolved: MISC_CHECK: ",
            "29: must be resolved: 10.0.0.99 has no check*line 41");
    }

    [Fact]
    public async Task Import_Haproxy_KeepsTcpProxies()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", Haproxy));

        files.Options.Services.Select(ImportedFiles.Describe).Should().Equal(
            "galera 192.0.2.10 Tcp/3306>3306 L4 LeastConnections FiveTuple", "https  Tcp/443>8443 L4 RoundRobin FiveTuple",
            "https-2 2001:db8::10 Tcp/443>8443 L4 RoundRobin FiveTuple");
        files.Options.Services.Select(service => service.ProxyProtocol).Should().Equal(false, true, true);
        files.Options.Services[0].BackupNodes.Should().Equal("db3");
        files.Options.Services.Select(service => service.SlowStartMs).Should().Equal(30_000, 0, 0);
        files.Options.Services[0].Nodes.ToString().Should().Be("db1=10,db2=5,db3=1");
        files.Options.Nodes.Select(node => node.MaxConnections).Should().Equal(200, 0, 0);
        files.Options.Services[0].HealthCheck.Should().Be(
            new ServiceCheck { Type = CheckType.MySql, User = "haproxy", IntervalMs = 1_000, TimeoutMs = 5_000 });
        files.Options.Services[1].HealthCheck.Should().Be(
            new ServiceCheck
            {
                Type = CheckType.Http,
                Port = 8080,
                Path = "/ready",
                Host = "example.com",
                DrainStatus = 404,
                TimeoutMs = 5_000
            });
        files.ShouldHaveNotes(
            "6: listen stats has no servers",
            "30: send-proxy: ",
            "9: to do: 192.0.2.10",
            "21: must be resolved: use_backend other: ",
            "23: must be resolved: frontend plain has mode http",
            "19: must be resolved: https-2: GaleLB does not translate");
    }

    /// <summary>The header of the client's proxy reaches the server, which expects one.</summary>
    [Fact]
    public async Task Import_HaproxyReceivesTheProxyHeader_AddsNoSecondOne()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg",
            """
            listen mail
                mode tcp
                bind 203.0.113.10:25 accept-proxy
                server mail-1 10.0.0.1:25 send-proxy-v2
            """));

        files.Options.Services.Select(service => service.ProxyProtocol).Should().Equal(false);
    }

    [Fact]
    public async Task Import_Ipvsadm_KeepsServices()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("rules", Ipvsadm));

        files.Options.Services.Select(ImportedFiles.Describe).Should().Equal(
            "tcp-443 203.0.113.10 Tcp/443>8443 L4 RoundRobin FiveTuple", "udp-443 2001:db8::10 Udp/443>443 L3 Maglev Source");
        files.Options.Services[0].Nodes.ToString().Should().Be("10.0.0.1=1000,10.0.0.2=500");
        files.Options.Services[0].Persistence.Should().Be(new Persistence(300_000) { DuringDrain = true });
        files.ShouldHaveNotes("1: NAT: ", "4: UDP port 443: ", "6: must be resolved: firewall mark 5");
    }

    /// <summary>Many pairs have a page for errors on the balancers themselves.</summary>
    [Fact]
    public async Task Import_ServerThatGaleLbRejects_IsLeftOutAndNoted()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(
            ("keepalived.conf", "virtual_server 203.0.113.10 80 {\n sorry_server 127.0.0.1 80\n real_server 10.0.0.1 80 {\n }\n}\n"));

        files.Options.Nodes.Select(node => node.Name).Should().Equal("10.0.0.1");
        files.Options.Services[0].BackupNodes.Should().BeEmpty();
        files.ShouldHaveNotes("1: NAT: ", "2: must be resolved: the server 127.0.0.1 was left out: ");
    }

    [Fact]
    public async Task Import_HaproxyThatChecksRedis_KeepsTheTexts()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", """
            listen redis
             bind :6379
             option tcp-check
             tcp-check send PING\r\n
             tcp-check expect string +PONG
             server a 10.0.0.1 check
            """));

        files.Notes.Should().BeEmpty();
        files.Options.Services[0].HealthCheck.Should().Be(new ServiceCheck { Send = "PING\r\n", Expect = "+PONG", TimeoutMs = 2_000 });
    }

    [Fact]
    public async Task Import_HaproxyWithResolvers_AsksTheSameNameServers()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", """
            resolvers consul
             nameserver one 127.0.0.1:8600
             nameserver two udp@[fd00::53]:53
             hold valid 5s
            listen web
             bind :80
             server-template app 1-5 _web._tcp.service.consul resolvers consul resolve-prefer ipv4 check
             server-template spare 2 spare.example.com:8080 resolvers consul check backup
             server db db.example.com:5432 check resolvers elsewhere
            """));

        files.Notes.Should().BeEmpty();
        files.Options.NodeSources.Should().OnlyContain(source => source.IsDns);
        files.Options.NodeSources.Select(s => $"{s.Name} {s.Location} {s.Port} {string.Join(',', s.NameServers)}").Should().Equal(
            "app _web._tcp.service.consul 0 127.0.0.1:8600,[fd00::53]:53", "spare spare.example.com 8080 127.0.0.1:8600,[fd00::53]:53",
            "db db.example.com 5432 ");
        files.Options.Services[0].BackupNodes.Should().Equal("spare-*");
    }

    [Fact]
    public async Task Import_HaproxyWithSeveralProgramsOnAServer_DefinesANodeForEach()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", """
            listen web
             bind :80
             server app 10.0.0.1:8001 check
             server app 10.0.0.1:8002 check
             server c 10.0.0.2:80 check
            listen smtp
             bind :25
             server app 10.0.0.1:25 check
             server c 10.0.0.2:25 check
            """));

        files.Notes.Should().BeEmpty();
        files.Options.Nodes.Select(ImportedFiles.Describe).Should().Equal(
            "app 10.0.0.1:8001 100 smtp,web", "10.0.0.1 10.0.0.1:8002 100 web", "c 10.0.0.2:0 100 smtp,web");
    }

    [Theory]
    [InlineData("9090", "9091 5555 7070")]
    [InlineData("5555", "9090 5556 7070")]
    [InlineData("7070-7071", "9090 5555 7072")]
    public async Task Import_ServiceOnAPortOfGaleLb_MovesThatPort(string port, string expected)
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", $"listen web\n bind *:{port}\n server a 10.0.0.1\n"));

        PrivateInterfaceOptions ports = files.Options.PrivateInterface;
        $"{ports.LoadBalancerPort} {ports.ApiPort} {ports.NodePort}".Should().Be(expected);
    }

    [Fact]
    public async Task Import_ServiceThatGaleLbRejects_IsLeftOutAndNoted()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(
            ("haproxy.cfg",
                "listen ssh\n bind *:22\n server a 10.0.0.1\nlisten web\n bind *:80\n server a 10.0.0.1\nlisten again\n bind :80\n server "
                + "a 10.0.0.1\n"));

        files.Options.Services.Select(service => service.Name).Should().Equal("web");
        files.ShouldHaveNotes(
            "2: must be resolved: the service ssh was left out: 22 cannot be",
            "8: must be resolved: the service again was left out: 80 on the replica's own address");
    }

    [Theory]
    [InlineData("\uFEFF", "\r\n")]
    [InlineData("\n\n", "\n")]
    public async Task Import_FileFromWindows_IsReadTheSame(string start, string end)
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", start + Haproxy.ReplaceLineEndings(end)));

        files.Options.Services.Should().HaveCount(3);
        files.Options.Nodes.Should().HaveCount(3);
    }

    [Theory]
    [InlineData("server { listen 80; }", 2, "expected keepalived.conf, haproxy.cfg, nginx.conf or the output of ipvsadm -S -n")]
    [InlineData("IP Virtual Server version 1.2.1 (size=4096)", 2, "this is the output of ipvsadm -L, run ipvsadm -S -n instead")]
    [InlineData("", 2, "expected keepalived.conf")]
    [InlineData("frontend web\n mode http\n bind *:80\n", 1, "has no service that GaleLB can balance")]
    [InlineData("virtual_server 10.0.0.1 {\n", 1, "this block is not closed; expected }")]
    public async Task Import_FileWithoutServices_SaysWhy(string content, int exitCode, string expected)
    {
        GalectlRun run = await ImportedFiles.RunAsync(("f", content));

        run.ExitCode.Should().Be(exitCode);
        run.Output.Should().BeEmpty();
        run.Error.Should().Contain(expected);
    }

    [Fact]
    public async Task Import_MissingFile_SaysSo() =>
        (await GalectlRun.OfAsync("import", "/nowhere/haproxy.cfg")).Error.Should().Be("galectl: /nowhere/haproxy.cfg: no such file\n");
}
