using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Recovery and local backups of a replica that has a data directory and has lost its quorum.</summary>
public sealed class DataDirectoryApiTests : IAsyncLifetime
{
    private const string Other = "10.98.2.2:9090";

    private readonly string _directory = Directory.CreateTempSubdirectory("galelb-recovery-").FullName;
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync(new ReplicaSetup(DataDirectory: _directory))).WithRoutable(2);
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(new MemberId(0x22), Other, MemberRole.Voter))
            .With(new Member(new MemberId(0x33), "10.98.2.3:9090", MemberRole.Voter, Vacant: true));
        (_api.Replica.Role, _api.Replica.HasLeaderContact, _api.Replica.Confirms) = (RaftRole.Follower, false, false);
        _api.Time.Advance(TimeSpan.FromSeconds(5));
    }

    public async Task DisposeAsync()
    {
        await _api.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(LogLoss.None)]
    [InlineData(LogLoss.Possible)]
    public async Task Recover_AsADryRun_OnlyDescribesThePlan(LogLoss loss)
    {
        WriteLog();
        _api.Replica.Loss = loss;

        ApiAnswer answer = (await _api.SendAsync("POST", "cluster/recover?dry_run=true&force=true")).Being(200);

        answer["outcome"].Should().Be("would_recover");
        answer["detail"].Should().ContainAll("Services: 1, nodes: 2,", "with the last change at", $"members ({Other}) must be gone")
            .And.Contain("they join by themselves").And.NotContain("This is ignored");
        answer["detail"]!.Contains("Its log was damaged").Should().Be(loss != LogLoss.None);
        _api.Recovery.Requested.IsCompleted.Should().BeFalse();
    }

    [Theory]
    [InlineData(false, "they join by themselves")]
    [InlineData(true, "galectl invite")]
    public void Advice_OnTheOtherMachines_FitsTheKindOfFile(bool isMachineOnly, string words) =>
        Recovery.AdviseOnOthers(_api.Context.Identity with { IsMachineOnly = isMachineOnly }).Should().Contain(words);

    [Fact]
    public async Task Recover_Forced_StartsAndNamesTheIgnoredReplicas()
    {
        WriteLog();
        _api.Network.ProcessHandshake(new() { MemberId = 0x22, Address = Other, StateVersionMax = Given.Newest }, dialled: null);

        ApiAnswer answer = (await _api.SendAsync("POST", "cluster/recover?force=true&ignore_running=true")).Being(200);

        answer["outcome"].Should().Be("recovering");
        answer["detail"].Should().Contain($"This is ignored: other members still run, at {Other}");
        await _api.Recovery.Requested.WaitAsync(TimeSpan.FromMinutes(2));
    }

    [Theory]
    [InlineData("", "", 409, "Set force to confirm")]
    [InlineData("?force=true&wait=applied", "", 422, "it cannot wait")]
    [InlineData("?force=true", """{"dry_run":true}""", 400, "belongs in the query")]
    public async Task Recover_WithoutAClearConfirmation_DoesNotStart(string query, string body, int status, string reason)
    {
        WriteLog();

        using HttpResponseMessage response = await _api.SendRawAsync("POST", $"/api/v1/cluster/recover{query}", new StringContent(body));

        (await response.Content.ReadAsStringAsync()).Should().Contain(reason);
        ((int)response.StatusCode).Should().Be(status);
        _api.Recovery.Requested.IsCompleted.Should().BeFalse();
    }

    [Fact]
    public async Task Backup_WithoutALeader_SavesTheLogOnlyOnRequest()
    {
        WriteLog();
        _api.Replica.Apply(new RemoveNode("node-1", Force: true));

        using HttpResponseMessage local = await _api.SendRawAsync("GET", "/api/v1/backup?consistency=local");

        Backup.Decode(await local.Content.ReadAsByteArrayAsync()).State.Nodes.Keys.Should().Equal("node-1", "node-2");
        (await _api.GetAsync("backup")).Being(503)["detail"].Should().Contain("?consistency=local");
    }

    [Fact]
    public async Task Requests_WithAnEmptyDirectory_AreRefused()
    {
        (await _api.GetAsync("backup?consistency=local")).Being(503)["title"].Should().Be("Nothing to save");
        (await _api.SendAsync("POST", "cluster/recover?force=true")).Being(409)["detail"].Should().Contain("Recover another replica");
    }

    private void WriteLog() => _api.Recovery.FromBackup(new Backup(_api.State, 0), _api.State.Baseline, keepsAddresses: false);
}
