namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of single settings of HAProxy. A ";" separates lines. In the notes, "!" marks one that must be resolved.</summary>
public sealed class HaproxyWordTests
{
    private const string Http = "check = { type = \"http\", ", Https = "check = { type = \"https\", ";

    /// <param name="section">Begins on line 3, after the bind.</param>
    /// <param name="options">Of both servers, which follow the section.</param>
    [Theory]
    [InlineData("option httpchk GET /readyz", "check check-ssl verify none", Https + "path = \"/readyz\", verify = false", "")]
    [InlineData(
        "option httpchk;http-check connect ssl port 81;http-check send meth GET uri /up hdr Host a.example;http-check expect status 401",
        "check verify none", Https + "port = 81, path = \"/up\", host = \"a.example\", verify = false, status = 401", "")]
    [InlineData("option httpchk GET /", "check check-ssl ca-file /etc/ca.pem check-sni a.example", Https + "host", "4: ca-file*line 5")]
    [InlineData("option httpchk /x;option ssl-hello-chk", "check", "check = { type = \"tls\", verify = false", "")]
    [InlineData("option httpchk", "check", Http + "method = \"OPTIONS\"", "")]
    [InlineData("option httpchk OPTIONS/replica", "check port 8008", Http + "port = 8008, path = \"/replica\"", "3: HAProxy asks for")]
    [InlineData("option httpchk GET /;http-check expect string active", "check", Http + "status = \"200-599\", expect = \"active\"", "")]
    [InlineData("option httpchk GET /;http-check expect rstatus (2|3)[0-9][0-9]", "check inter 1s", Http + "interval", "")]
    [InlineData("option httpchk GET /;http-check expect ! rstatus ^5", "check", Http + "status = \"200-499\"", "")]
    [InlineData("option httpchk GET /;http-check expect status 200,204", "check", Http + "status = 200", "4: *answers 204 fails")]
    [InlineData("option httpchk GET /;http-check expect ! string down", "check", "", "4: ! http-check expect ! string down")]
    [InlineData("option httpchk;http-check send uri /a;http-check connect;http-check send uri /b", "check", "", "5: ! a check has one")]
    [InlineData("option httpchk GET /up", "", "no check", "")]
    [InlineData(
        "option httpchk GET /", "check inter 3s rise 4", "check = { type = \"http\", interval = \"3s\", timeout = \"3s\", rise = 4", "")]
    [InlineData(
        @"option tcp-check;tcp-check send A\r\n;tcp-check expect string +;tcp-check send \x00\xff;tcp-check expect binary 01", "check",
        """check = { steps = [{ send = "A\r\n" }, { expect = "+" }, { send_hex = "00ff" }, { expect_hex = "01" }]""", "")]
    [InlineData(@"option tcp-check;tcp-check send AUTH\ x\r\n", "check", "", "4: every reader of the API sees this password")]
    [InlineData("option pgsql-check user a", "check", "check = { steps = [{ send_hex = \"00000010000300007573657200610000\"", "")]
    [InlineData("option smtpchk EHLO a.example", "check", """check = { steps = [{ expect = "220" }, { send = "EHLO a.example\r\n" }""", "")]
    [InlineData("option external-check", "check", "", "3: ! option external-check")]
    [InlineData("default-server agent-check agent-port 9201", "check", "", "3: ! agent-check")]
    [InlineData("default-server check port 1;default-server no-check", "", "no check", "")]
    [InlineData("default-server disabled;server c 10.0.0.3 enabled", "", "nodes = [\"c\", { name = \"a\", weight = 0 }", "")]
    [InlineData("#", "", "flow_grace = \"forever\"|allowed_nodes = [\"10.0.0.0/24\"]|max_eject_share = 1.0", "")]
    [InlineData("#", "on-marked-down shutdown-sessions", "flow_grace = \"0s\"", "")]
    [InlineData("server c 10.0.0.3", "backup", "backup_nodes = [\"a\", \"b\"]|backup_use = \"first\"", "")]
    [InlineData("server c 10.0.0.3;option allbackups", "backup", "backup_nodes = [\"a\", \"b\"]|no backup_use", "")]
    [InlineData(
        "stick-table type ip size 1;stick on dst", "on-marked-down shutdown-sessions",
        "scheduler = \"first\"|nodes = [\"a\", \"b\"]|failback = false", "")]
    [InlineData("balance leastconn;stick on src", "", "hash = \"source\"|no scheduler", "4: stick on src")]
    [InlineData("balance first", "", "backup_nodes = [\"b\"]", "")]
    [InlineData("balance rdp-cookie", "", "", "3: balance rdp-cookie")]
    [InlineData("timeout client 12h;timeout server 13h", "", "idle_timeout = \"12h\"", "")]
    [InlineData("timeout client 5s;timeout tunnel 1h", "", "idle_timeout = \"1h\"", "")]
    [InlineData("acl office src 198.51.100.7/24;tcp-request connection reject if !office", "", "allow = [\"198.51.100.0/24\"]", "")]
    [InlineData("tcp-request content accept if { src 10.1.0.0/16 };tcp-request content reject", "", "allow = [\"10.1.0.0/16\"]", "")]
    [InlineData("tcp-request connection reject if { src 10.1.0.0/16 }", "", "no allow =", "3: ! tcp-request")]
    [InlineData("tcp-request connection reject unless { src -f /etc/list }", "", "no allow =", "3: ! tcp-request")]
    [InlineData(
        "tcp-request connection track-sc0 src;tcp-request connection reject if { sc0_conn_cur gt 10 } !{ src 10.1.0.1 }", "",
        "client_limits = { connections = 10, except = [\"10.1.0.1/32\"] }", "")]
    [InlineData(
        "tcp-request connection reject if { src_conn_cur ge 10 };tcp-request connection track-sc1 src", "",
        "client_limits = { connections = 10 }", "")]
    [InlineData("#", "on-marked-up shutdown-backup-sessions", "no scheduler", "")]
    [InlineData("option tcpka;no option tcpka;option tcplog;log global;retries 2;option forwardfor", "", "", "")]
    [InlineData("frobnicate;option magic", "", "", "3: frobnicate: *not know*. Also in line 4 (option magic)")]
    [InlineData("timeout client-fin 1s;option nolinger;ignore-persist if x", "", "", "3: timeout client-fin|4: option nol|5: ignore-")]
    [InlineData("option tcp-check;tcp-check send \"GET ${KEY}\"", "check", "", "4: ! a variable of the environment")]
    [InlineData("option tcp-check;tcp-check send \"$4 \\$A\";tcp-check expect string '$A';log \"${HOST}\"", "check", "", "")]
    [InlineData("default-server magic", "", "", "3: magic: *not know")]
    [InlineData("default-server weight heavy", "", "", "3: ! weight heavy")]
    [InlineData("bind :443 ssl crt /etc/site.pem", "", "", "3: ! ssl")]
    [InlineData("server c db", "", "dns = \"db\"", "3: ! db: *search domains")]
    [InlineData("server c 10.0.0.3 check port 9", "check", "", "4: ! 10.0.0.1 has another check")]
    public async Task Import_Setting_IsConvertedOrNoted(string section, string options, string lines, string notes) =>
        (await ImportAsync($"listen web;bind :80;{section};server a 10.0.0.1:80 {options};server b 10.0.0.2:80 {options}")).Has(
            lines, notes);

