using System.Text;

namespace GaleLb.Cli.Tests.Import;

/// <summary>Standard input, directories, the output of nginx -T, and included files.</summary>
public sealed class ImportInputTests
{
    private const string Server = "server { listen 1; proxy_pass 10.0.0.1:2; }";
    private const string Listen = "listen a\nbind :1\nserver a 10.0.0.1 check\n";
    private const string Node = "ip = \"10.0.0.1\"";

    [Theory]
    [InlineData(Listen)]
    [InlineData(Server)]
    [InlineData("stream{server{listen 1;proxy_pass 10.0.0.1:2;}}")]
    [InlineData("# configuration file for the pair:\n" + Listen)]
    [InlineData("sudo ipvsadm -A -t 10.1.0.1:1 -s rr\nsudo ipvsadm -a -t 10.1.0.1:1 -r 10.0.0.1")]
    public async Task Import_StandardInput_IsRead(string content)
    {
        GalectlRun run = await PipeAsync(Encoding.UTF8.GetBytes(content));

        run.Error.Should().Be("galectl: stdin: the result is equivalent\n");
        run.Lines.Should().Contain(Node);
    }

    [Theory]
    [InlineData("utf-8", "send = \"grün\"")]
    [InlineData("utf-16", "send = \"grün\"")]
    [InlineData("latin1", "send_hex = \"6772fc6e\"")]
    public async Task Import_LetterInACheck_KeepsItsBytes(string name, string step)
    {
        Encoding encoding = Encoding.GetEncoding(name);
        byte[] content = encoding.GetBytes(Listen + "option tcp-check\ntcp-check send grün");

        GalectlRun run = await PipeAsync([.. encoding.GetPreamble(), .. content]);

        run.Output.Should().Contain(step);
    }

    [Theory]
    [InlineData("1f8b0800", "expected")]
    [InlineData("", "it has no settings")]
    public async Task Import_PackedOrEmptyInput_IsRefused(string bytes, string hint)
    {
        GalectlRun run = await PipeAsync(Convert.FromHexString(bytes));

        run.ExitCode.Should().Be(2);
        run.Error.Should().Contain(hint);
    }

    [Theory]
    [InlineData("empty/*.conf", 0)]
    [InlineData("cut-off.conf", 1)]
    public async Task Import_OutputOfNginx_TakesIncludesFromIt(string further, int exitCode)
    {
        GalectlRun run = await PipeAsync(Encoding.UTF8.GetBytes($$"""
            nginx: configuration file /srv/n/nginx.conf test is successful
            # configuration file /srv/n/nginx.conf:
            http { include s/sites/*; }
            stream { include s/*.conf; include {{further}}; }

            # configuration file /srv/n/s/sites/a.conf:
            server { listen 80; location / { } }

            # configuration file /srv/n/s/a.conf:
            {{Server}}
            proxy_upload_rate 1;
            """));

        run.ExitCode.Should().Be(exitCode, run.Error);
        run.Lines.Should().Contain(Node);
        run.Error.Should().Contain("/srv/n/s/a.conf:2: proxy_upload_rate");
    }

    [Theory]
    [InlineData("a.conf", "server { listen 1; proxy_pass u; }", "b.conf", "upstream u { server 10.0.0.1:2; }", 0)]
    [InlineData("a", Server, "b", "proxy_timeout 5s;", 0)]
    [InlineData("a.cfg", "frontend f\nbind :1\ndefault_backend b", "b.cfg", "backend b\nserver a 10.0.0.1", 0)]
    [InlineData("a.cfg", Listen, "a.cfg.bak", Listen, 0)]
    [InlineData("a.cfg", Listen, "b.cfg", "# nothing", 0)]
    [InlineData("a.cfg", Listen, "b.cfg", "server b 10.0.0.2", 1)]
    [InlineData("nginx.conf", "stream { include a.conf; }", "a.conf", Server, 0)]
    [InlineData("a.conf", "virtual_server group g { real_server 10.0.0.1 1 }", "b.conf", "virtual_server_group g { 10.1.0.1 1 }", 0)]
    [InlineData("nginx.conf", "include modules-enabled/*.conf;", "modules-enabled/s.conf", $"stream {{ {Server} }}", 0)]
    [InlineData("nginx.conf", $"stream {{ include s/*.conf; {Server} }}", "s/README", "empty", 0)]
    [InlineData("nginx.conf", $"stream {{ include s/*.conf; {Server} }}", "README", "not copied", 1)]
    [InlineData("nginx.conf", $"stream {{ include *.stream; {Server} }}", "README", "not copied", 1)]
    [InlineData("nginx.conf", $"stream {{ include s/[a-z]*; {Server} }}", "s/a", "not expanded", 1)]
    [InlineData("haproxy.cfg", Listen, "conf.d/more.cfg", Listen, 1)]
    [InlineData("haproxy.conf", Listen, "keepalived.conf", "global_defs {\n}", 0)]
    public async Task Import_Directory_IsOneConfiguration(string first, string firstText, string second, string secondText, int exitCode)
    {
        GalectlRun run = await ImportedFiles.RunAsync(["--strict", "d/"], ($"d/{first}", firstText), ($"d/{second}", secondText));

        run.ExitCode.Should().Be(exitCode, run.Error);
        run.Lines.Should().Contain(Node).And.ContainSingle(line => line == "[[services]]");
    }

    [Theory]
    [InlineData("d", 1)]
    [InlineData("d d/conf.d", 0)]
    [InlineData("d d/conf.d/more.cfg", 0)]
    public async Task Import_PartsOfHaproxyBesideKeepalived_MustBeNamed(string arguments, int exitCode)
    {
        GalectlRun run = await ImportedFiles.RunAsync(
            ["--strict", .. arguments.Split(' ')],
            ("d/haproxy.cfg", Listen), ("d/keepalived.conf", "global_defs {\n}"), ("d/conf.d/more.cfg", "global\ndaemon"));

        run.ExitCode.Should().Be(exitCode, run.Error);
    }

    [Fact]
    public async Task Import_OneConsequenceInTwoFiles_IsNotedOnce()
    {
        GalectlRun run = await ImportedFiles.RunAsync(["d"], ("d/a.cfg", "global\nmaxconn 1"), ("d/b.cfg", Listen + "maxconn 1"));

        run.Error.Should().Match("d/a.cfg:2: maxconn: *. Also in b.cfg:4\ngalectl: d: *1 note above\n");
    }

    private static async Task<GalectlRun> PipeAsync(byte[] content)
    {
        using StringWriter output = new(), error = new();
        GalectlEnvironment environment = GalectlRun.EnvironmentOf(new Dictionary<string, string>(), false, output, error);
        return await GalectlRun.OfAsync(environment with { InputBytes = () => new MemoryStream(content) }, "import", "--strict", "-");
    }
}
