using GaleLb.Consensus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class MemberApiTests : IAsyncLifetime
{
    private static readonly MemberId Two = new(0x22);
    private static readonly MemberId Three = new(0x33);

    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = await ApiHarness.StartAsync();

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData("null", MemberRole.Learner)]
    [InlineData("\"voter\"", MemberRole.Learner)]
    [InlineData("\"observer\"", MemberRole.Observer)]
    public async Task Post_AnEmptyReplicasAddress_AdmitsItUnderTheIdItNames(string role, MemberRole expected)
    {
        await using WaitingReplica waiting = await new WaitingReplica(new Introduction { MemberId = 0x99, Empty = true }).StartAsync();
        string body = $$"""{"address":"{{waiting.Address}}","role":{{role}}}""";

        ApiAnswer answer = await _api.SendAsync("POST", "cluster/members", body);

        answer.Being(200)["outcome"].Should().Be("committed");
        answer["index"].Should().Be($"{_api.State.AppliedIndex}");
        _api.Replica.Membership.Find(waiting.Address).Should().Be(new Member(new MemberId(0x99), waiting.Address, expected));
        (await _api.SendAsync("POST", "cluster/members", body)).Being(200)["detail"].Should().Contain("already a member");
    }

    [Fact]
    public async Task Post_AnAddressWithoutAPort_MeansTheDefaultPort()
    {
        string own = _api.Replica.Membership.Members[0].Address;
        own.Should().EndWith(":9090");

        ApiAnswer answer = await _api.SendAsync("POST", "cluster/members", $$"""{"address":"{{own.Split(':')[0]}}"}""");

        answer.Being(200)["detail"].Should().Contain("already a member");
    }

    [Fact]
    public async Task Post_DryRun_AdmitsNobody()
    {
        await using WaitingReplica waiting = await new WaitingReplica(new Introduction { MemberId = 0x99, Empty = true }).StartAsync();

        ApiAnswer answer = await _api.SendAsync("POST", "cluster/members?dry_run=true", $$"""{"address":"{{waiting.Address}}"}""");

        answer.Being(200)["outcome"].Should().Be("would_commit");
        _api.Replica.Membership.Members.Should().ContainSingle();
    }

    [Fact]
    public async Task Post_AReplicaWithData_IsRefused()
    {
        await using WaitingReplica waiting = await new WaitingReplica(new Introduction { MemberId = 0x99, Empty = false }).StartAsync();

        ApiAnswer answer = await _api.SendAsync("POST", "cluster/members", $$"""{"address":"{{waiting.Address}}"}""");

        answer.Being(409)["detail"].Should().Contain("empty data_directory");
        _api.Replica.Membership.Members.Should().ContainSingle();
    }

    [Fact]
    public async Task Post_AnAddressWhereNobodyIs_IsRefused()
    {
        WaitingReplica gone = await new WaitingReplica(new Introduction()).StartAsync();
        await gone.DisposeAsync();

        ApiAnswer answer = await _api.SendAsync("POST", "cluster/members", $$"""{"address":"{{gone.Address}}"}""");

        answer.Being(409)["detail"].Should().StartWith($"the replica at {gone.Address} cannot be added");
        _api.Directory.Find(gone.Address).Should().BeNull("it is not dialled any more");
    }

    [Theory]
    [InlineData("""{"address":"lb-4"}""", "address")]
    [InlineData("""{"address":"10.0.4"}""", "address")]
    [InlineData("""{"address":"10.0.0.4:0"}""", "address")]
    [InlineData("{}", "address")]
    [InlineData("""{"address":"10.0.0.4:9090","role":"king"}""", "role")]
    public async Task Post_ABadMember_IsRefusedByField(string body, string field) =>
        (await _api.SendAsync("POST", "cluster/members", body)).Being(422)["field"].Should().Be(field);

    [Fact]
    public async Task Delete_AMemberWhoseLossTheQuorumBears_RemovesIt()
    {
        SetPeer(Two, active: true);
        SetPeer(Three, active: false);

        (await _api.SendAsync("DELETE", $"cluster/members/{Three}")).Being(200)["outcome"].Should().Be("committed");

        _api.Replica.Membership.Members.Select(m => m.Id).Should().Equal(SoleReplica.Id, Two);
    }

    [Fact]
    public async Task Delete_AMemberWithoutWhichNothingCouldBeDecided_IsRefusedUnlessForced()
    {
        SetPeer(Two, active: true);
        SetPeer(Three, active: false);

        (await _api.SendAsync("DELETE", $"cluster/members/{Two}")).Being(409)["detail"].Should().Contain("1 respond, but 2 are needed");
        _api.Replica.Membership.Members.Should().HaveCount(3);
        (await _api.SendAsync("DELETE", $"cluster/members/{Two}?force=true&dry_run=true")).Being(200);
        _api.Replica.Membership.Members.Should().HaveCount(3);
        (await _api.SendAsync("DELETE", $"cluster/members/{Two}?force=true")).Being(200);
        _api.Replica.Membership.Members.Should().HaveCount(2);
    }

    [Fact]
    public async Task Delete_TheLastVoterOrANonMember_IsRefused()
    {
        (await _api.SendAsync("DELETE", $"cluster/members/{SoleReplica.Id}?force=true")).Being(409)["detail"]
            .Should().Contain("the last voter");
        (await _api.SendAsync("DELETE", $"cluster/members/{Two}")).Being(404);
        (await _api.SendAsync("DELETE", "cluster/members/lb-2")).Being(404);
        (await _api.SendAsync("DELETE", $"cluster/members/{Two}", ifMatch: "\"4\"")).Being(422)["field"].Should().Be("If-Match");
    }

    [Theory]
    [InlineData(null)]
    [InlineData("{}")]
    public async Task Transfer_ToNobodyInParticular_GoesToAVoterThatAnswers(string? body)
    {
        SetPeer(Two, active: false);
        SetPeer(Three, active: true);

        (await _api.SendAsync("POST", "cluster/transfer-leadership", body)).Being(200)["outcome"].Should().Be("transferred");

        _api.Replica.Transfers.Should().Equal(Three);
    }

    [Fact]
    public async Task Transfer_ToOneThatCannotLead_IsRefused()
    {
        SetPeer(Two, active: false);

        (await TransferTo($"{Two}")).Being(409)["detail"].Should().Contain("does not respond");
        (await TransferTo($"{Three}")).Being(404);
        (await TransferTo("lb-2")).Being(422)["field"].Should().Be("to");
        (await TransferTo($"{SoleReplica.Id}")).Being(200)["detail"].Should().Contain("is already the leader");
        (await _api.SendAsync("POST", "cluster/transfer-leadership")).Being(409)["detail"].Should().Contain("no other voter responds");
        _api.Replica.Transfers.Should().BeEmpty();
    }

    [Theory]
    [InlineData("""{"dry_run":true}""")]
    [InlineData(""" {"dryRun":true}""")]
    [InlineData("\uFEFF{\"dry_run\":true}")]
    [InlineData("dry-run=true")]
    [InlineData("{dry_run:true}")]
    [InlineData("""{"dry_run": True}""")]
    public async Task Delete_WithADryRunInTheBody_RemovesNobody(string body)
    {
        SetPeer(Two, active: true);

        using HttpResponseMessage response = await _api.SendRawAsync("DELETE", $"/api/v1/cluster/members/{Two}", new StringContent(body));

        (await response.Content.ReadAsStringAsync()).Should().Contain("dry_run belongs in the query");
        _api.Replica.Membership.Members.Should().HaveCount(2);
    }

    [Theory]
    [InlineData("10.0.0.2:9090", "10.0.0.2", 200)]
    [InlineData("10.0.0.2:9090", "10.0.0.2:9090", 200)]
    [InlineData("[fd00::2]:9090", "FD00:0::2", 200)]
    [InlineData("[fd00::2]:9090", "[fd00::2]:9090", 200)]
    [InlineData("10.0.0.2:9090", "10.0.0.2:5555", 404)]
    [InlineData("10.0.0.2:9090", "10.0.2", 404)]
    [InlineData("10.0.0.2:9090", "167772162", 404)]
    public async Task Delete_ByAddress_RemovesOnlyTheMemberThere(string address, string name, int status)
    {
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Two, address, MemberRole.Voter));

        (await _api.SendAsync("DELETE", $"cluster/members/{Uri.EscapeDataString(name)}")).Being(status);

        _api.Replica.Membership.Members.Should().HaveCount(status == 200 ? 1 : 2);
    }

    [Fact]
    public async Task Requests_ForAnIpOfTwoMembers_AreRefusedWithBothIds()
    {
        SetPeer(Two, active: true);
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(Three, "10.98.2.34:9091", MemberRole.Voter));
        string both = $"{Two} at 10.98.2.34:9090, {Three} at 10.98.2.34:9091";

        (await _api.SendAsync("DELETE", "cluster/members/10.98.2.34")).Being(404)["detail"].Should().Contain(both);
        (await TransferTo("10.98.2.34")).Being(422)["detail"].Should().Contain(both);
        (await TransferTo("10.98.2.34:9090")).Being(200);

        _api.Replica.Transfers.Should().Equal(Two);
    }

    private Task<ApiAnswer> TransferTo(string id) => _api.SendAsync("POST", "cluster/transfer-leadership", $$"""{"to":"{{id}}"}""");

    private void SetPeer(MemberId id, bool active)
    {
        _api.Replica.Membership = _api.Replica.Membership.With(new Member(id, $"10.98.2.{id.Value}:9090", MemberRole.Voter));
        _api.Replica.Progress.Add(new MemberProgress(id, new LogIndex(1), new LogIndex(2), RecentlyActive: active, Snapshotting: false));
    }
}
