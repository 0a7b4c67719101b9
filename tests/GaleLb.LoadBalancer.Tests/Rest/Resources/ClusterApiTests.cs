using GaleLb.Consensus;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>What a replica says about its cluster.</summary>
public sealed class ClusterApiTests : IAsyncLifetime
{
    private const string Other = "10.98.2.2:9090";
    private static readonly MemberId Two = new(0x22);

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Two, Other, MemberRole.Voter));
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData(null, 0, true)]
    [InlineData(null, 60, false)]
    [InlineData("it has another file", 0, false)]
    public async Task Get_AnotherMember_IsReachableIfItWasAcceptedLately(string? refusal, int silentFor, bool isReachable)
    {
        _api.Replica.Progress.Add(new MemberProgress(Two, new LogIndex(7), new LogIndex(8), RecentlyActive: true, Snapshotting: false));
        _api.Meet(new Introduction { MemberId = Two.Value, Address = Other, Version = "0.9" }, refusal);
        _api.Time.Advance(TimeSpan.FromSeconds(silentFor));

        ApiAnswer cluster = await _api.GetAsync("cluster");

        cluster.Column("members", "reachable").Should().Equal("True", $"{isReachable}");
        cluster.Column("members", "role").Should().Equal("leader", "voter");
        cluster.Column("members", "version").Should().Equal("1.0", "0.9");
        cluster.Column("members", "match_index").Should().Equal($"{_api.State.AppliedIndex}", "7");
        cluster["waiting"].Should().Be("[]");
        (await _api.GetAsync("status"))["raft"].Should().Contain($"\"members\":2,\"members_reachable\":{(isReachable ? 2 : 1)},");
    }

    [Theory]
    [InlineData(false, "not a member; to add it")]
    [InlineData(true, "this replica has not joined a cluster")]
    public async Task Get_AReplicaThatIsNoMember_WaitsOnceItHasAnswered(bool isEmptyHere, string reason)
    {
        _api.Replica.DirectoryEmpty = isEmptyHere;
        _api.Meet(new Introduction { MemberId = 0x33, Address = "10.98.2.3:9090" });
        _api.Directory.Update("10.98.2.4:9090", peer => peer with { Obstacle = "it does not answer" });

        (await _api.GetAsync("cluster")).Column("waiting", "reason").Should().ContainSingle().Which.Should().StartWith(reason);
    }

    [Fact]
    public async Task Get_UnknownCallers_WaitWhileTheyCallWithoutAClaim()
    {
        _api.Network.UnknownMembers.Add(new(MemberId.None, "10.98.2.4:9090", default));
        _api.Network.UnknownMembers.Add(new(MemberId.None, SoleReplica.Address, default));
        _api.Network.UnknownMembers.Add(new(SoleReplica.Id, "10.98.2.5:9090", default));

        (await _api.GetAsync("cluster")).Column("waiting", "address").Should().Equal("10.98.2.4:9090");
        _api.Time.Advance(TimeSpan.FromSeconds(6));
        (await _api.GetAsync("cluster"))["waiting"].Should().Be("[]");
    }

    [Theory]
    [InlineData(0, "false")]
    [InlineData(1, "true")]
    public async Task Get_MemberWithAnotherTable_DisagreesOnlyAtTheSameIndex(ulong ahead, string agree)
    {
        _api.Open();
        _api.Meet(new() { MemberId = Two.Value, Address = Other, TableDigest = "x", AppliedIndex = _api.State.AppliedIndex.Value + ahead });

        (await _api.GetAsync("cluster"))["digests_agree"].Should().Be(agree);
    }

    [Theory]
    [InlineData(LogLoss.None, "complete", 0)]
    [InlineData(LogLoss.Possible, "in_doubt", 1)]
    [InlineData(LogLoss.Certain, "incomplete", 1)]
    public async Task StatusAndMetrics_ShowTheStateOfTheLog(LogLoss loss, string word, int gauge)
    {
        _api.Replica.Loss = loss;

        (await _api.GetAsync("status")).Json.GetProperty("raft").GetProperty("log").GetString().Should().Be(word);
        (await _api.GetMetricsAsync()).Split('\n').Should().Contain($"galelb_raft_log_incomplete {gauge}");
    }

    [Fact]
    public async Task Get_WithoutALeader_NamesNone()
    {
        _api.Replica.Role = RaftRole.Follower;

        (await _api.GetAsync("cluster"))["leader"].Should().Be("null");
        (await _api.GetAsync("status")).Json.GetProperty("raft").GetProperty("leader").GetString().Should().BeNull();
    }

    [Theory]
    [InlineData(true, true, "it has another file", 0, "waits")]
    [InlineData(false, true, "it has another file", 60, "waits")]
    [InlineData(false, true, null, 0, "waits")]
    [InlineData(false, false, "it has another file", 0, "null")]
    [InlineData(false, true, "it has another file", 0, "it has another file")]
    public async Task Status_WhileWaitingWithoutALeader_BlamesOnlyARecentRefusal(
        bool hasLeader, bool isWaiting, string? refusal, int silentFor, string reason)
    {
        (_api.Replica.HasLeaderContact, _api.Replica.Bootstrap) = (hasLeader, new BootstrapStatus(isWaiting, "waits"));
        _api.Meet(new Introduction { MemberId = Two.Value, Address = Other, StateVersionMax = Given.Newest }, refusal);
        _api.Time.Advance(TimeSpan.FromSeconds(silentFor));

        (await _api.GetAsync("status"))["waiting"].Should().Be(reason);
    }

    [Theory]
    [InlineData("If-None-Match", "422*If-None-Match*")]
    [InlineData("If-Match", "200*committed*")]
    public async Task RemoveMember_WithAnyTagAsACondition_AcceptsOnlyIfMatch(string header, string answer)
    {
        using HttpResponseMessage response = await _api.SendRawAsync("DELETE", $"/api/v1/cluster/members/{Two}", null, (header, "*"));

        $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync()}".Should().Match(answer);
    }

    [Fact]
    public async Task RemoveMember_IsRecordedWithTheReplicaThatTookTheRequest()
    {
        var before = _api.State.AppliedIndex;

        (await _api.SendAsync("DELETE", $"cluster/members/{Two}")).Being(200);

        _api.State.EventsAfter(before).First().Origin.Replica.Should().Be(SoleReplica.Id);
    }

    [Fact]
    public async Task RemoveMember_WithAnUnknownOutcome_SaysWhereToLook()
    {
        _api.Replica.Confirms = false;

        (await _api.SendAsync("DELETE", $"cluster/members/{Two}", key: "k")).Being(503)["detail"]
            .Should().EndWith("may or may not have been carried out; GET /api/v1/cluster shows the result.");
    }

    [Theory]
    [InlineData(true, "no known leader.")]
    [InlineData(false, "no known leader; *`galectl cluster recover`")]
    public async Task RemoveMember_FindsNoLeaderInTime_AddsAdviceIfThereIsNoQuorum(bool hasContact, string detail)
    {
        (_api.Replica.Role, _api.Replica.HasLeaderContact) = (RaftRole.Follower, hasContact);
        Task<ApiAnswer> answer = _api.SendAsync("DELETE", $"cluster/members/{Two}");
        await _api.Time.UntilDueAsync(CommandRunner.WriteTimeout);

        _api.Time.Advance(CommandRunner.WriteTimeout);

        (await answer).Being(503)["detail"].Should().Match(detail);
    }
}
