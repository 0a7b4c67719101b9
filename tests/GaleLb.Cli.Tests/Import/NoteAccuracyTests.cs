namespace GaleLb.Cli.Tests.Import;

/// <summary>A file gets the notes that apply to it, and no others.</summary>
public sealed class NoteAccuracyTests
{
    private const string VirtualServer = "virtual_server 10.1.0.1 80 {\nreal_server 10.0.0.1 80\n}";

    [Theory]
    [InlineData("10.0.0.300", 1)]
    [InlineData("10.0.0.1.80", 1)]
    [InlineData("10.0.0.1.example.", 0)]
    public async Task Import_HostThatEndsInANumber_IsAMistypedAddress(string host, int exitCode)
    {
        GalectlRun run = await ImportAsync($"listen a\nbind :1\nserver a {host}");

        run.ExitCode.Should().Be(exitCode, run.Error);
    }

    [Fact]
    public async Task Import_VirtualServerAtAMachinesAddress_DoesNotBlameIpVersions()
    {
        GalectlRun run = await ImportAsync("static_ipaddress { 10.1.0.1/24 }\n" + VirtualServer);

        run.Error.Should().Contain("a machine's own address").And.NotContain("IPv6");
    }

    [Fact]
    public async Task Import_ChainOfProxiesInTwoSpellings_KeepsTheAddress()
    {
        GalectlRun run = await ImportAsync("listen a\nbind ipv4@10.1.0.1:1\nserver a 10.0.0.1\nbackend b\nmode http\nserver a 10.1.0.1:1");

        run.Lines.Should().Contain("addresses = [\"10.1.0.1\"]");
    }

    [Fact]
    public async Task Import_RangeWithoutABackend_NamesAllItsPorts()
    {
        GalectlRun run = await ImportAsync("frontend f\nbind :1-9\nuse_backend b if { dst_port 1 }\nbackend b\nserver a 10.0.0.1");

        run.Error.Should().Contain("range 2-9: no rule");
    }

    [Theory]
    [InlineData("peer a 10.2.0.1:9\npeer b 10.2.0.2:9", true)]
    [InlineData("bind :9\nserver a\nserver b 10.2.0.2:9", true)]
    [InlineData("peer a 10.2.0.1:9", false)]
    [InlineData("peer a 10.2.0.1:9\npeer b 10.2.0.2:9\npeer c 10.2.0.3:9", false)]
    public async Task Import_PeersOfHaproxy_NeedAWitnessIfTheyAreTwo(string peers, bool isPair)
    {
        GalectlRun run = await ImportAsync($"peers p\n{peers}\nlisten a\nbind :1\nserver a 10.0.0.1");

        run.Error.Contains("a third machine or a witness", StringComparison.Ordinal).Should().Be(isPair, run.Error);
    }

    [Theory]
    [InlineData("global\nprealloc-fd\nkey-base /k\nlisten a\nbind :1\nserver a 10.0.0.1")]
    [InlineData("global_defs { use_symlink_paths }\n" + VirtualServer)]
    [InlineData("vrrp_instance a { no_virtual_ipaddress }\n" + VirtualServer)]
    public async Task Import_ValidWordWithoutEffectOnTraffic_PassesStrict(string content)
    {
        GalectlRun run = await ImportAsync(content);

        run.ExitCode.Should().Be(0, run.Error);
    }

    private static Task<GalectlRun> ImportAsync(string content) => ImportedFiles.RunAsync(["--strict", "a.conf"], ("a.conf", content));
}
