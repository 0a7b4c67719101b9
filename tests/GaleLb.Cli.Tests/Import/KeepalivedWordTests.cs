namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of single settings of keepalived.</summary>
[Trait("Category", "Extended")]
public sealed class KeepalivedWordTests
{
    private const string Pair = "8: to do: a pair of balancers";

    public static TheoryData<Setting> Settings =>
    [
        new()
        {
            FirstServer = ["weight 1"],
            Writes = ["nodes = [{ name = \"10.0.0.1\", weight = 1 }, { name = \"10.0.0.2\", weight = 20 }]", "flow_grace = \"0s\""],
        },
        new() { Omits = ["# { ip"] },
        new() { Service = ["lb_kind NAT"], Writes = ["# { ip = \"192.0.2.1\", port = 9090, source_addresses = ["], Notes = ["1: NAT"] },
        new() { Service = ["lb_algo rr"], FirstServer = ["weight 1"], Omits = ["nodes ="] },
        new() { Service = ["lb_algo mh"], Writes = ["hash = \"source\""] },
        new() { Service = ["lb_algo mh", "mh-port"], Omits = ["hash"] },
        new() { Service = ["lb_algo wlc"], Omits = ["scheduler"], Notes = ["4: scheduler wlc"] },
        new()
        {
            Service = ["lb_algo wlc", "lb_kind NAT"],
            Writes = ["scheduler = \"least_connections\""],
            Notes = ["1: NAT: *source_nat*proxy_protocol"],
        },
        new()
        {
            Service = ["lb_algo fo", "lb_kind NAT"],
            FirstServer = ["uthreshold 5"],
            Writes = ["backup_nodes = [\"10.0.0.1\"]", "max_connections = 5"],
            Notes = ["1: NAT", "6: scheduler fo"],
        },
        new() { Service = ["lb_algo lblc"], Notes = ["4: must be resolved: scheduler lblc"] },
        new() { Service = ["persistence_timeout 50"], Writes = ["scheduler = \"round_robin\"", "persistence = \"50s\""] },
        new() { Service = ["protocol UDP", "ops"], Writes = ["per_datagram = true"] },
        new() { Service = ["ops"], Omits = ["per_datagram"] },
        new() { Service = ["inhibit_on_failure"], Writes = ["flow_grace = \"forever\""] },
        new()
        {
            FirstServer = ["lvs_method TUN"],
            Writes = ["forwarding = \"l3\""],
            Notes = ["8: must be resolved: this server has another forwarding method"],
        },
        new() { Service = ["frobnicate"], FirstServer = ["magic"], Notes = ["4: must be resolved: frobnicate: *not know*line 6 (magic)"] },
        new() { Service = ["lb_algo fo"], Writes = ["backup_nodes = [\"10.0.0.1\"]"] },
        new() { Service = ["lb_kind TUN type gue"], Writes = ["forwarding = \"l3\""], Notes = ["4: must be resolved: tunnel type gue"] },
        new() { Service = ["lb_kind MAGIC"], Omits = ["forwarding"], Notes = ["1: NAT", "4: must be resolved: lb_kind MAGIC"] },
        new() { Service = ["persistence_timeout 0"], Omits = ["persistence"] },
        new()
        {
            Service = ["persistence_timeout", "persistence_granularity 255.255.255.0"],
            Writes = ["persistence = \"6m\"", "persistence_prefix = 24"],
        },
        new()
        {
            Service = ["inhibit_on_failure"],
            FirstServer = ["inhibit_on_failure off"],
            Writes = ["flow_grace = \"0s\""],
            Notes = ["8: inhibit_on_failure: the servers differ"],
        },
        new() { Service = ["sorry_server 10.0.0.9 80", "sorry_server_lvs_method DR"], Writes = ["backup_nodes = [\"10.0.0.9\"]"] },
        new()
        {
            Service = ["sorry_server 10.0.0.9 80", "sorry_server_lvs_method NAT"],
            Notes = ["5: must be resolved: this server has another forwarding"],
        },
        new() { Service = ["protocol UDP", "lb_kind NAT"], Writes = ["idle_timeout = \"5m\""], Notes = ["1: NAT"] },
        new() { Service = ["protocol UDP"], Omits = ["idle_timeout"] },
        new()
        {
            FirstServer = ["weight 4000"],
            Writes = ["nodes = [{ name = \"10.0.0.1\", weight = 1000 }, { name = \"10.0.0.2\", weight = 5 }]"],
        },
        new() { Service = ["$ALGO=lb_algo sh", "$ALGO ! a comment"], Writes = ["hash = \"source\""] },
        new() { Service = ["$UNKNOWN"], Notes = ["4: must be resolved: $UNKNOWN"] },
        new() { Service = ["@backup lb_algo sh"], Omits = ["hash"], Notes = ["4: must be resolved: @backup"] },
        new() { Service = ["include missing.conf"], Notes = ["4: must be resolved: include missing.conf"] },
        new() { Service = ["includew missing/*.conf"], Notes = ["4: must be resolved: include missing/*there is no such file"] },
    ];

