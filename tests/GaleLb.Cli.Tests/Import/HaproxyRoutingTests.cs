namespace GaleLb.Cli.Tests.Import;

/// <summary>Which clients reach which servers after an import from HAProxy.</summary>
public sealed class HaproxyRoutingTests
{
    public static TheoryData<HaproxyWordTests.Setting> Binds =>
    [
        new()
        {
            Section = ["bind ipv4@203.0.113.1:81,tcp4@203.0.113.2:81"],
            Writes = ["addresses = [\"203.0.113.1\", \"203.0.113.2\"]"],
            Notes = ["3: to do: 203.0.113.1: *(203.0.113.2)"],
        },
        new() { Section = ["bind 0.0.0.0:81"], Writes = ["port = 81"] },
        new() { Section = ["bind :::81"], Writes = ["port = 81"], Notes = ["3: to do: *IPv6 clients fail"] },
        new() { Section = ["bind [2001:db8::1]:81"], Notes = ["3: to do: 2001:db8::1", "3: must be resolved: *IPv6 clients fail"] },
        new() { Section = ["bind 127.0.0.1:81"], Omits = ["port = 81"], Notes = ["3: must be resolved: 127.0.0.1 serves programs"] },
        new() { Section = ["bind lb.example:81"], Omits = ["port = 81"], Notes = ["3: must be resolved: lb.example is not an IP address"] },
        new() { Section = ["bind :90-81,:x-81,:0"], Notes = ["3: must be resolved: bind :90-81: *(bind :x-81)*(bind :0)"] },
        new() { Section = ["bind :81 accept-proxy"], Notes = ["3: must be resolved: accept-proxy"] },
        new()
        {
            Section = ["bind :81 ssl"],
            ServerOptions = "ssl",
            Notes =
            [
                "3: must be resolved: ssl: *clients get the servers' certificates", "4: must be resolved: ssl: GaleLB does not encrypt",
            ],
        },
    ];

