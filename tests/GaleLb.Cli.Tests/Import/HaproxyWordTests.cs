namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of single settings of HAProxy.</summary>
[Trait("Category", "Extended")]
public sealed class HaproxyWordTests
{
    public static TheoryData<Setting> Settings =>
    [
        new()
        {
            Section = ["option httpchk GET /readyz"],
            ServerOptions = "check check-ssl verify none",
            Writes = ["check = { type = \"https\", path = \"/readyz\", verify = false"],
        },
        new()
        {
            Section =
            [
                "option httpchk", "http-check connect ssl port 81", "http-check send meth GET uri /up hdr Host a.example",
                "http-check expect status 401",
            ],
            ServerOptions = "check verify none",
            Writes = ["check = { type = \"https\", port = 81, path = \"/up\", host = \"a.example\", verify = false, status = 401"],
        },
        new()
        {
            Section = ["option httpchk GET /"],
            ServerOptions = "check check-ssl ca-file /etc/ca.pem check-sni a.example",
            Writes = ["check = { type = \"https\", host"],
            Notes = ["4: to do: ca-file*line 5"],
        },
        new()
        {
            Section = ["option httpchk /x", "option ssl-hello-chk"],
            ServerOptions = "check",
            Writes = ["check = { steps = [{ send_hex = \"16030000430100003f0300"],
        },
        new() { Section = ["option httpchk"], ServerOptions = "check", Writes = ["check = { type = \"http\", method = \"OPTIONS\""] },
        new()
        {
            Section = ["option httpchk OPTIONS/replica"],
            ServerOptions = "check port 8008",
            Writes = ["check = { type = \"http\", port = 8008, path = \"/replica\""],
            Notes = ["3: HAProxy asks for"],
        },
        new()
        {
            Section = ["option httpchk GET /", "http-check expect string active"],
            ServerOptions = "check",
            Writes = ["check = { type = \"http\", status = \"200-599\", expect = \"active\""],
        },
        new()
        {
            Section = ["option httpchk GET /", "http-check expect rstatus (2|3)[0-9][0-9]"],
            ServerOptions = "check inter 1s",
            Writes = ["check = { type = \"http\", interval"],
        },
        new()
        {
            Section = ["option httpchk GET /", "http-check expect ! rstatus ^5"],
            ServerOptions = "check",
            Writes = ["check = { type = \"http\", status = \"200-499\""],
        },
        new()
        {
            Section = ["option httpchk GET /", "http-check expect status 200,204"],
            ServerOptions = "check",
            Writes = ["check = { type = \"http\", status = 200"],
            Notes = ["4: *answers 204 fails"],
        },
        new()
        {
            Section = ["option httpchk GET /", "http-check expect ! string down"],
            ServerOptions = "check",
            Notes = ["4: must be resolved: http-check expect ! string down"],
        },
        new()
        {
            Section = ["option httpchk", "http-check send uri /a", "http-check connect", "http-check send uri /b"],
            ServerOptions = "check",
            Notes = ["5: must be resolved: a check has one"],
        },
        new() { Section = ["option httpchk GET /up"], Omits = ["check"] },
        new()
        {
            Section = ["option httpchk GET /"],
            ServerOptions = "check inter 3s rise 4",
            Writes = ["check = { type = \"http\", interval = \"3s\", timeout = \"3s\", rise = 4"],
        },
        new()
        {
            Section =
            [
                "option tcp-check", @"tcp-check send A\r\n", "tcp-check expect string +", @"tcp-check send \x00\xff",
                "tcp-check expect binary 01",
            ],
            ServerOptions = "check",
            Writes = ["check = { steps = [{ send = \"A\\r\\n\" }, { expect = \"+\" }, { send_hex = \"00ff\" }, { expect_hex = \"01\" }]"],
        },
        new()
        {
            Section = ["option tcp-check", @"tcp-check send AUTH\ x\r\n"],
            ServerOptions = "check",
            Notes = ["4: every reader of the API sees this password"],
        },
        new()
        {
            Section = ["option pgsql-check user a"],
            ServerOptions = "check",
            Writes = ["check = { type = \"postgresql\", user = \"a\", login = false"],
        },
        new()
        {
            Section = ["option smtpchk EHLO a.example"],
            ServerOptions = "check",
            Writes = ["check = { steps = [{ expect = \"220\" }, { send = \"EHLO a.example\\r\\n\" }"],
        },
        new() { Section = ["option external-check"], ServerOptions = "check", Notes = ["3: must be resolved: option external-check"] },
        new()
        {
            Section = ["default-server agent-check agent-port 9201"],
            ServerOptions = "check",
            Notes = ["3: must be resolved: agent-check"],
        },
        new() { Section = ["default-server check port 1", "default-server no-check"], Omits = ["check"] },
        new()
        {
            Section = ["default-server disabled", "server c 10.0.0.3 enabled"],
            Writes = ["nodes = [\"c\", { name = \"a\", weight = 0 }"],
        },
        new() { Writes = ["flow_grace = \"forever\"", "allowed_nodes = [\"10.0.0.0/24\"]", "max_eject_share = 1.0"] },
        new() { ServerOptions = "on-marked-down shutdown-sessions", Writes = ["flow_grace = \"0s\""] },
        new()
        {
            Section = ["server c 10.0.0.3"],
            ServerOptions = "backup",
            Writes = ["backup_nodes = [\"a\", \"b\"]", "backup_use = \"first\""],
        },
        new()
        {
            Section = ["server c 10.0.0.3", "option allbackups"],
            ServerOptions = "backup",
            Writes = ["backup_nodes = [\"a\", \"b\"]"],
            Omits = ["backup_use"],
        },
        new()
        {
            Section = ["stick-table type ip size 1", "stick on dst"],
            ServerOptions = "on-marked-down shutdown-sessions",
            Writes = ["scheduler = \"first\"", "nodes = [\"a\", \"b\"]"],
            Omits = ["failback"],
        },
        new()
        {
            Section = ["balance leastconn", "stick on src", "stick-table type ip size 1k expire 90000"],
            Writes = ["scheduler = \"least_connections\"", "persistence = \"1m30s\""],
            Omits = ["hash"],
        },
        new() { Section = ["balance first"], Writes = ["backup_nodes = [\"b\"]"] },
        new() { Section = ["balance rdp-cookie"], Notes = ["3: balance rdp-cookie"] },
        new() { Section = ["timeout client 12h", "timeout server 13h"], Writes = ["idle_timeout = \"12h\""] },
        new() { Section = ["timeout client 5s", "timeout tunnel 1h"], Writes = ["idle_timeout = \"1h\""] },
        new()
        {
            Section = ["acl office src 198.51.100.7/24", "tcp-request connection reject if !office"],
            Writes = ["allow = [\"198.51.100.0/24\"]"],
        },
        new()
        {
            Section = ["tcp-request content accept if { src 10.1.0.0/16 }", "tcp-request content reject"],
            Writes = ["allow = [\"10.1.0.0/16\"]"],
        },
        new()
        {
            Section = ["tcp-request connection reject if { src 10.1.0.0/16 }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request"],
        },
        new()
        {
            Section = ["tcp-request connection reject unless { src -f /etc/list }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request"],
        },
        new()
        {
            Section = ["tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_cur gt 10 } !{ src 10.1.0.1 }"],
            Writes = ["client_limits = { connections = 10, except = [\"10.1.0.1/32\"] }"],
        },
        new()
        {
            Section = ["tcp-request connection reject if { src_conn_cur ge 10 }", "tcp-request connection track-sc1 src"],
            Writes = ["client_limits = { connections = 10 }"],
        },
        new() { ServerOptions = "on-marked-up shutdown-backup-sessions", Writes = ["scheduler = \"round_robin\""] },
        new() { Section = ["option tcpka", "no option tcpka", "option tcplog", "log global", "retries 2", "option forwardfor"] },
        new()
        {
            Section = ["frobnicate", "option magic"],
            Notes = ["3: must be resolved: frobnicate: *not know*. Also in line 4 (option magic)"],
        },
        new()
        {
            Section = ["timeout client-fin 1s", "option nolinger", "ignore-persist if x"],
            Notes = ["3: timeout client-fin", "4: option nol", "5: ignore-"],
        },
        new()
        {
            Section = ["option tcp-check", "tcp-check send \"GET ${KEY}\""],
            ServerOptions = "check",
            Notes = ["4: must be resolved: a variable of the environment"],
        },
        new()
        {
            Section = ["option tcp-check", "tcp-check send \"$4 \\$A\"", "tcp-check expect string '$A'", "log \"${HOST}\""],
            ServerOptions = "check",
        },
        new() { Section = ["option tcp-check", "tcp-check send \"$[ $] $^ $` $\\r\""], ServerOptions = "check" },
        new() { Section = ["option tcp-check", "tcp-check send \"$z\""], ServerOptions = "check", Notes = ["4: *a variable"] },
        new() { Section = ["default-server magic"], Notes = ["3: must be resolved: magic: *not know"] },
        new() { Section = ["default-server weight heavy"], Notes = ["3: must be resolved: weight heavy"] },
        new() { Section = ["bind :443 ssl crt /etc/site.pem"], Notes = ["3: must be resolved: ssl"] },
        new() { Section = ["server c db"], Writes = ["host = \"db\""] },
        new()
        {
            Section = ["server c 10.0.0.3 check port 9"],
            ServerOptions = "check",
            Notes = ["4: must be resolved: server a has another check than line 3"],
        },
    ];

    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines =
            [
                "listen pool", "bind :6432", "server p 10.0.0.1:6432 track db/a", "backend db", "option httpchk GET /primary",
                "server a 10.0.0.1:5432 check",
            ],
            Writes = ["check = { type = \"http\", port = 5432, path = \"/primary\""],
        },
        new()
        {
            Lines = ["defaults", "option httpchk GET /up", "listen c", "bind :1", "option redis-check", "server a 10.0.0.1 check"],
            Writes = ["check = { send"],
        },
        new() { Lines = ["defaults", "maxconn 9", "defaults", "listen c", "bind :1", "server a 10.0.0.1"] },
        new()
        {
            Lines = ["defaults x", "maxconn 9", "defaults", "listen c from x", "bind :1", "server a 10.0.0.1"],
            Notes = ["2: maxconn"],
        },
        new()
        {
            Lines = ["listen old", "disabled", "bind :2", "server a 10.0.0.1", "listen c", "bind :1", "server a 10.0.0.1"],
            Omits = ["name = \"old\""],
        },
        new()
        {
            Lines = ["frontend f", "bind :1", "use_backend b", "default_backend c", "backend b", "server a 10.0.0.1", "backend c"],
            Writes = ["ip = \"10.0.0.1\""],
        },
        new()
        {
            Lines =
            [
                "frontend f", "bind :1,:2", "acl two dst_port 2", "use_backend b if two", "default_backend c", "backend b",
                "server x 10.0.0.1:7", "backend c", "server y 10.0.0.2:8",
            ],
            Writes = ["port = 1\ntarget_port = 8", "port = 2\ntarget_port = 7"],
        },
        new()
        {
            Lines = ["listen c", "bind :1", "server db a.example backup", "server db-main b.example"],
            Writes = ["backup_nodes = [\"db_-*\"]", "name = \"db_\""],
        },
        new()
        {
            Lines =
            [
                "resolvers r", "nameserver n 10.0.0.53:53", "hold obsolete 30s", "listen c", "bind :1", "server a a.example resolvers r",
            ],
            Writes = ["hold = \"30s\""],
        },
        new()
        {
            Lines =
            [
                "listen c", "bind :1", "server a 10.0.0.1", "frontend f", "mode http", "bind :80", "http-request redirect scheme https",
            ],
            Notes = ["4: must be resolved: frontend"],
        },
        new() { Lines = ["listen c", "bind :1"], Writes = ["# NOT USABLE AS IT IS"], Notes = ["2: must be resolved: c has no server"] },
        new()
        {
            Lines =
            [
                "defaults", "option httpchk GET /up", "listen c", "bind :1", "http-check expect status 200", "server a 10.0.0.1 check",
            ],
            Writes = ["check = { type = \"http\", path = \"/up\", status = 200"],
            Notes = ["5: with these rules, HAProxy 2.2 and later ignore the request of the defaults"],
        },
        new()
        {
            Lines = ["defaults", "option httpchk", "listen c", "bind :1", "http-check expect status 200", "server a 10.0.0.1 check"],
            Writes = ["check = { type = \"http\", status = 200, method = \"OPTIONS\""],
        },
        new()
        {
            Lines =
            [
                "defaults", "option httpchk GET /up", "listen c", "bind :1", "http-check send meth GET uri /b", "server a 10.0.0.1 check",
            ],
            Writes = ["check = { type = \"http\", path = \"/b\""],
        },
        new()
        {
            Lines = ["defaults", "option httpchk GET /up", "listen c", "bind :1", "server a 10.0.0.1 check"],
            Writes = ["check = { type = \"http\", path = \"/up\""],
        },
    ];

    [Theory]
    [MemberData(nameof(Settings))]
    public Task Import_Setting_IsConvertedOrNoted(Setting setting) => setting.VerifyAsync();

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_Sections_AreCombinedAsHaproxyDoes(WholeFile file) => file.VerifyAsync();

    public sealed class Setting : ImportCase
    {
        /// <summary>Lines of a listen section, from line 3 on. Two servers follow them.</summary>
        public string[] Section { get; init; } = ["# nothing"];

        /// <summary>The options of both servers.</summary>
        public string ServerOptions { get; init; } = "";

        protected override string[] Input =>
            ["listen web", "bind :80", .. Section, $"server a 10.0.0.1:80 {ServerOptions}", $"server b 10.0.0.2:80 {ServerOptions}"];
    }
}
