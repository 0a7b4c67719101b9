using System.Net;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Peers;

/// <summary>Tests whom a replica admits after it has missed changes of members.</summary>
public sealed class MissedMemberTests : IAsyncDisposable
{
    private const ulong OwnCluster = 0xC1;
    private static readonly ReplicaIdentity Identity = new(
        IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "127.0.0.1:5555", "1.0");

    private readonly ManualTime _time = new();
    private readonly StateStore _store;
    private readonly SoleReplica _replica;
    private readonly PeerHandshake _handshake;
    private readonly PeerNetwork _network;

    public MissedMemberTests()
    {
        _store = new StateStore(new LogClock(_time));
        _replica = new SoleReplica(_store) { HasLeaderContact = false };
        FileSettings file = new(SampleOptions.Of());
        _replica.Apply(new Bootstrap(new ClusterId(OwnCluster), 42, file.Cluster));
        _replica.Role = RaftRole.Follower;
        TableView table = new(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null);
        _handshake = new PeerHandshake(Identity, file, _replica, _store, Given.View(() => table), Given.Heard(() => []));
        _network = new PeerNetwork(Identity, new PeerDirectory(), tls: null, _time, NullLogger<PeerNetwork>.Instance);
        _network.Start(SoleReplica.Id, _handshake, _ => { }, addReport: _ => { });
    }

    public ValueTask DisposeAsync() => _network.DisposeAsync();

    [Theory]
    [InlineData("", true)]
    [InlineData("this replica has a leader", false)]
    [InlineData("its log is not newer", false)]
    [InlineData("its members lack this replica", false)]
    [InlineData("it is of another cluster", false)]
    [InlineData("it is no member", false)]
    public async Task Follow_AReplicaNamesAnUnknownMember_AdmitsThatUnless(string flaw, bool isAdmitted)
    {
        Introduction theirs = Ahead(0x22);
        await using WaitingReplica known = await new WaitingReplica(theirs).StartAsync();
        await using WaitingReplica added = await new WaitingReplica(Ahead(0x44)).StartAsync();
        theirs.Members.Add([new MemberAddress { MemberId = 0x44, Address = added.Address }, new MemberAddress { Address = "nonsense" }]);
        if (flaw != "it is no member")
            _replica.Membership = _replica.Membership.With(new Member(new MemberId(0x22), known.Address, MemberRole.Voter));
        _replica.HasLeaderContact = flaw == "this replica has a leader";
        theirs.LastIndex = flaw == "its log is not newer" ? _replica.Status.LastIndex.Value : theirs.LastIndex;
        theirs.ClusterId = flaw == "it is of another cluster" ? 0xC2ul : 0;
        if (flaw == "its members lack this replica")
            theirs.Members.RemoveAt(0);
        _network.ProcessHandshake(theirs, known.Address);

        _network.Follow(_replica.Status);

        _network.Guests.Should().Equal(isAdmitted ? [added.Address] : []);
        _network.Links.Any(link => link.Address == added.Address).Should().Be(isAdmitted);
        _replica.HasLeaderContact = true;
        _network.Follow(_replica.Status);
        _network.Guests.Should().BeEmpty();
        _network.Links.Should().NotContain(link => link.Address == added.Address);
    }

    /// <summary>After a start, the other replica has applied nothing.</summary>
    [Theory]
    [InlineData(100, OwnCluster, null)]
    [InlineData(1, OwnCluster, "belongs to member")]
    [InlineData(100, 0xC2, "is none of this cluster")]
    public void Check_AnotherReplicaAtTheAddressOfAMember_IsAcceptedWithANewerLogOfThisCluster(ulong last, ulong cluster, string? refusal)
    {
        Introduction theirs = Ahead(0x44);
        (theirs.Address, theirs.LastIndex, theirs.LoggedClusterId) = ("10.98.2.2:9090", last, cluster);
        _replica.Membership = _replica.Membership.With(new Member(new MemberId(0x22), theirs.Address, MemberRole.Voter));

        string? verdict = _handshake.Check(theirs).Refusal;

        if (refusal is null)
            verdict.Should().BeNull();
        else
            verdict.Should().Contain(refusal);
    }