    [Theory]
    [InlineData(
        "listen pool;bind :6432;server p 10.0.0.1:6432 track db/a;backend db;option httpchk GET /primary;server a 10.0.0.1:5432 check",
        Http + "port = 5432, path = \"/primary\"", "")]
    [InlineData("defaults;option httpchk GET /up;listen c;bind :1;option redis-check;server a 10.0.0.1 check", "check = { send", "")]
    [InlineData("defaults;maxconn 9;defaults;listen c;bind :1;server a 10.0.0.1", "", "")]
    [InlineData("defaults x;maxconn 9;defaults;listen c from x;bind :1;server a 10.0.0.1", "", "2: maxconn")]
    [InlineData("listen old;disabled;bind :2;server a 10.0.0.1;listen c;bind :1;server a 10.0.0.1", "no name = \"old\"", "")]
    [InlineData("frontend f;bind :1;use_backend b;default_backend c;backend b;server a 10.0.0.1;backend c", "ip = \"10.0.0.1\"", "")]
    [InlineData(
        "frontend f;bind :1,:2;acl two dst_port 2;use_backend b if two;default_backend c;backend b;server x 10.0.0.1:7;backend c;"
        + "server y 10.0.0.2:8", "port = 1\ntarget_port = 8|port = 2\ntarget_port = 7", "")]
    [InlineData(
        "listen c;bind :1;server db a.example backup;server db-main b.example", "backup_nodes = [\"db_-*\"]|name = \"db_\"",
        "3: a.example: *line 4 (b.example)")]
    [InlineData(
        "resolvers r;nameserver n 10.0.0.53:53;hold obsolete 30s;listen c;bind :1;server a a.example resolvers r", "hold = \"30s\"", "")]
    [InlineData("listen c;bind :1;server a 10.0.0.1;frontend f;mode http;bind :80;http-request redirect scheme https", "", "4: ! frontend")]
    [InlineData("listen c;bind :1", "# NOT USABLE AS IT IS", "2: ! c has no server")]
    public async Task Import_Sections_AreCombinedAsHaproxyDoes(string file, string lines, string notes) =>
        (await ImportAsync(file)).Has(lines, notes);

    private static Task<ImportedFiles> ImportAsync(string file) => ImportedFiles.OfAsync(("haproxy.cfg", file.Replace(';', '\n')));
}
