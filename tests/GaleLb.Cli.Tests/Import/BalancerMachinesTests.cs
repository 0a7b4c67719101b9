using System.Text;
using GaleLb.Configuration;

namespace GaleLb.Cli.Tests.Import;

/// <summary>Files whose servers are on the machines of the load balancers.</summary>
public sealed class BalancerMachinesTests
{
    private const string Key = "\nshared_machines = true\n";

    private const string Vrrp = "vrrp_instance a {\n unicast_src_ip 10.0.0.1\n unicast_peer {\n 10.0.0.2\n 10.0.0.3\n }\n"
        + " virtual_ipaddress {\n 10.0.0.50/24\n }\n}\n";

    /// <summary>A file of each product, with the servers HOST and 10.0.0.9.</summary>
    public static TheoryData<string> Products =>
    [
        "listen db\n bind *:5000\n server a HOST:5432\n server b 10.0.0.9:5432\n",
        "stream {\n upstream db { server HOST:5432; server 10.0.0.9:5432; }\n server { listen 5000; proxy_pass db; }\n}\n",
        "virtual_server 10.0.0.50 80 {\n real_server HOST 80 {\n }\n real_server 10.0.0.9 80 {\n }\n}\n",
        "-A -t 10.0.0.50:80 -s rr\n-a -t 10.0.0.50:80 -r HOST:80 -m\n-a -t 10.0.0.50:80 -r 10.0.0.9:80 -m\n",
    ];

    [Theory]
    [MemberData(nameof(Products))]
    public async Task Import_ServerOnABalancer_KeepsItAndWritesTheKey(string file)
    {
        ImportedFiles files = await WithVrrpAsync(With(file, "10.0.0.2"));

        Addresses(files).Should().Equal("10.0.0.2", "10.0.0.9");
        files.Run.Output.Should().Contain(Key);
        files.Notes.Should().ContainMatch("*10.0.0.2: with shared_machines, only the ports of services*");
        files.Verdict.Should().Contain("is equivalent but");
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task Import_ServersElsewhere_OmitsTheKey(string file)
    {
        ImportedFiles files = await WithVrrpAsync(With(file, "10.0.0.8"));

        (files.Run.Output + files.Run.Error).Should().NotContain("shared_machines");
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task Import_LoopbackOfAKnownMachine_GetsItsAddress(string file)
    {
        ImportedFiles files = await WithVrrpAsync(With(file, "127.0.0.1"));

        Addresses(files).Should().Equal("10.0.0.1", "10.0.0.9");
        files.Run.Output.Should().Contain(Key);
        files.Notes.Should().ContainMatch("*must be resolved: 127.0.0.1: the server has become 10.0.0.1*let it listen there*");
    }

    [Theory]
    [InlineData("127.0.1.1")]
    [InlineData("[::1]")]
    [InlineData("LocalHost")]
    public async Task Import_LoopbackOfAnUnknownMachine_SaysWhatToWrite(string host)
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("h.cfg", $"listen a\n bind :1\n server a {host}:2\n server b 10.0.0.9:2\n"));

        Addresses(files).Should().Equal("10.0.0.9");
        files.ShouldHaveNotes("3: must be resolved: the server * was left out: *machine's address, write that address here");
    }

    [Theory]
    [InlineData("NAT", 80, 0)]
    [InlineData("NAT", 81, 1)]
    [InlineData("DR", 81, 0)]
    public async Task Import_SorryServerBesideARealServer_IsABackupOnlyAsAnotherNode(string method, int port, int backups)
    {
        ImportedFiles files = await WithVrrpAsync(
            $"virtual_server 10.0.0.50 80 {{\n lb_kind {method}\n sorry_server 127.0.0.1 {port}\n real_server 10.0.0.1 80 {{\n }}\n}}\n");

        files.Options.Services[0].BackupNodes.Should().HaveCount(backups);
        files.Options.Nodes.Should().HaveCount(1 + backups);
    }

    [Theory]
    [InlineData("-g", true, "2: to do: 10.0.0.2: *needs it on lo")]
    [InlineData("-i", false, "2: must be resolved: the server 10.0.0.2 was left out: *l3")]
    public async Task Import_ServerOnABalancerWithoutNat_SaysWhatItNeeds(string method, bool isShared, string note)
    {
        ImportedFiles files = await WithVrrpAsync(
            $"-A -t 10.0.0.50:80 -s rr\n-a -t 10.0.0.50:80 -r 10.0.0.2:80 {method}\n-a -t 10.0.0.50:80 -r 10.0.0.9:80 {method}\n");

        files.ShouldHaveNotes(note);
        files.Run.Output.Contains(Key, StringComparison.Ordinal).Should().Be(isShared);
    }

    [Fact]
    public async Task Import_ProxyAtTheAddressOfAServer_MakesThatMachineAReplica()
    {
        ImportedFiles files = await ImportedFiles.OfAsync(("h.cfg", "listen db\n bind 10.0.0.11:3307\n server a 10.0.0.11:3306\n"));

        files.Options.Services[0].Addresses.Should().BeEmpty();
        files.Run.Output.Should().Contain(Key).And.Contain("[{ ip = \"10.0.0.11\", port = 9090 }").And.NotContain("\nfailover");
        files.ShouldHaveNotes("2: must be resolved: 10.0.0.11: this is a machine's own address");
    }

    [Fact]
    public async Task Import_ProxyAlsoAtTheAddressOfItsMachine_MovesOnlyTheOther()
    {
        ImportedFiles files = await WithVrrpAsync("listen db\n bind 10.0.0.50:1,10.0.0.1:1\n server a 10.0.0.9:2\n");

        files.Options.Services.SelectMany(service => service.Addresses).Select(address => $"{address}").Should().Equal("10.0.0.50");
        files.Run.Output.Should().Contain("[{ ip = \"10.0.0.1\", port = 9090 }");
        files.ShouldHaveNotes("2: must be resolved: 10.0.0.1: this is a machine's own address");
    }

    [Fact]
    public async Task Import_ProxyAtAnAddressThatVrrpDoesNotMove_DoesNotMoveIt()
    {
        ImportedFiles files = await WithVrrpAsync("listen db\n bind 10.0.0.50:1,10.7.0.1:1\n server a 10.0.0.9:2\n");

        files.ShouldHaveNotes("2: must be resolved: 10.7.0.1: this is a machine's own address");
    }

    private static string With(string file, string host) => file.Replace("HOST", host, StringComparison.Ordinal);

    private static IEnumerable<string> Addresses(ImportedFiles files) => files.Options.Nodes.Select(node => node.Address.ToString());

    private static async Task<ImportedFiles> WithVrrpAsync(string file)
    {
        GalectlRun run = await ImportedFiles.RunAsync(["vrrp", "other"], ("vrrp", Vrrp), ("other", file));
        run.ExitCode.Should().Be(0, run.Error);
        return new(run, ConfigurationFile.ReadLoadBalancer("lb.toml", Encoding.UTF8.GetBytes(run.Output)).Options!);
    }
}