    [Fact]
    public void LoggedCluster_LogWithABootstrap_HasItsId()
    {
        LoggedCluster logged = new(_replica);
        byte[] bootstrap = CommandCodec.Encode(
            new CommandEnvelope(new Bootstrap(new ClusterId(0xC7), 42, new FileSettings(SampleOptions.Of()).Cluster)),
            CommandCodec.LastUntagged);
        logged.Id.Should().Be(0);

        _replica.FirstEntries =
        [
            new Entry(new LogIndex(1), new Term(1), EntryKind.Empty, default),
            new Entry(new LogIndex(2), new Term(1), EntryKind.Command, bootstrap),
        ];
        _replica.Apply(new UnstageSettings());

        logged.Id.Should().Be(0xC7);
    }

    [Fact]
    public async Task Introduce_ToAMemberThatDoesNotKnowThisReplica_IsRefusedAndNoticed()
    {
        List<MemberClaim> claims = [];
        PeerAccess access = Unlisting(claims.Add);
        await using RpcServer server = new(
            new RpcServerOptions { EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)], Authorize = access.Check, Time = _time },
            binder => PeerService.BindService(binder, new WaitingReplica(new Introduction())));
        await server.StartAsync();
        _replica.Membership = _replica.Membership.With(new Member(new MemberId(0x22), $"{server.EndPoints[0]}", MemberRole.Voter));

        _network.Follow(_replica.Status);

        await _time.UntilDueAsync(TimeSpan.FromMilliseconds(100));
        claims.Should().Equal(new MemberClaim(new MemberId(0x22), SoleReplica.Address, _replica.Status.End));
    }

    [Theory]
    [InlineData("0000000000000022 10.98.2.4:9090 7 1", true)]
    [InlineData("0000000000000022 10.98.2.5:9090 7 1", false)]
    [InlineData("0000000000000022 here 7 1", false)]
    [InlineData("me 10.98.2.4:9090 7 1", false)]
    [InlineData("0000000000000022 10.98.2.4:9090 -7 1", false)]
    [InlineData("0000000000000022 10.98.2.4:9090 7", false)]
    public void Access_WithAClaim_IsDeniedAndNoticesOnlyOneForTheCallersAddress(string claim, bool isNoticed)
    {
        List<MemberClaim> claims = [];
        DefaultHttpContext http = new();
        http.Connection.RemoteIpAddress = IPAddress.Parse("10.98.2.4");
        http.Request.Headers[MemberClaim.Header] = claim;

        Unlisting(claims.Add).Check(http).StatusCode.Should().Be(Grpc.Core.StatusCode.PermissionDenied);

        claims.Should().HaveCount(isNoticed ? 1 : 0);
    }

    [Theory]
    [InlineData(true, Grpc.Core.StatusCode.PermissionDenied, true)]
    [InlineData(false, Grpc.Core.StatusCode.PermissionDenied, false)]
    [InlineData(true, Grpc.Core.StatusCode.Unavailable, false)]
    public void Advice_AMemberDeniesAccess_NamesAnOldImageUntilItAnswers(bool isMember, Grpc.Core.StatusCode answer, bool isNamed)
    {
        const string Other = "10.98.2.2:9090";
        if (isMember)
            _replica.Membership = _replica.Membership.With(new Member(new MemberId(0x22), Other, MemberRole.Voter));

        _network.Diagnosed(Other, new Grpc.Core.Status(answer, "no"));

        $"[{OldImageAdvice.OfAnotherReplica(_network.Directory)}]".Should().Match(isNamed ? $"*{Other}*present lb.toml there*" : "[]");
        _network.ProcessHandshake(Ahead(0x22), Other);
        OldImageAdvice.OfAnotherReplica(_network.Directory).Should().BeNull();
    }

    private static PeerAccess Unlisting(Action<MemberClaim> claimed) =>
        new(
            Identity with { Peers = [] }, Given.Members(() => Membership.Empty), () => [], mutualTls: false,
            new Refusals(new ManualTime(), NullLogger<Refusals>.Instance), callers: null, claimed);

    private static Introduction Ahead(ulong id) => new()
    {
        MemberId = id,
        StateVersionMax = ClusterState.StateVersionMax,
        LastIndex = 100,
        Members = { new MemberAddress { MemberId = SoleReplica.Id.Value, Address = SoleReplica.Address } },
    };
}
