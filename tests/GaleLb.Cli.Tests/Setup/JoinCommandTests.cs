using System.Text.Json.Nodes;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Tests.Setup;

public sealed class JoinCommandTests : IAsyncLifetime, IDisposable
{
    private const string Join = "POST /api/v1/cluster/join", Source = "--source-address 10.0.0.52";
    private const string Three = """{"members":[{"id":"a","role":"leader"},{"id":"b","role":"voter"},{"id":"c","role":"voter"}]}""";

    private static readonly ClusterKey Key = new(ClusterKey.Create());
    private static readonly string Token = ClusterToken.Create("join-1", Key.Authority);

    private readonly MachineDouble _machine = new();
    private ReplicaDouble _member = null!, _local = null!;

    private string Command => $"join {new Uri(_member.Url).Authority}";

    private LoadBalancerOptions File => ConfigurationFile.LoadLoadBalancer(_machine.Root + MachineFile.Path).Options!;

    private bool IsSpent => _member.Received.Any(request => !request.PathAndQuery.EndsWith("dry_run=true", StringComparison.Ordinal));

    public async Task InitializeAsync()
    {
        _member = await ReplicaDouble.StartAsync(Key.Issue([]));
        _local = (await ReplicaDouble.StartAsync()).Answer("GET /api/v1/status", """{"replica":{"id":"b"}}""");
        _machine.LocalApi = _local.Url;
    }

    public async Task DisposeAsync()
    {
        await _member.DisposeAsync();
        await _local.DisposeAsync();
    }

    public void Dispose() => _machine.Dispose();

    [Fact]
    public async Task Join_WithTheLineOfInviteAsInput_InstallsKeySecretsAndCommonKeys()
    {
        Answer(Three);
        FoundingMark.Give($"{_machine.Root}/var/lib/gale-lb");
        _machine.Write("/etc/gale-lb/secrets/own", "mine");

        GalectlRun run = await _machine.GalectlAsync($"{Command} - {Source}", $"galectl join 10.0.0.1 {Token}\n");

        run.Output.Should().Be("10.0.0.2 has joined. The cluster has 3 replicas.\n");
        run.Error.Should().Contain("keeps its own secret own");
        (_machine.Read(MachineFile.KeyPath), _machine.Read("/etc/gale-lb/secrets/db"), _machine.Read("/etc/gale-lb/secrets/own"))
            .Should().Be((Key.Export(), "pw", "mine"));
        Path.Exists($"{_machine.Root}/etc/gale-lb/outside").Should().BeFalse();
        (File.PublicInterface.Failover, File.Quorum.JoinsOnly, _machine.MayCreateCluster).Should().Be((AddressFailover.Arp, true, false));
        _member.Received[^1].Body.Should().Be("""{"ip":"10.0.0.2","source_address":"10.0.0.52"}""");
    }

    [Fact]
    public async Task Join_AsAWitness_NeedsNoSourceAddress()
    {
        Answer("""{"waiting":[{"id":"a"}]}""", ("awaits_another", true));

        (await _machine.GalectlAsync($"{Command} {Token} --witness")).Output.Should().Contain("waits for a third machine");

        File.Quorum.IsWitness.Should().BeTrue();
    }

    [Fact]
    public async Task Join_ForADeadMember_TakesItsSourceAddressAlthoughAnotherReplicaAnswersForIt()
    {
        Answer(Three, ("replaces", "10.0.0.3:9090"), ("former_source_address", "10.0.0.53"));

        (await _machine.GalectlAsync($"{Command} {Token} --replace 10.0.0.3")).Output.Should().Contain("replaced the member at 10.0.0.3");

        $"{File.Quorum.Addresses.Single().SourceAddresses.Single()}".Should().Be("10.0.0.53");
    }