    public static TheoryData<Check> Checks =>
    [
        new()
        {
            Server = ["HTTP_GET {", "url {", "path /up", "}", "}"],
            Writes = ["check = { type = \"http\", path = \"/up\", status = \"200-299\", interval = \"5s\", timeout = \"5s\""],
        },
        new()
        {
            Service = ["virtualhost a.example"],
            Server = ["HTTP_GET {", "url {", "status_code 401", "regex ok", "}", "}"],
            Writes = ["check = { type = \"http\", host = \"a.example\", status = 401, expect"],
        },
        new()
        {
            Server = ["SSL_GET {", "url {", "path /a", "digest 00", "}", "url {", "path /b", "}", "}"],
            Writes = ["check = { type = \"https\""],
            Notes = ["9: must be resolved: digest", "11: must be resolved: url"],
        },
        new()
        {
            Service = ["sorry_server 10.0.0.9 80"],
            Server = ["HTTP_GET {", "}"],
            Writes = ["backup_nodes = [\"10.0.0.9\"]"],
            Notes = ["4: must be resolved: 10.0.0.9 has no check"],
        },
        new()
        {
            Service = ["protocol UDP", "delay_loop 2"],
            Server = ["TCP_CHECK {", "connect_timeout 2", "}"],
            Writes = ["check = { port = 80, timeout = \"2s\", rise = 1, fall = 2 }"],
        },
        new()
        {
            Service = ["protocol UDP"],
            Server = ["DNS_CHECK {", "}"],
            Writes = ["check = { type = \"dns\", query = \".\", query_type = \"SOA\""],
            Notes = ["6: DNS_CHECK"],
        },
        new()
        {
            Service = ["protocol UDP"],
            Server = ["UDP_CHECK {", "payload a 0b1", "}"],
            Writes = ["check = { type = \"udp\", steps = [{ send_hex = \"0a0b01\" }]"],
        },
        new()
        {
            Server = ["TCP_CHECK {", "nb_get_retry 5", "}"],
            Writes = ["check = { interval = \"5s\", timeout = \"5s\", rise = 1, fall = 2 }"],
        },
        new() { Server = ["TCP_CHECK {", "}", "HTTP_GET {", "}"], Writes = ["check = { type = \"http\", "] },
        new() { Server = ["TCP_CHECK {", "}", "MISC_CHECK {", "misc_path /bin/true", "}"], Notes = ["8: must be resolved: MISC_CHECK"] },
        new() { Server = ["TCP_CHECK {", "connect_ip 10.0.0.7", "}"], Notes = ["7: must be resolved: connect_ip"] },
        new() { Server = ["PING_CHECK { }"], Omits = ["check"], Notes = ["6: PING_CHECK"] },
        new() { Server = ["PING_CHECK { }", "TCP_CHECK { connect_ip 10.0.0.1 }"], CheckHas = ["fall = 2"] },
        new()
        {
            Server = ["HTTP_GET { }", "TCP_CHECK { connect_port 81 }"],
            CheckHas = ["type = \"http\""],
            Notes = ["7: must be resolved: TCP_CHECK"],
        },
        new() { Server = ["MISC_CHECK { }"], Omits = ["check"], Notes = ["6: must be resolved: MISC_CHECK"] },
        new() { Server = ["SMTP_CHECK { helo_name lb.example }"], CheckHas = ["HELO lb.example"] },
        new() { Server = ["SMTP_CHECK { }"], CheckHas = ["HELO localhost"] },
        new()
        {
            Server = ["DNS_CHECK {", "type mx", "name a.example", "}"],
            CheckHas = ["query = \"a.example\", query_type = \"MX\"", "fall = 4"],
            Notes = ["6: DNS_CHECK"],
        },
        new() { Server = ["HTTP_GET { url { regex a.b } }"], Notes = ["6: must be resolved: regex"] },
        new() { Server = ["HTTP_GET { url { regex \"a \\\"#b\" } }"], CheckHas = ["expect = \"a \\\"#b\""] },
        new() { Server = ["HTTP_GET { url { regex \"\" } }"], Notes = ["6: must be resolved: regex"] },
        new() { Service = ["$A=up"], Server = ["HTTP_GET { url { path /${A}/${B}/$c/d$", "} }"], CheckHas = ["path = \"/up/${B}/$c/d$\""] },
        new()
        {
            Service = ["virtualhost a.example"],
            Server = ["HTTP_GET { url { virtualhost b.example } }"],
            CheckHas = ["host = \"b.example\""],
        },
        new() { Server = ["HTTP_GET { nb_get_retry 5 }"], CheckHas = ["fall = 6"] },
        new()
        {
            Service = ["delay_loop 6"],
            Server = ["TCP_CHECK {", "retry 3", "delay_before_retry 20", "}"],
            Notes = ["8: delay_before_retry: *18s *instead of 60s; set fall = 12 "],
        },
        new()
        {
            Service = ["delay_loop 1"],
            Server = ["TCP_CHECK { delay_before_retry 200 }"],
            Notes = ["6: delay_before_retry: *raise interval and fall"],
        },
        new() { Server = ["TCP_CHECK { retry 0 }"], CheckHas = ["interval = \"1m\"", "fall = 1"] },
        new() { Server = ["TCP_CHECK { delay_before_retry 9 }"], CheckHas = ["interval = \"9s\""] },
        new()
        {
            Service = ["protocol UDP"],
            Server = ["UDP_CHECK {", "payload 01", "require_reply 02 03", "}"],
            CheckHas = ["steps = [{ send_hex = \"01\" }, { expect_hex = \"0203\" }]"],
        },
        new() { Service = ["protocol UDP"], Server = ["UDP_CHECK { require_reply }"], Notes = ["6: must be resolved: require_reply"] },
    ];

