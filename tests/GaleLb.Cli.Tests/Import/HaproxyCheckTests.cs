namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of HAProxy's health checks.</summary>
public sealed class HaproxyCheckTests
{
    public static TheoryData<Check> HttpChecks =>
    [
        new()
        {
            Section = [@"option httpchk GET / HTTP/1.1\r\nHost:\ a.example\r\nX-A:\ b\r\nConnection:\ close"],
            CheckHas = ["host = \"a.example\"", "headers = { \"X-A\" = \"b\" }"],
        },
        new() { Section = ["option httpchk GET / HTTP/1.1 a.example"], CheckHas = ["host = \"a.example\""] },
        new() { Section = [@"option httpchk GET / HTTP/1.1\r\n\r\nbody"], Notes = ["3: must be resolved: option httpchk"] },
        new() { Section = ["option httpchk GET http://a.example/up"], CheckHas = ["path = \"/up\", host = \"a.example\""] },
        new()
        {
            Section = ["option httpchk GET up"],
            CheckHas = ["path = \"/up\""],
            Notes = ["3: must be resolved: HAProxy asks for \"up\""],
        },
        new() { Section = ["option httpchk", "http-check disable-on-404"], CheckHas = ["drain_status = 404"] },
        new()
        {
            Section = ["option httpchk", "http-check send ver HTTP/1.1 hdr Host a.example:81 uri /up"],
            CheckHas = ["\"Host\" = \"a.example:81\"", "path = \"/up\""],
        },
        new() { Section = ["option httpchk", "http-check send hdr X-A %[srv_name]"], Notes = ["4: must be resolved: http-check send"] },
        new()
        {
            Section = ["option httpchk", "http-check send uri /a", "http-check send uri /b"],
            CheckHas = ["path = \"/a\""],
            Notes = ["5: must be resolved: a check has one"],
        },
        new() { Section = ["option httpchk", "http-check set-var(check.a) int(1)"], Notes = ["4: must be resolved: http-check set-var"] },
        new() { Section = ["option httpchk", "tcp-check expect string \"$A\""], Writes = ["check = { type = \"http\", method"] },
        new() { Section = ["option httpchk GET \"/$PAGE\""], Notes = ["3: must be resolved: a variable"] },
        new() { Section = ["option httpchk", "http-check expect string \"$_A\""], Notes = ["4: must be resolved: a variable"] },
        new()
        {
            Section = ["option httpchk", "http-check expect status 200-204", "http-check expect !status 200"],
            CheckHas = ["status = \"201-204\""],
        },
        new() { Section = ["option httpchk", "http-check expect min-recv 1 comment a rstring up"], CheckHas = ["expect = \"up\""] },
        new() { Section = ["option httpchk", "http-check expect rstring ^up"], Notes = ["4: must be resolved: http-check expect"] },
        new() { Section = ["option httpchk", "http-check expect rstatus ("], Notes = ["4: must be resolved: http-check expect"] },
        new() { Section = ["option httpchk", "http-check expect comment"], Notes = ["4: must be resolved: http-check expect"] },
        new() { Section = ["option httpchk", "http-check expect status 101"], Notes = ["4: must be resolved: no status from 200 to 599"] },
        new()
        {
            Section = ["option httpchk", "http-check expect string a", "http-check expect string b"],
            CheckHas = ["expect = \"a\""],
            Notes = ["5: must be resolved: http-check expect string b"],
        },
        new()
        {
            Section = ["option httpchk", "http-check connect default comment a ssl alpn http/1.1 sni a.example"],
            CheckHas = ["type = \"https\", host = \"a.example\", verify = false"],
        },
        new() { Section = ["option httpchk", "http-check connect alpn h2"], Notes = ["4: must be resolved: http-check connect"] },
        new() { Section = ["option httpchk", "http-check connect port"], Notes = ["4: must be resolved: http-check connect"] },
        new()
        {
            Section = ["option httpchk", "timeout check 5s"],
            CheckHas = ["timeout = \"5s\""],
        },
    ];

