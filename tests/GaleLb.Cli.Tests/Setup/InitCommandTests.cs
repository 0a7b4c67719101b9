using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Tests.Setup;

public sealed class InitCommandTests : IAsyncLifetime, IDisposable
{
    private const string Usual = "init --address 10.0.0.50 --source-address 10.0.0.51", KeyPath = "/etc/gale-lb/cluster.key";
    private const string Invitations = "POST /api/v1/cluster/invitations?wait=applied&timeout=2s";

    private readonly MachineDouble _machine = new();
    private ReplicaDouble _replica = null!;

    public async Task InitializeAsync() => _machine.LocalApi = (_replica = await ReplicaDouble.StartAsync()).Url;

    public async Task DisposeAsync() => await _replica.DisposeAsync();

    public void Dispose() => _machine.Dispose();

    [Fact]
    public async Task Init_OnAnEmptyMachine_StartsAReplicaAndPrintsTwoTokensThatItNeverSends()
    {
        _replica.Refuse(Invitations, 503, "No leader", "not yet").Answer(Invitations, "{}");

        GalectlRun run = await _machine.GalectlAsync("init --address 192.0.2.50 --api-port 5556", "10.0.0.51\n", isTyped: true);

        (run.ExitCode, run.Error, _machine.MayCreateCluster).Should().Be((0, "", true));
        LoadBalancerOptions file = ConfigurationFile.LoadLoadBalancer($"{_machine.Root}/etc/gale-lb/lb.toml").Options!;
        (file.PrivateInterface.InterfaceName, file.PublicInterface.InterfaceName, file.PublicInterface.Failover)
            .Should().Be(("eth0", "eth1", AddressFailover.Arp));
        $"{file.Quorum.Addresses.Single()} {file.Quorum.Addresses[0].SourceAddresses.Single()}".Should().Be("10.0.0.2:9090 10.0.0.51");
        string[] tokens = [.. run.Lines.Where(line => line.StartsWith("galectl join 10.0.0.2:5556 ", StringComparison.Ordinal))
            .Select(line => line.Split(' ')[^1])];
        string sent = string.Concat(_replica.Received.Select(request => request.Body));
        tokens.Should().HaveCount(2).And.AllSatisfy(token =>
            sent.Should().Contain(ClusterKey.Read(_machine.Root + KeyPath).DigestOf("join", token)).And.NotContain(token.Split('.')[2]));
    }

    [Theory]
    [InlineData("init --address 10.0.0.50", 2, "--source-address is missing")]
    [InlineData("init --source-address 10.0.0", 2, "is not an IP address")]
    [InlineData("init --source-address 10.0.0.2", 2, "this machine has 10.0.0.2/24 on eth0")]
    [InlineData("init --source-address 10.0.0.255", 2, "the whole subnet")]
    [InlineData("init --source-address 10.0.1.51", 2, "in no local subnet")]
    [InlineData("init --source-address 10.0.0.53", 1, "02:00:00:00:00:53")]
    [InlineData("init --source-address 10.0.0.51 --address 10.0.0.53", 1, "--address: a machine on eth0 has 10.0.0.53")]
    [InlineData("init --source-address 10.0.0.51 --address 10.0.0.51", 2, "two unused addresses")]
    [InlineData(Usual + " --failover-time 1h", 2, "failover_time")]
    [InlineData(Usual + " --replica-port 9091", 1, "TCP port 9091")]
    public async Task Init_WrongInput_ChangesNothing(string arguments, int code, string words)
    {
        _machine.TakenPort = 9091;

        await ShouldChangeNothingAsync(arguments, code, words);
    }

    [Theory]
    [InlineData("/var/lib/gale-lb/identity", "already a replica")]
    [InlineData("/etc/gale-lb/lb.toml", "was edited")]
    [InlineData(KeyPath, "--cluster-key")]
    public async Task Init_BesideFilesOfAnOperator_OverwritesNone(string path, string words)
    {
        _machine.Write(path, ClusterKey.Create());

        await ShouldChangeNothingAsync(Usual, 1, words);
    }

    [Theory]
    [InlineData("systemctl cat", "needs systemd")]
    [InlineData("systemctl enable", "does not start")]
    [InlineData(null, "has created no cluster")]
    public async Task Init_ThatFails_TakesEverythingBack(string? failing, string words)
    {
        _machine.Failing = failing;

        await ShouldChangeNothingAsync(Usual, 1, words);

        _machine.Calls.Contains("systemctl disable --now gale-lb.service").Should().Be(failing != "systemctl cat");
    }

    [Fact]
    public async Task Init_WithTheKeyOfABackup_UsesIt()
    {
        _replica.Answer(Invitations, "{}");
        _machine.Write("/saved.key", ClusterKey.Create());

        (await _machine.GalectlAsync($"{Usual} --cluster-key {_machine.Root}/saved.key")).ExitCode.Should().Be(0);

        _machine.Read(KeyPath).Should().Be(_machine.Read("/saved.key"));
    }

    [Fact]
    public async Task Invite_WithoutTheKey_SendsNothing()
    {
        await ShouldChangeNothingAsync($"invite --api {_replica.Url}", 1, "as root on a replica");

        _replica.Received.Should().BeEmpty();
    }

    [Fact]
    public async Task Invite_DuringAnElection_PrintsTheLineThatTheNextLeaderTakes()
    {
        _machine.Write(KeyPath, ClusterKey.Create());
        _replica.Answer("GET /api/v1/status", """{"replica":{"id":"a1"}}""")
            .Answer("GET /api/v1/cluster", """{"members":[{"id":"a1","api_address":"10.0.0.2:5555"}]}""")
            .Refuse(Invitations, 503, "No leader", "").Answer(Invitations, "{}");

        GalectlRun run = await _machine.GalectlAsync($"invite --api {_replica.Url}");

        string line = run.Lines.Should().ContainSingle().Which;
        line.Should().StartWith("galectl join 10.0.0.2 ");
        _replica.Received[^1].Body.Should().Contain(ClusterKey.Read(_machine.Root + KeyPath).DigestOf("join", line.Split(' ')[^1]));
    }

    private async Task ShouldChangeNothingAsync(string arguments, int code, string words)
    {
        string[] before = _machine.Files;

        GalectlRun run = await _machine.GalectlAsync(arguments);

        run.Error.Should().Contain(words);
        (run.ExitCode, _machine.MayCreateCluster).Should().Be((code, false));
        _machine.Files.Should().Equal(before);
    }
}
