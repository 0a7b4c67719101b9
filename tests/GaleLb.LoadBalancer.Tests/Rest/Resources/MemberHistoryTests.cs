using System.Text.Json;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>
/// Tests the events for write requests about members in /api/v1/events. The request and its caller must precede the result.
/// </summary>
public sealed class MemberHistoryTests : IAsyncLifetime
{
    private static readonly MemberId Two = new(0x22);
    private static readonly MemberId Three = new(0x33);

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        foreach (MemberId id in new[] { Two, Three })
        {
            _api.Replica.Membership = _api.Replica.Membership.With(new Member(id, $"10.98.2.{id.Value}:9090", MemberRole.Voter));
            _api.Replica.Progress.Add(new MemberProgress(id, new LogIndex(1), new LogIndex(2), RecentlyActive: true, Snapshotting: false));
        }
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Admission_IsReportedWithItsCaller()
    {
        await using WaitingReplica waiting = await new WaitingReplica(
            new Introduction { MemberId = 0x99, Empty = true, StateVersionMax = ClusterState.StateVersionMax }).StartAsync();
        LogIndex before = _api.State.AppliedIndex;

        ApiAnswer answer = await _api.SendAsync("POST", "cluster/members", $$"""{"address":"{{waiting.Address}}","role":"observer"}""");

        answer.Being(200)["index"].Should().Be($"{before.Value + 2}");
        (await ToldAsync(before)).Should().Equal(
            ($"{before.Next()}", "member_ordered", $"{new MemberId(0x99)}", "rest 127.0.0.1", $"admit {waiting.Address} as observer"),
            ($"{before.Value + 2}", "membership_changed", "", "log", "term 1"));
    }

    [Fact]
    public async Task Removal_IsReportedWithItsCaller()
    {
        LogIndex before = _api.State.AppliedIndex;

        (await _api.SendAsync("DELETE", $"cluster/members/{Three}")).Being(200);

        (await ToldAsync(before))[0].Should().Be(
            ($"{before.Next()}", "member_ordered", $"{Three}", "rest 127.0.0.1", "remove 10.98.2.51:9090"));
    }

    [Fact]
    public async Task Transfer_IsReportedWithItsCaller()
    {
        LogIndex before = _api.State.AppliedIndex;

        (await _api.SendAsync("POST", "cluster/transfer-leadership", $$"""{"to":"{{Two}}"}""")).Being(200);

        (await ToldAsync(before)).Should().Equal(
            ($"{before.Next()}", "member_ordered", $"{Two}", "rest 127.0.0.1", "hand leadership to 10.98.2.34:9090"));
        _api.Replica.Transfers.Should().Equal(Two);
    }

    /// <summary>The repeated request reaches the new leader, to which the leadership was transferred.</summary>
    [Fact]
    public async Task Transfer_RepeatedUnderItsKey_IsCarriedOutOnce()
    {
        await RecordAsync(_api, new RecordMemberCommand($"{SoleReplica.Id}", $"hand leadership to {SoleReplica.Address}"), "hand-over-1");
        LogIndex first = _api.State.AppliedIndex;

        ApiAnswer again = (await _api.SendAsync("POST", "cluster/transfer-leadership", "{}", key: "hand-over-1")).Being(200);

        _api.Replica.Transfers.Should().BeEmpty();
        again["detail"].Should().Contain("already carried out");
        again["index"].Should().Be($"{first}");
        (await _api.SendAsync("POST", "cluster/transfer-leadership", "{}", key: "hand-over-2")).Being(200);
        _api.Replica.Transfers.Should().ContainSingle("another key is another request");
    }

    [Fact]
    public async Task Transfer_AnotherMemberIsElected_FailsOnlyIfOneWasNamed()
    {
        _api.Replica.ElectedInstead = Three;

        ApiAnswer named = (await _api.SendAsync("POST", "cluster/transfer-leadership", $$"""{"to":"{{Two}}"}""")).Being(409);
        ApiAnswer any = (await _api.SendAsync("POST", "cluster/transfer-leadership", "{}")).Being(200);

        named["detail"].Should().EndWith($"{Three} at 10.98.2.51:9090 leads instead");
        any["detail"].Should().Be($"leadership was transferred to {Three} at 10.98.2.51:9090");
    }

    /// <summary>A leader of release 1058177e recorded that it steps down. The repeated request reaches its successor.</summary>
    [Fact]
    public async Task Transfer_RecordedAsAStepDown_IsNotCarriedOutAgain()
    {
        await RecordAsync(_api, new RecordMemberCommand($"{Three}", "any text", MemberRequestKind.StepDown), "by the former leader");

        (await _api.SendAsync("POST", "cluster/transfer-leadership", "{}", key: "by the former leader")).Being(200)["detail"]
            .Should().Contain("already carried out");
        _api.Replica.Transfers.Should().BeEmpty();
    }

    [Fact]
    public async Task Transfer_RecordedWithItsKind_IsFoundWhateverItsText()
    {
        await RecordAsync(_api, new RecordMemberCommand($"{SoleReplica.Id}", "any text", MemberRequestKind.TransferLeadership), "k");

        (await _api.SendAsync("POST", "cluster/transfer-leadership", "{}", key: "k")).Being(200)["detail"]
            .Should().Contain("already carried out");
        _api.Replica.Transfers.Should().BeEmpty();
    }

    /// <summary>A leader of release 43fe317 recorded the request without its kind.</summary>
    [Fact]
    public async Task RequestRecordedByTheRelease_IsRecognizedAfterTheUpgrade()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        api.Replica.Membership = _api.Replica.Membership;
        api.Replica.Progress.AddRange(_api.Replica.Progress);
        await RecordAsync(api, new RecordMemberCommand($"{SoleReplica.Id}", "hand leadership to 127.0.0.1:9090"), "transfer");
        await RecordAsync(api, new RecordMemberCommand($"{Three}", "remove 10.98.2.51:9090"), "remove");
        await RecordAsync(api, new RecordMemberCommand("0000000000000099", "remove 10.98.2.153:9090"), "removed");
        LogIndex before = api.State.AppliedIndex;