    public static TheoryData<HaproxyWordTests.Setting> Servers =>
    [
        new() { ServerOptions = "send-proxy", Writes = ["proxy_protocol = true"], Notes = ["4: send-proxy: GaleLB sends version 2"] },
        new()
        {
            Section = ["server c 10.0.0.3"],
            ServerOptions = "send-proxy-v2",
            Omits = ["proxy_protocol"],
            Notes = ["4: must be resolved: send-proxy: the servers differ"],
        },
        new() { Section = ["server c"], Notes = ["3: must be resolved: server: expected a name and an address"] },
        new() { Section = ["server c 10.0.0.3:+1"], Notes = ["3: must be resolved: port +1"] },
        new()
        {
            Section = ["server c [fd00::3]"],
            Writes = ["ip = \"fd00::3\"", "allowed_nodes = [\"fd00::/64\", \"10.0.0.0/24\"]"],
            Omits = ["target_port"],
            Notes = ["3: must be resolved: fd00::3"],
        },
        new() { Section = ["server c:1 10.0.0.3:0"], Writes = ["name = \"c-1\""] },
        new()
        {
            Section = ["server c ipv6@c.example"],
            Writes = ["family = \"ipv6\"", "# If servers are behind a router"],
            Omits = ["allowed_nodes"],
            Notes = ["3: must be resolved: c.example"],
        },
        new()
        {
            Section = ["server c c.example resolve-prefer ipv6"],
            Writes = ["family = \"ipv6\""],
            Notes = ["3: must be resolved: c.example"],
        },
        new()
        {
            Section = ["server c c.example", "server c-1 10.0.0.3", "server c_ 10.0.0.4"],
            Writes = ["name = \"c__\""],
        },
        new()
        {
            Section = ["server c 127.0.0.1 backup"],
            Omits = ["backup_nodes"],
            Notes = ["3: must be resolved: the server 127.0.0.1 was left out"],
        },
        new()
        {
            Section = ["server c 10.0.0.1:80 maxconn 5"],
            Omits = ["max_connections"],
            Notes = ["3: limit of 5 connections: *here none"],
        },
        new()
        {
            Section = ["server c 10.0.0.1:80 maxconn 5"],
            ServerOptions = "maxconn 7",
            Writes = ["max_connections = 12"],
            Notes = ["3: limit of 5 connections: *here 12"],
        },
        new() { ServerOptions = "weight", Notes = ["4: must be resolved: weight"] },
        new()
        {
            Section = ["server c 10.0.0.3 backup"],
            ServerOptions = "slowstart 30s",
            Writes = ["slow_start = \"30s\""],
            Omits = ["backup_use"],
        },
        new()
        {
            Section = ["server c 10.0.0.3"],
            ServerOptions = "slowstart 30s",
            Writes = ["slow_start = \"30s\""],
            Notes = ["4: slow start"],
        },
        new() { Section = ["timeout client 8d"], Writes = ["idle_timeout = \"168h\""], Notes = ["3: GaleLB forgets a connection"] },
        new() { Section = ["timeout client 0", "timeout server 90000000us"], Writes = ["idle_timeout = \"1m30s\""] },
        new()
        {
            Section = ["timeout client long"],
            Writes = ["idle_timeout = \"168h\""],
            Notes = ["3: timeout client long: this time was not understood"],
        },
        new() { Section = ["balance", "mode", "use_backend"], Writes = ["scheduler = \"round_robin\""] },
        new() { Section = ["balance hash src"], Writes = ["hash = \"source\""] },
        new() { Section = ["balance hash dst"], Omits = ["hash"], Notes = ["3: balance hash"] },
        new() { Section = ["balance first"], ServerOptions = "maxconn 5", Notes = ["3: must be resolved: balance first"] },
        new() { Section = ["stick match src table other"], Writes = ["persistence = \"168h\""], Notes = ["3: *at most 7 days"] },
        new()
        {
            Section = ["stick-table type ipv6 size 1m expire 30m", "stick on src,ipmask(24,64)"],
            Writes = ["persistence = \"30m\"", "persistence_prefix = 24", "persistence_prefix6 = 64", "persistence_during_drain = true"],
        },
        new()
        {
            Section = ["bind :443", "stick-table type ip size 1m expire 1m", "stick on src"],
            Writes = ["persistence = \"1m\"", "hash = \"source\""],
            Notes = ["2: each service remembers"],
        },
        new() { Section = ["balance random"], Omits = ["scheduler"] },
        new() { Section = ["stick on req.ssl_sni"], Omits = ["hash", "persistence"], Notes = ["3: stick: GaleLB has no such table"] },
        new()
        {
            Section = ["stick on int(1)"],
            ServerOptions = "slowstart 30s",
            Writes = ["scheduler = \"first\"", "flow_grace = \"0s\""],
            Omits = ["slow_start"],
            Notes = ["3: one server at a time"],
        },
        new()
        {
            Section = ["stick on dst", "server c 10.0.0.3 weight 9 on-marked-up shutdown-backup-sessions"],
            ServerOptions = "backup",
            Writes = ["nodes = [\"c\", \"a\", \"b\"]"],
            Omits = ["failback"],
            Notes = ["3: one server at a time"],
        },
        new()
        {
            Section = ["server c 10.0.0.3 on-marked-up shutdown-backup-sessions"],
            ServerOptions = "backup",
            Writes = ["scheduler = \"first\"", "failback = true"],
            Notes = ["3: one server at a time"],
        },
        new()
        {
            Section = ["server c 10.0.0.3 on-marked-up shutdown-backup-sessions", "option allbackups"],
            ServerOptions = "backup",
            Writes = ["scheduler = \"round_robin\""],
            Notes = ["3: on-marked-up"],
        },
        new()
        {
            Section = ["server c 10.0.0.3 backup"],
            ServerOptions = "on-marked-up shutdown-backup-sessions",
            Writes = ["scheduler = \"round_robin\""],
            Notes = ["4: on-marked-up"],
        },
        new()
        {
            Section = ["server c 10.0.0.3", "option allbackups", "no option allbackups", "option tcplog"],
            ServerOptions = "backup",
            Writes = ["backup_use = \"first\""],
        },
        new()
        {
            Section = [".if defined(A)", "balance source", ".endif"],
            Writes = ["hash = \"source\""],
            Notes = ["3: must be resolved: .if"],
        },
    ];