    public static TheoryData<Instance> Instances =>
    [
        new()
        {
            Lines = ["interface eth0:1", "virtual_ipaddress {", "203.0.113.10", "}"],
            Notes = [Pair, "9: must be resolved: interface eth0:1"],
        },
        new()
        {
            Lines = ["interface eth0", "virtual_ipaddress { 203.0.113.10 dev eth1 }"],
            Writes = ["net_interface_private = \"eth1\""],
            Notes = [Pair, "9: to do: interface eth0: net_interface_private is eth1"],
        },
        new()
        {
            Lines = ["no_accept", "strict_mode on", "virtual_ipaddress { 203.0.113.10 }"],
            Notes = ["9: no_accept", "10: strict_mode", Pair],
        },
        new() { Lines = ["no_accept", "accept", "strict_mode off", "virtual_ipaddress { 203.0.113.10 }"], Notes = [Pair] },
        // With NAT, keepalived also moves the address of the servers' gateway.
        new()
        {
            Lines = ["interface eth1", "virtual_ipaddress {", "10.0.0.254", "203.0.113.10 dev eth2", "}"],
            Writes = ["net_interface_public = [\"eth2\", \"eth1\"]", "[[floating]]\nname = \"a\"\naddresses = [\"10.0.0.254\"]"],
            Notes =
            [
                "8: advert_int", "8: *tracks no", "11: 10.0.0.254: no service", "8: to do: 192.0.2.1", "8: to do: prefer", Pair,
                "9: to do: interface eth1", "11: to do: *eth1",
            ],
        },
        new() { Lines = ["virtual_ipaddress { lb.example }"], Notes = [Pair, "9: must be resolved: lb.example is not an IP address"] },
        new()
        {
            Lines = ["virtual_ipaddress { 203.0.113.10 dev sixteen-letters0 }"],
            Notes = [Pair, "9: must be resolved: interface sixteen-letters0"],
        },
        new() { Lines = ["virtual_ipaddress { 203.0.113.10 dev .. }"], Notes = [Pair, "9: must be resolved: interface .."] },
        new()
        {
            Lines = ["virtual_ipaddress {", "203.0.113.10 dev eth1", "203.0.113.10 dev eth2", "}"],
            Writes = ["net_interface_public = \"eth1\""],
            Notes = [Pair, "11: must be resolved: interface eth2: GaleLB holds an address on one interface, here eth1"],
        },
        new()
        {
            Lines = ["unicast_src_ip fd00::1", "}", "vrrp_instance b {", "unicast_src_ip fd00::2"],
            Writes = ["addresses = [{ ip = \"fd00::1\", port = 9090 }, { ip = \"2001:db8::1\""],
            Notes = [Pair],
        },
        new() { Lines = ["virtual_ipaddress {"], Notes = [Pair, "8: must be resolved: this block is not closed"] },
    ];