    [Theory]
    [InlineData("", "--source-address is missing")]
    [InlineData("", "use --replace instead")]
    [InlineData("--source-address 10.0.0.53", "02:00:00:00:00:53")]
    [InlineData("--source-address 192.0.2.52", "another interface")]
    [InlineData(Source + " --witness", "expected neither")]
    [InlineData(Source + " --public-interface eth7", "expected eth0 or eth1")]
    public async Task Join_WrongInput_KeepsTheToken(string options, string words)
    {
        Answer(Three);

        await ShouldChangeNothingAsync($"{Command} {Token} {options}", words);

        IsSpent.Should().BeFalse();
    }

    [Theory]
    [InlineData("/var/lib/gale-lb/identity", "already a replica")]
    [InlineData(MachineFile.Path, "was edited")]
    [InlineData(MachineFile.KeyPath, "another key")]
    public async Task Join_BesideFilesOfAnOperator_KeepsThemAndTheToken(string path, string words)
    {
        Answer(Three);
        _machine.Write(path, ClusterKey.Create());

        await ShouldChangeNothingAsync($"{Command} {Token} {Source}", words);

        IsSpent.Should().BeFalse();
    }

    [Fact]
    public async Task Join_WithoutRoot_KeepsTheToken()
    {
        Answer(Three);
        _machine.IsPrivileged = false;

        await ShouldChangeNothingAsync($"{Command} {Token} --witness", "run it as root");

        IsSpent.Should().BeFalse();
    }

    [Fact]
    public async Task Join_DamagedTokenOrAnotherCluster_SendsNothingAndQuotesNoToken()
    {
        string ofAnother = ClusterToken.Create("join-1", new ClusterKey(ClusterKey.Create()).Authority);

        await ShouldChangeNothingAsync($"{Command} {ofAnother} {Source}", "TLS failed");
        await ShouldChangeNothingAsync($"{Command} {Token[..^40]} {Source}", "damaged");
        await ShouldChangeNothingAsync($"join {Token} 10.0.0.1 {Source}", "MEMBER is not an IP address");

        _member.Received.Should().BeEmpty();
    }

    [Theory]
    [InlineData("systemctl enable", "does not start")]
    [InlineData("chgrp", "could not read")]
    [InlineData(null, "must admit TCP port 9090")]
    public async Task Join_ThatFailsBeforeAMemberCalls_TakesEverythingBack(string? failing, string words)
    {
        Answer("{}");
        _machine.Failing = failing;

        await ShouldChangeNothingAsync($"{Command} {Token} {Source}", words);
    }

    [Fact]
    public async Task Join_ThatGetsNoVote_FailsButKeepsTheReplicaThatTheLeaderMayHaveAdded()
    {
        Answer("""{"members":[{"id":"a","role":"leader"},{"id":"b","role":"learner"}]}""");

        GalectlRun run = await _machine.GalectlAsync($"{Command} {Token} {Source}");

        run.Error.Should().Contain("has no vote yet");
        (run.ExitCode, _machine.Calls[^1]).Should().Be((1, "systemctl enable --now gale-lb.service"));
    }

    private void Answer(string cluster, params (string Field, JsonNode Value)[] fields)
    {
        JsonNode answer = JsonNode.Parse("""{"address":"10.0.0.2:9090","settings":{"public_interface.failover":"'arp'"}}""")!;
        foreach ((string field, JsonNode value) in fields)
            answer[field] = value;
        _member.Answer($"{Join}?dry_run=true", answer.ToJsonString());
        answer["key"] = Key.Export();
        answer["secrets"] = new JsonObject { ["db"] = "cHc=", ["own"] = "cHc=", ["../outside"] = "cHc=" };
        _member.Answer(Join, answer.ToJsonString());
        _local.Answer("GET /api/v1/cluster", cluster);
    }

    private async Task ShouldChangeNothingAsync(string arguments, string words)
    {
        string[] before = _machine.Files;

        GalectlRun run = await _machine.GalectlAsync(arguments);

        run.Error.Should().Contain(words).And.NotContain(Token.Split('.')[2]);
        run.ExitCode.Should().NotBe(0);
        _machine.Files.Should().Equal(before);
    }
}
