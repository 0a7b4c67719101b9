using System.Text;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;

namespace GaleLb.Cli.Tests.Import;

/// <summary>The verdict, several files at once, and inputs beyond the limits.</summary>
public sealed class VerdictTests
{
    private const string Listen = "listen web\n bind *:8443\n server a 10.0.0.11\n";
    private const string Service = "virtual_server 203.0.113.10 80 {\n real_server 10.0.0.1 80 {\n }\n}\n";

    [Theory]
    [InlineData("", "is equivalent", 0)]
    [InlineData(" maxconn 5\n", "is equivalent but for the 1 note above", 0)]
    [InlineData(" use-server a if x\n", "is not usable as it is: 1 note above must be resolved", 1)]
    public async Task Import_AnyResult_EndsWithTheVerdictAndFailsOnlyIfStrict(string line, string verdict, int strictCode)
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("haproxy.cfg", Listen + line));
        GalectlRun strict = await ImportedFiles.RunAsync(["--strict", "haproxy.cfg"], ("haproxy.cfg", Listen + line));

        files.Verdict.Should().Be($"galectl: haproxy.cfg: the result {verdict}");
        files.Run.Output.Contains("# NOT USABLE AS IT IS", StringComparison.Ordinal).Should().Be(strictCode != 0);
        strict.ExitCode.Should().Be(strictCode);
    }

    [Fact]
    public async Task Import_KeepalivedAndHaproxy_TakesAddressInterfaceAndPeersFromTheFirst()
    {
        const string vrrp = "vrrp_instance a {\n interface ens3\n unicast_src_ip 10.0.0.1\n unicast_peer {\n 10.0.0.2\n 10.0.0.3\n }\n"
            + " virtual_ipaddress {\n 10.0.0.50/24\n }\n}\n";

        GalectlRun run = await ImportedFiles.RunAsync(["k.conf", "h.cfg"], ("k.conf", vrrp), ("h.cfg", Listen));

        run.Error.Should().Be("galectl: k.conf, h.cfg: the result is equivalent\n");
        LoadBalancerOptions options = ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(run.Output)).Options!;
        options.Services.Select(ImportedFiles.Describe).Should().Equal("web 10.0.0.50 Tcp/8443>8443 L4 Maglev FiveTuple");
        (options.PublicInterface.InterfaceName, options.PublicInterface.Failover).Should().Be(("ens3", AddressFailover.Arp));
        run.Output.Should().Contain("""[{ ip = "10.0.0.1", port = 9090 }, { ip = "10.0.0.2", port = 9090 }, { ip = "10.0.0.3", """);
    }

    [Theory]
    [InlineData("services", "f:513: is one service too many")]
    [InlineData("nodes", "f:16385: is one server too many")]
    [InlineData("size", "lb.toml would be larger than its limit of 1 MiB")]
    [InlineData("circle", "includes itself")]
    [InlineData("definitions", "at most 4 MiB of text")]
    [InlineData("own definition", "at most 16 deep")]
    [InlineData("binds", "f:1: the proxies up to here have more than 2000 addresses and ports")]
    [InlineData("rules", "f:1: expected at most 1000 lines with tcp-request")]
    [InlineData("defaults", "f:1: expected at most 1000 lines in defaults")]
    [InlineData("options", "expected at most 200 different options")]
    [InlineData("host names", "f:68: is one host name too many")]
    [InlineData("servers", "more than 100000 servers together")]
    [InlineData("group", "has more than 2000 addresses and ports")]
    [InlineData("includes", "f:2001: include missing/2001: expected at most 2000 includes")]
    [Trait("Category", "Extended")]
    public async Task Import_BeyondALimit_IsRefusedInOneLine(string what, string message)
    {
        string content = what switch
        {
            "services" => string.Concat(Enumerable.Range(1, 600).Select(port => $"-A -t 10.1.0.1:{port}\n")),
            "nodes" or "size" => "-A -t 10.1.0.1:1\n" + string.Concat(
                Enumerable.Range(0, what == "size" ? 16_000 : 17_000).Select(n => $"-a -t 10.1.0.1:1 -r 10.2.{n / 256}.{n % 256}\n")),
            "binds" => Listen + Lines(2000, n => $"bind :{n}"),
            "rules" => Listen + Lines(1001, _ => "tcp-request content accept"),
            "defaults" => "defaults\n" + Lines(1001, _ => "retries 1") + Listen,
            "options" => Listen + Lines(201, n => $"default-server option{n}"),
            "host names" => Listen + Lines(65, n => $"server s{n} s{n}.example"),
            "servers" => Listen + Lines(200, n => $"bind :{n}") + Lines(500, n => $"server s{n} 10.0.0.1:{n}"),
            "group" => "virtual_server_group g {\n" + Lines(32, n => $"10.1.0.1-64 {n}") + "}\nvirtual_server group g\n",
            "includes" => Lines(2001, n => $"include missing/{n}"),
            "circle" => "include *\n" + Service,
            "definitions" =>
                string.Concat(Enumerable.Range(1, 12).Select(n => $"$V{n}={string.Concat(Enumerable.Repeat($"${{V{n + 1}}}", 10))}\n"))
                + "$V13=x\nglobal_defs { router_id ${V1} }\n",
            _ => "$V=$V\nglobal_defs { router_id $V }\n",
        };

        GalectlRun run = await ImportedFiles.RunAsync(("f", content));

        (run.ExitCode, run.Output).Should().Be((2, ""));
        run.Error.TrimEnd().Split('\n').Should().ContainSingle().Which.Should().Contain(message);
    }

    /// <summary>Files that lack a line, or in which words have changed places, must not end in an exception.</summary>
    [Theory]
    [InlineData(ImportCommandTests.Haproxy)]
    [InlineData(ImportCommandTests.Keepalived)]
    [InlineData(ImportCommandTests.Ipvsadm)]
    [InlineData(
        "stream {\n upstream a { server 10.0.0.1:1 weight=2 ; }\n server { listen [::]:1 udp ; proxy_pass a ; limit_conn a 1 ; } }")]
    [Trait("Category", "Extended")]
    public async Task Import_DamagedFile_HasAResultOrAMessage(string file)
    {
        Random random = new(1);
        string[] odd = ["", "\n", "{", "}", "!", "\"", "\\", "$", "0", "99999999999", ":", "*", "\0", "/"];
        for (int round = 0; round < 100; round++)
        {
            string[] words = file.Split(' ');
            for (int change = 0; change < 6; change++)
                words[random.Next(words.Length)] = random.GetItems(random.Next(2) == 0 ? odd : words, 1)[0];

            GalectlRun run = await ImportedFiles.RunAsync(("f", string.Join(' ', words)));

            run.Error.TrimEnd().Split('\n')[^1].Should().StartWith("galectl: ", $"round {round} must end with a verdict");
            run.ExitCode.Should().BeInRange(0, 2);
        }
    }

    [Theory]
    [InlineData("IP Virtual Server version 1.2.1 (size=4096)", 2, "this is the output of ipvsadm -L")]
    [InlineData("ipvsadm", 2, "expected keepalived.conf")]
    [InlineData("server {\n location / {\n proxy_pass http://a;\n }\n}", 1, "these are servers of an http block")]
    public async Task Import_SimilarKindOfFile_SaysWhatItIs(string content, int exitCode, string message)
    {
        GalectlRun run = await ImportedFiles.RunAsync(("f", content));

        (run.ExitCode, run.Output).Should().Be((exitCode, ""));
        run.Error.Should().Contain(message);
    }

    [Theory]
    [InlineData(3, "b: makes the files together larger than 4 MiB")]
    [InlineData(4, "a: is larger than 4 MiB")]
    public async Task Import_TooMuchText_NamesTheFile(int mebibytes, string message)
    {
        string content = "global_defs " + new string('#', mebibytes << 20);

        (await ImportedFiles.RunAsync(["a", "b"], ("a", content), ("b", content))).Error.Should().StartWith($"galectl: {message}");
    }

    [Fact]
    public async Task Import_IncludesTooDeep_IsRefused()
    {
        GalectlRun run = await ImportedFiles.RunAsync([.. Enumerable.Range(0, 18).Select(n => ($"f{n}", $"include f{n + 1}"))]);

        run.Error.Should().Match("galectl: f16:1: include f17: *at most 16 deep\n");
    }

    [Fact]
    public async Task Import_ManyLinesWithOneConsequence_ListsTheFirstOnes()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("f", Listen + Lines(23, _ => "maxconn 5")));

        files.ShouldHaveNotes("4: maxconn: *Also in lines 5, 6, *, 12 and 14 more");
    }

    [Theory]
    [InlineData("bind :1\nserver a 10.0.0.1", "\"10.0.0.50\"")]
    [InlineData("bind :::1 v6only\nserver a [fd00::1]", "\"fd00::50\"")]
    [InlineData("bind :1\nserver a ipv6@a.example", "\"10.0.0.50\"")]
    [InlineData("bind :::1", "\"10.0.0.50\", \"fd00::50\"")]
    public async Task Import_KeepalivedMovesBothIpVersions_GivesAProxyThoseOfItsBinds(string proxy, string addresses)
    {
        const string vrrp = "vrrp_instance a { virtual_ipaddress {\n10.0.0.50\nfd00::50\n} }";

        GalectlRun run = await ImportedFiles.RunAsync(["k", "h"], ("k", vrrp), ("h", $"listen web\n{proxy}"));

        run.Lines.Should().Contain($"addresses = [{addresses}]");
    }

    private static string Lines(int count, Func<int, string> line) => string.Concat(Enumerable.Range(1, count).Select(n => line(n) + "\n"));
}
