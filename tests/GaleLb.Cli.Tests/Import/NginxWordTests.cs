namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of the settings of nginx. In the notes, "!" marks one that must be resolved.</summary>
public sealed class NginxWordTests
{
    /// <param name="upstream">Stands on line 2, before two servers.</param>
    /// <param name="server">Stands on line 3, before proxy_pass.</param>
    [Theory]
    [InlineData("", "listen 6443;", "name = \"pool\"|port = 6443|target_port = 80|idle_timeout = \"10m\"|flow_grace = \"forever\"", "")]
    [InlineData("least_conn;", "listen 1; proxy_timeout 90;", "scheduler = \"least_connections\"|idle_timeout = \"1m30s\"", "")]
    [InlineData("hash $remote_addr consistent;", "listen 203.0.113.1:1 reuseport;", "hash = \"source\"|addresses = [\"203.0.113.1\"]", "")]
    [InlineData("server 10.0.0.3:80 backup max_conns=7;", "listen 1;", "backup_nodes = [\"10.0.0.3\"]|max_connections = 7", "")]
    [InlineData("server 10.0.0.3:80 down;", "listen 1;", "nodes = [{ name = \"10.0.0.3\", weight = 0 }", "")]
    [InlineData("", "listen 53 udp; listen 53;", "protocol = \"udp\"|check = { type = \"udp\" }|name = \"pool-2\"", "")]
    [InlineData("", "listen 1; allow 10.1.0.0/16; deny all;", "allow = [\"10.1.0.0/16\"]", "")]
    [InlineData("", "listen 1; allow 10.1.0.0/16;", "no allow =", "")]
    [InlineData("", "listen 1; deny 10.1.0.1;", "no allow =", "3: ! deny 10.1.0.1")]
    [InlineData("", "listen 1; limit_conn addr 5;", "client_limits = { connections = 5 }", "")]
    [InlineData("", "listen 1; proxy_protocol on;", "proxy_protocol = true", "3: proxy_protocol: *version 2")]
    [InlineData("", "listen 1 ssl; ssl_certificate '/a b';", "", "3: ! ssl")]
    [InlineData("magic;", "listen 1; frobnicate;", "", "2: magic: *not know*line 3 (frobnicate)")]
    [InlineData("", "listen 53 udp; proxy_responses 1;", "", "3: proxy_responses: ")]
    public async Task Import_Setting_IsConvertedOrNoted(string upstream, string server, string lines, string notes) =>
        (await ImportedFiles.OfAsync(("nginx.conf", $$"""
            stream { limit_conn_zone $binary_remote_addr zone=addr:1m; # a comment; with {
              upstream pool { {{upstream}} server 10.0.0.1:80 max_fails=2; server 10.0.0.2:80; }
              server { {{server}} proxy_pass pool; }
            }
            """))).Has(lines, notes);

    [Fact]
    public async Task Import_WholeFile_FollowsTheIncludesOfStreamAlone()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(
            ("nginx.conf", "include modules-enabled/*.conf;\nevents {}\nhttp { include missing; }\nstream {\n include stream.d/*.conf;\n}"),
            ("stream.d/a.conf", "server {\n listen 1;\n proxy_pass 10.0.0.1:2;\n}\nserver {\n listen 3;\n proxy_pass ${name};\n}"));

        files.Has("port = 1\ntarget_port = 2", "3: http: |7: ! this server was left out");
    }
}
