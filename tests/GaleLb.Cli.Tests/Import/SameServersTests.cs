namespace GaleLb.Cli.Tests.Import;

/// <summary>Clients must reach the same servers after an import, or a note of the right weight says why not.</summary>
[Trait("Category", "Extended")]
public sealed class SameServersTests
{
    public static TheoryData<WholeFile> Versions =>
    [
        new() { Lines = ["listen a", "bind :1", "server a [fd00::1]"], Notes = ["2: must be resolved: *IPv4 clients fail; set second_ip"] },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "server b [fd00::1]"],
            Notes = ["4: must be resolved: fd00::1: *gets no clients"],
        },
        new() { Lines = ["listen a", "bind ipv6@:1", "server a 10.0.0.1"], Notes = ["2: to do: *IPv6 clients fail"] },
        new()
        {
            Lines = ["listen a", "bind [::0]:1 v6only", "server a db"],
            Notes = ["2: must be resolved: *IPv6 clients fail; set family"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "bind :::1", "server b [fd00::1] backup"],
            Notes = ["2: must be resolved: *only servers of its version"],
        },
        new() { Lines = ["server { listen 1; proxy_pass [fd00::1]:2; }"], Notes = ["1: must be resolved: *IPv4 clients fail"] },
        new() { Lines = ["server { listen [::]:1; proxy_pass 10.0.0.1:2; }"], Notes = ["1: must be resolved: *IPv6 clients fail"] },
        new() { Lines = ["server { listen [::]:1; proxy_pass [fd00::1]:2; }"] },
        new()
        {
            Lines = ["listen a", "bind 10.1.0.1:1,[fd01::1]:1", "server a 10.0.0.1", "server b [fd00::1]"],
            Writes = ["addresses = [\"10.1.0.1\", \"fd01::1\"]"],
            Notes = ["2: a: *only servers of its version", "2: to do: 10.1.0.1: the replicas move"],
        },
    ];

    public static TheoryData<WholeFile> Choices =>
    [
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "server b 10.0.0.2", "server c 10.0.0.1:1 backup"],
            Omits = ["backup_nodes", "nodes ="],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check", "server c 10.0.0.1 backup"],
            Omits = ["backup_nodes"],
            Notes = ["4: 10.0.0.1 is also an ordinary"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 check", "server c 10.0.0.1 backup check port 9"],
            Notes = ["4: must be resolved: 10.0.0.1 is also an ordinary"],
        },
        new()
        {
            Lines = ["virtual_server 10.1.0.1 1 { lb_kind DR", "lb_algo wrr", "sorry_server 10.0.0.1 2", "real_server 10.0.0.1 1 }"],
            Omits = ["backup_nodes"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1 track b/m", "server b 10.0.0.2", "backend b", "server m 10.0.0.1 track n",
                "server n 10.0.0.1 check disabled",
            ],
            Writes = ["nodes = [{ name = \"a\", weight = 0 }, \"b\"]"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 track b/m", "backend b", "server m 10.0.0.1 check agent-check"],
            Notes = ["5: must be resolved: agent-check"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "server b 10.0.0.2 id 1", "balance first"],
            Writes = ["backup_nodes = [\"a\"]"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 id 9", "server b 10.0.0.2", "balance first"],
            Writes = ["backup_nodes = [\"a\"]"],
        },
        new()
        {
            Lines =
            [
                "frontend f", "bind :1-9", "use_backend x if { dst_port 1:3 }", "use_backend y if { dst_port gt 4 }", "backend x",
                "server x 10.0.0.1", "backend y", "server y 10.0.0.2",
            ],
            Writes = ["port = \"1-3\"", "port = \"5-9\""],
            Notes = ["2: port 4: no rule"],
        },
        new()
        {
            Lines =
            [
                "frontend f", "bind :1-9", "use_backend x unless { dst_port 1 } || { dst_port ge 9 }", "default_backend y", "backend x",
                "server x 10.0.0.1", "backend y", "server y 10.0.0.2",
            ],
            Writes = ["port = \"2-8\"", "ip = \"10.0.0.1\"\nservices = [\"f-2\"]"],
        },
        new()
        {
            Lines = ["server { listen 5-6; proxy_pass 10.0.0.1:2; }"],
            Writes = ["port = 5\ntarget_port = 2", "port = 6\ntarget_port = 2"],
        },
        new()
        {
            Lines = ["listen a", "bind 10.1.0.1:1", "server a 10.0.0.1", "peers p", "peer lb 10.1.0.1:1024"],
            Omits = ["failover"],
            Notes = ["2: must be resolved: 10.1.0.1: this is a machine's own"],
        },
    ];

    public static TheoryData<WholeFile> Limits =>
    [
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "tcp-request connection track-sc0 src unless { src 10.1.0.1 }",
                "tcp-request connection reject if { sc_conn_cur(0) gt 3 }",
            ],
            Writes = ["client_limits = { connections = 3, except = [\"10.1.0.1/32\"] }"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "tcp-request connection accept if { src 10.1.0.1 }",
                "tcp-request connection track-sc0 src", "tcp-request content reject if { sc0_conn_cur gt 3 }",
            ],
            Writes = ["client_limits = { connections = 3, except = [\"10.1.0.1/32\"] }"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "tcp-request connection track-sc0 src if { src 10.1.0.1 }",
                "tcp-request connection reject if { sc0_conn_cur gt 3 }",
            ],
            Notes = ["5: must be resolved: tcp-request"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "tcp-request connection track-sc0 src",
                "tcp-request connection track-sc1 dst_port table t", "tcp-request connection reject if { sc1_conn_cur gt 3 }",
            ],
            Notes = ["6: must be resolved: tcp-request"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "tcp-request connection track-sc0 src table t",
                "tcp-request connection reject if { src_conn_cur gt 3 }",
            ],
            Notes = ["5: must be resolved: tcp-request"],
        },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "tcp-request connection track-sc0 src table t",
                "tcp-request connection reject if { src_conn_rate(t) gt 30 }", "backend t", "stick-table type ip store conn_rate(10s)",
            ],
            Notes = ["5: *admits 3 connections"],
        },
    ];

    public static TheoryData<WholeFile> Values =>
    [
        new()
        {
            Lines = ["-A -t 10.1.0.1:1 -s wrr", "-a -t 10.1.0.1:1 -r 10.0.0.1:http -m"],
            Writes = ["target_port = 80"],
            Notes = ["1: NAT"],
        },
        new() { Lines = ["-A -t 10.1.0.1:1 -s wrr", "-a -t 10.1.0.1:1 -r 10.0.0.1:rare"], Notes = ["2: must be resolved: port rare"] },
        new()
        {
            Lines = ["-A -t 10.1.0.1:1 -s wrr", "-a -t 10.1.0.1:1 -r 10.0.0.1", "-A -t 10.1.0.1:rare"],
            Notes = ["3: must be resolved: port rare"],
        },
        new()
        {
            Lines = ["-A -t 10.1.0.1:1 -s wrr", "-a -t 10.1.0.1:1 -r 10.0.0.1 -w $W -x $X"],
            Notes = ["2: must be resolved: --weight $W*$X"],
        },
        new()
        {
            Lines =
            [
                "-A -t 10.1.0.1:1 -s wrr", "-a -t 10.1.0.1:1 -r 10.0.0.1 && sudo -n /sbin/ipvsadm -a \\",
                " -t 10.1.0.1:1 -r \"10.0.0.2\" >/dev/null",
            ],
            Writes = ["ip = \"10.0.0.2\""],
        },
        new()
        {
            Lines =
            [
                "-A -t 10.1.0.1:1 -s wrr", "-a -t 10.1.0.1:1 -r 10.0.0.1", "$LVS -a -t 10.1.0.1:1 -r 10.0.0.2", "ipvsadm-restore <more",
            ],
            Notes = ["3: must be resolved: $LVS*line 4"],
        },
        new()
        {
            Lines =
            [
                "virtual_server 10.1.0.1 1 { lb_kind DR", "lb_algo wrr", "real_server 10.0.0.1 1 { weight $W",
                "TCP_CHECK { connect_port $P } } }",
            ],
            Notes = ["3: must be resolved: weight $W*connect_port $P"],
        },
        new()
        {
            Lines =
            [
                "virtual_server 10.1.0.1 1 { lb_kind DR", "lb_algo wrr", "real_server 10.0.0.1 1 { HTTP_GET { }",
                "TCP_CHECK { connect_ip 10.0.0.9 } } }",
            ],
            Notes = ["4: must be resolved: TCP_CHECK"],
        },
        new()
        {
            Lines =
            [
                "global_defs { lvs_timeouts tcp 60 }", "global_defs { lvs_timeouts udp 9 }",
                "virtual_server 10.1.0.1 1 { real_server 10.0.0.1 1 }",
            ],
            Writes = ["idle_timeout = \"1m\""],
            Notes = ["3: NAT"],
        },
        new()
        {
            Lines = ["upstream u { server 10.0.0.1:2 weight=$w; }", "server { listen 1; proxy_pass u; }"],
            Notes = ["1: must be resolved: weight $w"],
        },
        new() { Lines = ["listen a", "bind :1", "server a 10.0.0.1", "balance frist"], Notes = ["4: must be resolved: balance frist"] },
    ];

    public static TheoryData<WholeFile> Order =>
    [
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1 disabled bakcup", "maxconn 1"],
            Notes = ["4: maxconn", "3: must be resolved: bakcup", "2: must be resolved: a has no server"],
        },
        new() { Lines = ["listen a", "bind :1", "server a localhost"], Notes = ["3: must be resolved: the server localhost was left out"] },
        new() { Lines = ["frontend f", "bind :1", "use_backend x if { req.ssl_sni x }"], Notes = ["3: must be resolved: use_backend"] },
        new()
        {
            Lines =
            [
                "listen a", "bind :1", "server a 10.0.0.1", "defaults", "mode http", "listen b", "server b 10.0.0.1", "listen c",
                "server c 10.0.0.1",
            ],
            Notes = ["6: must be resolved: listen b has mode http*line 8"],
        },
        new()
        {
            Lines =
            [
                "virtual_server 10.1.0.1 1 { lb_kind DR", "lb_algo wrr", "real_server 10.0.0.1 1 }",
                "vrrp_instance a { unicast_src_ip 10.0.0.8", "unicast_peer { 10.0.0.9 } }",
            ],
            Notes = ["4: to do: *a third machine or a witness"],
        },
    ];

    [Theory]
    [MemberData(nameof(Versions))]
    public Task Import_DifferentIpVersions_AreNoted(WholeFile file) => file.VerifyAsync();

    [Theory]
    [MemberData(nameof(Choices))]
    public Task Import_ChoiceOfServers_IsKeptOrNoted(WholeFile file) => file.VerifyAsync();

    [Theory]
    [MemberData(nameof(Limits))]
    public Task Import_TrackedCounter_LimitsTheSameClients(WholeFile file) => file.VerifyAsync();

    [Theory]
    [MemberData(nameof(Values))]
    public Task Import_ValueOrCommand_IsUnderstoodOrMustBeResolved(WholeFile file) => file.VerifyAsync();

    [Theory]
    [MemberData(nameof(Order))]
    public Task Import_SeveralNotes_HaveGraveOnesLastAndEachOnce(WholeFile file) => file.VerifyAsync();
}