    public static TheoryData<Check> TcpChecks =>
    [
        new()
        {
            Section = ["option tcp-check", "tcp-check connect port 81 ssl comment 82"],
            ServerOptions = "port 83",
            CheckHas = ["type = \"tls\", port = 81"],
        },
        new()
        {
            Section = ["option tcp-check", "tcp-check send A", "tcp-check send B", "tcp-check expect rstring ok"],
            CheckHas = ["send = \"AB\", expect = \"ok\""],
        },
        new()
        {
            Section = ["option tcp-check", "tcp-check send-binary 01", "tcp-check send A"],
            CheckHas = ["steps = [{ send_hex = \"01\" }, { send = \"A\" }]"],
        },
        new() { Section = ["option tcp-check", @"tcp-check expect string AUTH\ ok"], Writes = ["check = { expect = \"AUTH ok\""] },
        new() { Section = ["option tcp-check", @"tcp-check expect string \xff"], CheckHas = ["expect_hex = \"ff\""] },
        new() { Section = ["option tcp-check", @"tcp-check expect string \q41\xzz\x4"], CheckHas = [@"\\q41\\xzz\\x4"] },
        new() { Section = ["option tcp-check", @"tcp-check expect string '\n#'\"], CheckHas = [@"\\n#\\"] },
        new() { Section = ["option tcp-check", "tcp-check expect string \"a$"], CheckHas = ["expect = \"a$\""] },
        new() { Section = ["option tcp-check", "tcp-check expect rstring a+"], Notes = ["4: must be resolved: tcp-check expect"] },
        new()
        {
            Section = ["option tcp-check", "tcp-check send-binary xy"],
            Omits = ["check"],
            Notes = ["5: must be resolved: the check was left out"],
        },
        new() { Section = ["option ldap-check"], CheckHas = ["send_hex = \"300c020101600702010304008000\"", "expect_hex = \"0a0100\""] },
        new() { Section = ["option smtpchk"], CheckHas = ["HELO localhost"] },
        new() { Section = ["option mysql-check"], Writes = ["check = { timeout"], Notes = ["3: option mysql-check without a user"] },
        new()
        {
            Section = ["option mysql-check user a"],
            ServerOptions = "check-ssl",
            CheckHas = ["type = \"mysql\"", "user = \"a\""],
            Notes = ["4: the check of MySQL does not use TLS"],
        },
        new() { Section = ["timeout check 5s"], CheckHas = ["timeout = \"2s\""] },
    ];

    public static TheoryData<Check> Options =>
    [
        new() { ServerOptions = "fall 101", CheckHas = ["fall = 100"], Notes = ["4: a server comes or goes after at most 100"] },
        new() { ServerOptions = "addr 10.0.0.9", Notes = ["4: must be resolved: addr 10.0.0.9"] },
        new() { ServerOptions = "check-send-proxy", Notes = ["4: must be resolved: check-send-proxy"] },
        new() { ServerOptions = "check-send-proxy send-proxy-v2", Writes = ["proxy_protocol = true"] },
        new() { ServerOptions = "check-send-proxy send-proxy-v2 port 80", Writes = ["check = { timeout"] },
        new() { ServerOptions = "check-send-proxy send-proxy-v2 port 81", Notes = ["4: must be resolved: check-send-proxy"] },
        new() { ServerOptions = "ssl", CheckHas = ["type = \"tls\""], Notes = ["4: must be resolved: ssl: GaleLB does not encrypt"] },
        new() { ServerOptions = "ssl port 81", Omits = ["check = { type"], Notes = ["4: must be resolved: ssl"] },
        new() { ServerOptions = "ssl addr 10.0.0.1", Omits = ["check = { type"], Notes = ["4: must be resolved: ssl"] },
        new() { ServerOptions = "ssl no-check-ssl", Omits = ["check = { type"], Notes = ["4: must be resolved: ssl"] },
        new()
        {
            ServerOptions = "check-ssl ca-file /etc/ca.pem",
            CheckHas = ["ca_file = \"ca.pem\""],
            Notes = ["4: to do: ca-file", "4: must be resolved: the check fails unless"],
        },
        new() { ServerOptions = "check-ssl ca-file /etc/ca.pem verify none", CheckHas = ["verify = false"] },
        new() { ServerOptions = "check-ssl verifyhost a.example ca-file @system-ca", CheckHas = ["host = \"a.example\", timeout"] },
        new()
        {
            ServerOptions = "check-ssl crt /etc/me.pem",
            CheckHas = ["cert_file = \"me.pem\", key_file = \"me.pem\""],
            Notes = ["4: to do: crt"],
        },
        new() { Section = ["option ssl-hello-chk"], CheckHas = ["{ expect_hex = \"03\" }"] },
        new()
        {
            Section = ["server b 10.0.0.2:80 check inter 5s"],
            CheckHas = ["interval = \"5s\""],
            Notes = ["4: server a has other times"],
        },
        new() { Section = ["server b 10.0.0.2:80"], CheckHas = ["timeout = \"2s\""] },
        new() { Section = ["server b 10.0.0.2:81 check port 80"], CheckHas = ["port = 80"] },
        new() { Section = ["server b 10.0.0.1:81 track a"], CheckHas = ["port = 80"] },
        new() { Section = ["server b 10.0.0.1:81 track a"], ServerOptions = "port 9", CheckHas = ["port = 9"] },
        new() { Section = ["server b 10.0.0.2:80 track a"], Notes = ["3: must be resolved: track a"] },
        new() { Section = ["server b 10.0.0.2:80 track b"], Notes = ["3: must be resolved: track b"] },
        new() { Section = ["server b 10.0.0.1:80 track missing/a"], Notes = ["3: must be resolved: track missing/a"] },
    ];

    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines = ["defaults", "option tcp-check", "tcp-check expect string up", "listen c", "bind :1", "server a 10.0.0.1 check"],
            CheckHas = ["expect = \"up\""],
        },
        new()
        {
            Lines = ["defaults", "option httpchk", "http-check expect status 204", "listen c", "bind :1", "server a 10.0.0.1 check"],
            CheckHas = ["status = 204"],
        },
        new()
        {
            Lines = ["defaults", "http-check expect status 204", "listen c", "bind :1", "option httpchk", "server a 10.0.0.1 check"],
            CheckHas = ["type = \"http\", method"],
        },
        new()
        {
            Lines = ["global", "ssl-server-verify none", "listen c", "bind :1", "server a 10.0.0.1 check check-ssl ca-file /etc/ca.pem"],
            CheckHas = ["verify = false"],
        },
        new() { Lines = ["listen c", "bind :10-20", "server a 10.0.0.1 check"], CheckHas = ["port = 10"] },
        new()
        {
            Lines = ["listen c", "bind :10-20", "server a 10.0.0.1:30 check"],
            Omits = ["check", "target_port"],
            Notes = ["2: must be resolved: c: *each port of a range", "3: must be resolved: this check needs one port"],
        },
    ];

    [Theory]
    [MemberData(nameof(HttpChecks))]
    public Task Import_HttpCheck_IsConvertedOrNoted(Check check) => check.VerifyAsync();

    [Theory]
    [MemberData(nameof(TcpChecks))]
    public Task Import_OtherCheck_IsConvertedOrNoted(Check check) => check.VerifyAsync();

    [Theory]
    [MemberData(nameof(Options))]
    public Task Import_CheckOptionOfAServer_IsConvertedOrNoted(Check check) => check.VerifyAsync();

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_CheckInSeveralSections_IsCombinedAsHaproxyDoes(WholeFile file) => file.VerifyAsync();

    public sealed class Check : ImportCase
    {
        /// <summary>Lines of a listen section, from line 3 on. One checked server follows them.</summary>
        public string[] Section { get; init; } = ["# nothing"];

        public string ServerOptions { get; init; } = "";

        protected override string[] Input => ["listen web", "bind :80", .. Section, $"server a 10.0.0.1:80 check {ServerOptions}"];
    }
}