        (await api.SendAsync("POST", "cluster/transfer-leadership", "{}", key: "transfer")).Being(200)["detail"]
            .Should().Contain("already carried out");
        (await api.SendAsync("DELETE", "cluster/members/0000000000000099", key: "removed")).Being(200);
        (await api.SendAsync("DELETE", $"cluster/members/{Three}", key: "remove")).Being(200);

        api.Replica.Transfers.Should().BeEmpty();
        api.Replica.Membership.Members.Should().HaveCount(2);
        api.State.AppliedIndex.Should().Be(before.Next(), "only the removal that had not been carried out is");
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"to":"0000000000000022"}""")]
    public async Task Transfer_ThatFailed_IsTriedAgainUnderItsKeyWithTheSameSuccessor(string body)
    {
        _api.Replica.HandsOver = false;
        (await _api.SendAsync("POST", "cluster/transfer-leadership", body, key: "k")).Being(409)["detail"]
            .Should().Contain("did not take over");
        // Another replica would be selected now.
        _api.Replica.Progress.Reverse();
        (await _api.SendAsync("POST", "cluster/transfer-leadership", body, key: "k")).Being(409)["detail"]
            .Should().Contain("did not take over");

        _api.Replica.HandsOver = true;
        (await _api.SendAsync("POST", "cluster/transfer-leadership", body, key: "k")).Being(200)["outcome"].Should().Be("transferred");

        _api.Replica.Transfers.Should().Equal(Two, Two, Two);
    }

    [Fact]
    public async Task Removal_ByAddressRepeatedUnderItsKey_SparesTheSuccessor()
    {
        const string path = "cluster/members/10.98.2.51";
        Member successor = new(new MemberId(0x44), "10.98.2.51:9090", MemberRole.Learner);
        (await _api.SendAsync("DELETE", path, key: "k")).Being(200);
        (await _api.SendAsync("DELETE", path, key: "k")).Being(200);
        _api.Replica.Membership = _api.Replica.Membership.With(successor);

        (await _api.SendAsync("DELETE", path, key: "k")).Being(200)["detail"].Should().Be($"{Three} is no longer a member");

        _api.Replica.Membership.Members.Should().Contain(successor);
    }

    [Fact]
    public async Task Removal_RepeatedUnderItsKey_IsAnsweredAsTheFirst()
    {
        ApiAnswer first = (await _api.SendAsync("DELETE", $"cluster/members/{Three}", key: "k")).Being(200);
        ApiAnswer again = (await _api.SendAsync("DELETE", $"cluster/members/{Three}", key: "k")).Being(200);
        ulong.Parse(again["index"]!).Should().BeLessThanOrEqualTo(ulong.Parse(first["index"]!));

        (await _api.SendAsync("DELETE", "cluster/members/0000000000000099", key: "k")).Being(404);
        (await _api.SendAsync("DELETE", $"cluster/members/{Three}", key: "other")).Being(404);
    }

    [Fact]
    public async Task Write_UnderAKeyOfAnotherRequest_IsRefused()
    {
        (await _api.SendAsync("POST", "cluster/transfer-leadership", $$"""{"to":"{{Two}}"}""", key: "k")).Being(200);
        (await _api.SendAsync("DELETE", $"cluster/members/{Three}", key: "k")).Being(422)["field"].Should().Be("idempotency_key");
        (await _api.SendAsync("POST", "cluster/transfer-leadership", $$"""{"to":"{{Three}}"}""", key: "k")).Being(422)["field"]
            .Should().Be("idempotency_key");
        _api.Replica.Membership.Members.Should().HaveCount(3);

        (await _api.SendAsync("POST", "blocks", """{"cidr":"203.0.113.0/24"}""", key: "b")).Being(200);
        (await _api.SendAsync("POST", "cluster/transfer-leadership", "{}", key: "b")).Being(422);
        _api.Replica.Transfers.Should().Equal(Two);
    }

    [Fact]
    public async Task WhatIsRefusedOrOnlyTried_IsNotReported()
    {
        LogIndex before = _api.State.AppliedIndex;

        (await _api.SendAsync("DELETE", $"cluster/members/{Three}?dry_run=true")).Being(200);
        (await _api.SendAsync("POST", "cluster/transfer-leadership?dry_run=true")).Being(200);
        (await _api.SendAsync("POST", "cluster/transfer-leadership", $$"""{"to":"{{SoleReplica.Id}}"}""")).Being(200);
        (await _api.SendAsync("DELETE", "cluster/members/0000000000000099")).Being(404);

        _api.State.AppliedIndex.Should().Be(before);
    }

    private static Task<ProposalResult> RecordAsync(ApiHarness api, RecordMemberCommand request, string key) => api.Replica.ProposeAsync(
        CommandCodec.Encode(
            new CommandEnvelope(request) { Origin = "rest 127.0.0.1", IdempotencyKey = key }, CommandCodec.LastUntagged),
        CancellationToken.None);

    private async Task<(string?, string?, string?, string?, string?)[]> ToldAsync(LogIndex after) =>
    [
        .. (await _api.GetAsync($"events?after={after}")).Being(200).Json.GetProperty("events").EnumerateArray().Select(e => (
            (string?)e.GetProperty("index").GetRawText(), Text(e, "kind"), Text(e, "subject"), Text(e, "origin"), Text(e, "cause"))),
    ];

    private static string? Text(JsonElement told, string name) => told.GetProperty(name).GetString();
}
