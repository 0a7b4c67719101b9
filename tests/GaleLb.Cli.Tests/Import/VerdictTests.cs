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
    public async Task Import_BeyondALimit_IsRefusedInOneLine(string what, string message)
    {
        string content = what switch
        {
            "services" => string.Concat(Enumerable.Range(1, 600).Select(port => $"-A -t 10.1.0.1:{port}\n")),
            "nodes" or "size" => "-A -t 10.1.0.1:1\n" + string.Concat(
                Enumerable.Range(0, what == "size" ? 16_000 : 17_000).Select(n => $"-a -t 10.1.0.1:1 -r 10.2.{n / 256}.{n % 256}\n")),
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
}