    [Theory]
    [MemberData(nameof(Settings))]
    public Task Import_Setting_IsConvertedOrNoted(Setting setting) => setting.VerifyAsync();

    [Theory]
    [MemberData(nameof(Checks))]
    public Task Import_Check_IsConvertedOrNoted(Check check) => check.VerifyAsync();

    [Theory]
    [MemberData(nameof(Instances))]
    public Task Import_VrrpInstance_IsConvertedOrNoted(Instance instance) => instance.VerifyAsync();

    private static string[] VirtualServer(string[] service, params string[] servers) =>
        ["virtual_server 203.0.113.10 80 {", "lb_kind DR", "lb_algo wrr", .. service, .. servers, "}"];

    public sealed class Setting : ImportCase
    {
        /// <summary>Lines of a virtual server, from line 4 on.</summary>
        public string[] Service { get; init; } = ["# nothing"];

        /// <summary>Lines of the first real server. The second one has only the weight 20.</summary>
        public string[] FirstServer { get; init; } = ["# nothing"];

        protected override string[] Input =>
            VirtualServer(Service, ["real_server 10.0.0.1 80 {", .. FirstServer, "}", "real_server 10.0.0.2 80 {", "weight 20", "}"]);
    }

    public sealed class Check : ImportCase
    {
        /// <summary>Lines of a virtual server, from line 4 on.</summary>
        public string[] Service { get; init; } = ["# nothing"];

        /// <summary>Lines of its only real server.</summary>
        public string[] Server { get; init; } = [];

        protected override string[] Input => VirtualServer(Service, ["real_server 10.0.0.1 80 {", .. Server, "}"]);
    }

    public sealed class Instance : ImportCase
    {
        /// <summary>Lines of a VRRP instance, from line 9 on.</summary>
        public string[] Lines { get; init; } = [];

        protected override string[] Input =>
            [.. VirtualServer(["# nothing"], "real_server 10.0.0.1 80 {", "}"), "vrrp_instance a {", .. Lines, "}"];
    }
}