    public static TheoryData<Frontend> Choices =>
    [
        new()
        {
            Lines = ["bind 203.0.113.1:1", "use_backend special if { dst 203.0.113.1 } { dst_port eq 1 }"],
            Writes = ["name = \"special\""],
            Notes = ["2: to do: 203.0.113.1"],
        },
        new()
        {
            Lines = ["bind 203.0.113.2:1", "use_backend special if { dst 203.0.113.1 }"],
            Writes = ["name = \"usual\""],
            Notes = ["2: to do: 203.0.113.2"],
        },
        new() { Lines = ["bind :1", "use_backend special unless { dst_port 2 }"], Writes = ["name = \"special\""] },
        new()
        {
            Lines = ["bind :1", "use_backend special if { dst 203.0.113.1 }"],
            Writes = ["name = \"usual\""],
            Notes = ["3: must be resolved: use_backend"],
        },
        new()
        {
            Lines = ["bind 203.0.113.1:1", "use_backend special if { dst 203.0.113.0/24 }"],
            Writes = ["name = \"special\""],
            Notes = ["2: to do: 203.0.113.1"],
        },
        new() { Lines = ["bind :1-2", "use_backend special if { dst_port 1 }"], Writes = ["name = \"special\"", "name = \"usual\""] },
        new() { Lines = ["bind :1", "use_backend special if { dst_port gt 1 }"], Writes = ["name = \"usual\""] },
        new()
        {
            Lines = ["bind :1", "use_backend special if unknown"],
            Writes = ["name = \"usual\""],
            Notes = ["3: must be resolved: use_backend"],
        },
        new()
        {
            Lines = ["bind :1", "use_backend %[req.ssl_sni]"],
            Writes = ["name = \"usual\""],
            Notes = ["3: must be resolved: use_backend"],
        },
        new()
        {
            Lines = ["bind :1,:2", "use_backend missing if { dst_port 2 }"],
            Omits = ["port = 2"],
            Notes = ["3: must be resolved: the backend missing"],
        },
        new()
        {
            Lines = ["bind :1,:2", "use_backend off if { dst_port 2 }"],
            Omits = ["port = 2"],
            Notes = ["3: must be resolved: the backend off"],
        },
        new()
        {
            Lines = ["bind :1,:2", "use_backend pages if { dst_port 2 }"],
            Omits = ["port = 2"],
            Notes = ["*: must be resolved: backend pages has mode http"],
        },
    ];

    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines = ["listen c 203.0.113.1:1", "server a 10.0.0.1", "listen d"],
            Writes = ["addresses = [\"203.0.113.1\"]"],
            Notes = ["3: listen d has no bind", "1: to do: 203.0.113.1"],
        },
        new()
        {
            Lines = [".notice a", "retries 1", "program p", "listen c", "bind :1", "server a 10.0.0.1"],
            Notes = ["3: program p", "2: must be resolved: retries: expected a section"],
        },
        new() { Lines = ["listen c", "bind :1", "server a 10.0.0.1"], Omits = ["failover", "target_port"] },
        new()
        {
            Lines = ["listen c", "bind :1", "server a 10.0.0.1", "listen stats", "mode http", "bind :2"],
            Notes = ["4: listen stats has no servers"],
        },
        new()
        {
            Lines =
            [
                "resolvers r", "nameserver m 10.0.0.53", "nameserver n dns.example:53", "nameserver o 10.0.0.54:x", "listen c", "bind :1",
                "server a a.example resolvers r",
            ],
            Writes = ["name_servers = [\"10.0.0.53:53\"]"],
            Notes = ["3: must be resolved: dns.example:53*line 4 (10.0.0.54:x"],
        },
    ];

    [Theory]
    [MemberData(nameof(Binds))]
    public Task Import_Bind_IsConvertedOrNoted(HaproxyWordTests.Setting setting) => setting.VerifyAsync();

    [Theory]
    [MemberData(nameof(Servers))]
    public Task Import_Server_IsConvertedOrNoted(HaproxyWordTests.Setting setting) => setting.VerifyAsync();

    [Theory]
    [MemberData(nameof(Choices))]
    public Task Import_ChoiceOfABackend_IsFollowedOrNoted(Frontend frontend) => frontend.VerifyAsync();

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_Sections_AreConvertedOrNoted(WholeFile file) => file.VerifyAsync();

    public sealed class Frontend : ImportCase
    {
        /// <summary>Lines of a frontend, from line 2 on. Each backend has one server with the same name.</summary>
        public string[] Lines { get; init; } = [];

        protected override string[] Input =>
        [
            "frontend f", .. Lines, "default_backend usual",
            "backend usual", "server usual 10.0.0.1",
            "backend special", "server special 10.0.0.2",
            "backend off", "disabled", "server off 10.0.0.3",
            "backend pages", "mode http", "server pages 10.0.0.4",
        ];
    }
}
