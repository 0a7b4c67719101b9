namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of the settings of nginx.</summary>
[Trait("Category", "Extended")]
public sealed class NginxWordTests
{
    public static TheoryData<Setting> Settings =>
    [
        new()
        {
            Server = "listen 6443;",
            Writes = ["name = \"pool\"", "port = 6443", "target_port = 80", "idle_timeout = \"10m\"", "flow_grace = \"forever\""],
        },
        new()
        {
            Upstream = "least_conn;",
            Server = "listen 1; proxy_timeout 90;",
            Writes = ["scheduler = \"least_connections\"", "idle_timeout = \"1m30s\""],
        },
        new()
        {
            Upstream = "hash $remote_addr consistent;",
            Server = "listen 203.0.113.1:1 reuseport;",
            Writes = ["hash = \"source\"", "addresses = [\"203.0.113.1\"]"],
            Notes = ["3: to do: 203.0.113.1"],
        },
        new()
        {
            Upstream = "server 10.0.0.3:80 backup max_conns=7;",
            Server = "listen 1;",
            Writes = ["backup_nodes = [\"10.0.0.3\"]", "max_connections = 7"],
        },
        new() { Upstream = "server 10.0.0.3:80 down;", Server = "listen 1;", Writes = ["nodes = [{ name = \"10.0.0.3\", weight = 0 }"] },
        new() { Server = "listen 53 udp; listen 53;", Writes = ["protocol = \"udp\"", "check = { type = \"udp\" }", "name = \"pool-2\""] },
        new() { Server = "listen 1; allow 10.1.0.0/16; deny all;", Writes = ["allow = [\"10.1.0.0/16\"]"] },
        new() { Server = "listen 1; allow 10.1.0.0/16;", Omits = ["allow ="] },
        new() { Server = "listen 1; deny 10.1.0.1;", Omits = ["allow ="], Notes = ["3: must be resolved: deny 10.1.0.1"] },
        new() { Server = "listen 1; limit_conn addr 5;", Writes = ["client_limits = { connections = 5 }"] },
        new() { Server = "listen 1; proxy_protocol on;", Writes = ["proxy_protocol = true"], Notes = ["3: proxy_protocol: *version 2"] },
        new() { Server = "listen 1 ssl; ssl_certificate '/a b';", Notes = ["3: must be resolved: ssl"] },
        new()
        {
            Upstream = "magic;",
            Server = "listen 1; frobnicate;",
            Notes = ["2: must be resolved: magic: *not know*line 3 (frobnicate)"],
        },
        new() { Server = "listen 514 udp; proxy_requests 1;", Writes = ["scheduler = \"round_robin\"", "per_datagram = true"] },
        new() { Server = "listen 53 udp; proxy_responses 1;", Notes = ["3: proxy_responses: "] },
        new() { Server = "listen 1; allow 10.1.0.0/16; allow all; deny all;", Omits = ["allow ="] },
        new() { Server = "listen 1; allow all; deny 10.1.0.1;", Omits = ["allow ="] },
        new() { Server = "listen 1; deny all;", Notes = ["3: must be resolved: deny all"] },
        new() { Server = "listen 1; allow unix:;", Notes = ["3: must be resolved: allow unix:"] },
        new() { Server = "listen 1; allow 10.1.0.1; allow 10.2.0.1; deny all;", Writes = ["allow = [\"10.1.0.1/32\", \"10.2.0.1/32\"]"] },
        new()
        {
            Stream = "allow 10.1.0.1; deny all; limit_conn addr 5;",
            Server = "listen 1;",
            Writes = ["allow = [\"10.1.0.1/32\"]", "client_limits = { connections = 5 }"],
        },
        new()
        {
            Stream = "allow 10.1.0.1; deny all;",
            Server = "listen 1; allow 10.2.0.1; deny all;",
            Writes = ["allow = [\"10.2.0.1/32\"]"],
        },
        new()
        {
            Stream = "limit_conn_zone $server_port zone=port:1m;",
            Server = "listen 1; limit_conn port 5;",
            Omits = ["client_limits"],
            Notes = ["3: limit_conn"],
        },
        new() { Server = "listen 1; limit_conn addr;", Omits = ["client_limits"], Notes = ["3: limit_conn"] },
        new() { Server = "listen 1; limit_conn addr 0;", Omits = ["client_limits"], Notes = ["3: limit_conn"] },
        new()
        {
            Server = "listen 1; limit_conn addr 5; limit_conn addr 9;",
            Writes = ["client_limits = { connections = 5 }"],
            Notes = ["3: limit_conn"],
        },
        new()
        {
            Server = "listen 1 udp; limit_conn addr 5;",
            Omits = ["client_limits"],
            Notes = ["3: must be resolved: *left out for UDP"],
        },
        new() { Server = "listen 1; proxy_ssl on;", Notes = ["3: must be resolved: proxy_ssl"] },
        new()
        {
            Stream = "proxy_ssl on; proxy_protocol on;",
            Server = "listen 1; proxy_ssl off; proxy_protocol off;",
            Omits = ["proxy_protocol"],
        },
        new() { Server = "listen 1; proxy_timeout long;", Writes = ["idle_timeout = \"168h\""], Notes = ["3: proxy_timeout"] },
        new() { Server = "listen 1; listen unix:/run/a;", Notes = ["3: must be resolved: listen unix:/run/a"] },
        new() { Server = "listen 1; listen 127.0.0.1:2;", Omits = ["port = 2"], Notes = ["3: must be resolved: 127.0.0.1"] },
        new() { Upstream = "random two;", Server = "listen 1;", Writes = ["scheduler = \"least_connections\""] },
        new() { Upstream = "hash $server_port;", Server = "listen 1;", Omits = ["hash"], Notes = ["2: hash"] },
        new()
        {
            Upstream = "server 10.0.0.3;",
            Server = "listen 1;",
            Notes = ["2: must be resolved: server: expected an address and a port"],
        },
        new()
        {
            Stream = "resolver 10.0.0.53 10.0.0.54:54 valid=5s;",
            Upstream = "server a.example:80 resolve;",
            Server = "listen 1;",
            Writes = ["name_servers = [\"10.0.0.53:53\", \"10.0.0.54:54\"]"],
        },
        new()
        {
            Upstream = "resolver 10.0.0.53; server a.example:80;",
            Server = "listen 1;",
            Omits = ["name_servers"],
            Writes = ["host = \"a.example\""],
        },
        new()
        {
            Stream = "server{ listen 2; return a; }",
            Server = "listen 1;",
            Omits = ["port = 2"],
            Notes = ["1: must be resolved: this server was left out"],
        },
        new() { Stream = "map a b { default c }", Server = "listen 1;", Notes = ["1: must be resolved: default: expected ;"] },
        new() { Stream = @"log_format a 'b; \' {'; ;", Server = "listen \"1\";", Writes = ["port = 1"] },
        new() { Server = "listen 1; include modules.conf;", Notes = ["3: must be resolved: include modules.conf"] },
        new() { Server = "listen 1; include missing/*;", Notes = ["3: must be resolved: include missing/"] },
    ];

    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines = ["server {", "listen 1 udp;", "proxy_pass 10.0.0.1:2;", "} } # the end"],
            Writes = ["name = \"udp-1\""],
            Omits = ["check"],
        },
        new()
        {
            Lines = ["include missing.conf;", "stream {", "server { listen 1; proxy_pass 10.0.0.1:2; }", @"rest\"],
            Notes =
            [
                "1: must be resolved: include missing.conf", "2: must be resolved: this block is not closed",
                "4: must be resolved: rest*expected ;",
            ],
        },
    ];

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_PartOfAFile_IsConvertedOrNoted(WholeFile file) => file.VerifyAsync();

    [Theory]
    [MemberData(nameof(Settings))]
    public Task Import_Setting_IsConvertedOrNoted(Setting setting) => setting.VerifyAsync();

    [Fact]
    public async Task Import_WholeFile_FollowsTheIncludesOfStreamAlone()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(
            ("nginx.conf", "include modules-enabled/*.conf;\nevents {}\nhttp { include missing; }\nstream {\n include stream.d/*.conf;\n}"),
            ("stream.d/a.conf", "server {\n listen 1;\n proxy_pass 10.0.0.1:2;\n}\nserver {\n listen 3;\n proxy_pass ${name};\n}"));

        files.Run.Output.Should().Contain("\nport = 1\ntarget_port = 2");
        files.ShouldHaveNotes("3: http: ", "7: must be resolved: this server was left out");
    }

    [Fact]
    public async Task Import_FileOfAWebSite_IsNotReadAsHaproxys()
    {
        GalectlRun run = await ImportedFiles.RunAsync(("default", "server {\n listen 80;\n root /srv;\n}\n"));

        (run.ExitCode, run.Output).Should().Be((2, ""));
        run.Error.Should().StartWith("galectl: default: expected keepalived.conf, haproxy.cfg, nginx.conf");
    }

    public sealed class Setting : ImportCase
    {
        /// <summary>Stands on line 1, in the stream block.</summary>
        public string Stream { get; init; } = "";

        /// <summary>Stands on line 2, before two servers.</summary>
        public string Upstream { get; init; } = "";

        /// <summary>Stands on line 3, before proxy_pass.</summary>
        public string Server { get; init; } = "";

        protected override string[] Input =>
        [
            $"stream {{ {Stream} limit_conn_zone $binary_remote_addr zone=addr:1m; # a comment; with {{",
            $"  upstream pool {{ {Upstream} server 10.0.0.1:80 max_fails=2; server 10.0.0.2:80; }}",
            $"  server {{ {Server} proxy_pass pool; }}",
            "}",
        ];
    }
}
