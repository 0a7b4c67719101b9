using System.Net;
using System.Net.Sockets;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>A replica without a leader neither advises nor accepts a recovery while other replicas of its cluster run.</summary>
public sealed class RecoveryApiTests : IAsyncLifetime
{
    private const string Other = "10.98.2.2:9090", Third = "10.98.2.3:9090", Unknown = "10.98.2.4:9090";
    private const ulong OwnCluster = 0xC1;

    /// <summary>The harness has no directory, so this is the answer if nothing else is in the way.</summary>
    private const string Accepted = "/data does not exist";

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        (_api.Replica.Role, _api.Replica.HasLeaderContact) = (RaftRole.Follower, false);
        _api.Time.Advance(TimeSpan.FromSeconds(5));
    }

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Fact]
    public async Task Recover_ThePortOfAMemberIsClosed_IsAdvised()
    {
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        Dial($"{closed.LocalEndPoint}");

        await ShouldBeAdvisedAsync();
    }

    [Fact]
    public async Task Recover_TheProcessOfAMemberHangs_IsRefused()
    {
        using TcpListener hanging = new(IPAddress.Loopback, 0);
        hanging.Start();
        Dial($"{hanging.LocalEndpoint}");
        Task<string> refusal = RecoverAsync("dry_run=true");
        using Socket connection = await hanging.AcceptSocketAsync();
        await connection.ReceiveAsync(new byte[1]);
        await _api.Time.UntilDueAsync(TimeSpan.FromSeconds(2), timers: 2);

        _api.Time.Advance(TimeSpan.FromSeconds(2));

        string cause = $"{hanging.LocalEndpoint} accepts connections but does not answer";
        (await refusal).Should().Contain(cause);
        (await ReadyAsync()).Should().Contain(cause).And.NotContain("recover");
    }

    [Fact]
    public async Task Recover_AMemberDoesNotKnowThisReplica_IsRefusedWithTheRemedy()
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        peer.Introduced = () => throw new RpcException(new Status(StatusCode.PermissionDenied, "it is not listed"));
        Dial(peer.Address);

        await ShouldBeRefusedAsync($"add {SoleReplica.Address} to its load_balancer_quorum.addresses");
        (await _api.GetAsync("cluster"))["members"].Should().Contain($"{peer.Address} runs, but refuses this replica");
    }

    [Theory]
    [InlineData(0x99, true, 0, null)]
    [InlineData(0x99, false, 0xC2, null)]
    [InlineData(0x99, false, OwnCluster, "has a log, but not that of member")]
    [InlineData(0x99, false, 0, "has a log, but not that of member")]
    [InlineData(0x22, false, 0xC2, "goes on as the new cluster 00000000000000c2")]
    public async Task Recover_AReplicaAtTheAddressOfAMember_IsRefusedUnlessThatIsEmptyOrForeign(
        ulong id, bool isEmpty, ulong cluster, string? cause)
    {
        AddVoters(Other, Third, Unknown);

        Meet(new Introduction { MemberId = id, Address = Other, Empty = isEmpty, LoggedClusterId = cluster });

        await (cause is null ? ShouldBeAdvisedAsync() : ShouldBeRefusedAsync(cause));
    }

    [Theory]
    [InlineData(0, 0x11, null)]
    [InlineData(100, 0x11, "has a newer log, so this replica may have missed a change of members")]
    [InlineData(100, 0x44, "has a newer log, by which this replica is no member")]
    public async Task Recover_BesideAReplicaThatIsNoMember_IsRefusedIfThatHasANewerLog(ulong lastIndex, ulong itsMember, string? cause)
    {
        AddVoters(Other, Third);

        Meet(new Introduction
        {
            MemberId = 0x44,
            Address = Unknown,
            LastIndex = lastIndex,
            Members = { new MemberAddress { MemberId = itsMember } },
        });

        await (cause is null ? ShouldBeAdvisedAsync() : ShouldBeRefusedAsync(cause));
    }

    [Theory]
    [InlineData(0x11, 100, 0, true)]
    [InlineData(0x11, 100, 6, false)]
    [InlineData(0x11, 0, 0, false)]
    [InlineData(0x77, 100, 0, false)]
    public async Task Recover_ARefusedCallerClaimsToBeAMember_IsRefusedIfThatIsAheadAndCallsStill(
        ulong called, ulong lastIndex, int secondsAgo, bool isRefused)
    {
        AddVoters(Other, Third);

        _api.Network.UnknownMembers.Add(new MemberClaim(new MemberId(called), Unknown, new LogEnd(new LogIndex(lastIndex), Term.Zero)));
        _api.Time.Advance(TimeSpan.FromSeconds(secondsAgo));

        await (isRefused ? ShouldBeRefusedAsync($"{Unknown} says that it is a member with a newer log") : ShouldBeAdvisedAsync());
    }

    [Fact]
    public async Task Recover_TwoOfFiveRun_IsRefusedUntilOneIsLeft()
    {
        AddVoters(Other, Third, Unknown, "10.98.2.5:9090");

        Meet(new Introduction { MemberId = 0x22, Address = Other });

        await ShouldBeRefusedAsync("stop all");
    }

    [Fact]
    public async Task Recover_AMemberHasSeenTheRemovalOfThisReplica_IsRefusedWithThatCause()
    {
        AddVoters(Other, Third, Unknown);

        Meet(new Introduction { MemberId = 0x22, Address = Other, LastIndex = 100, Members = { new MemberAddress { MemberId = 0x22 } } });

        await ShouldBeRefusedAsync($"{Other} has a newer log, by which this replica is no member");
    }

    [Theory]
    [InlineData(3, false, "galectl cluster recover")]
    [InlineData(5, true, "the cluster has no quorum here, and `galectl cluster` says why")]
    [InlineData(3, true, "galectl cluster replace")]
    public void Introduction_OfAnEmptyReplicaAtAMembersAddress_AdvisesRecoveryOnlyIfNoOtherRuns(int voters, bool oneRuns, string advice)
    {
        AddVoters(new[] { Other, Third, Unknown, "10.98.2.5:9090" }[..(voters - 1)]);
        if (oneRuns)
            Meet(new Introduction { MemberId = 0x22, Address = Other });

        Meet(new Introduction { MemberId = 0x99, Address = Third, Empty = true });

        _api.Directory.Find(Third)!.Refusal.Should().Contain(advice);
    }

    [Fact]
    public async Task Recover_SoonAfterTheLastContact_WaitsForCallsOfUnknownMembers()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        (api.Replica.Role, api.Replica.HasLeaderContact) = (RaftRole.Follower, false);
        Task<ApiAnswer> answer = api.SendAsync("POST", "cluster/recover?force=true");
        await api.Time.UntilDueAsync(TimeSpan.FromSeconds(3));

        api.Network.UnknownMembers.Add(new MemberClaim(SoleReplica.Id, Unknown, new LogEnd(new LogIndex(100), Term.Zero)));
        api.Time.Advance(TimeSpan.FromSeconds(3));

        (await answer).Being(409)["detail"].Should().Contain(Unknown);
    }

    [Fact]
    public async Task Recover_WithALeader_IsRefusedAlsoIfRunningReplicasAreIgnored()
    {
        _api.Replica.HasLeaderContact = true;

        (await RecoverAsync("force=true&ignore_running=true")).Should().Contain("has a leader");
        (await ReadyAsync()).Should().NotContain("no leader:");
    }

    [Fact]
    public async Task Ready_WithAQuorumButNoLeader_SaysSo()
    {
        AddVoters(Other, Third);

        Meet(new Introduction { MemberId = 0x22, Address = Other });

        (await ReadyAsync()).Should().Contain("no leader: 127.0.0.1:9090 reaches 2 of 3 voters").And.NotContain("recover");
        ApiAnswer cluster = await _api.GetAsync("cluster");
        cluster["no_leader"].Should().Contain("reaches 2 of 3 voters");
        cluster["no_quorum"].Should().Be("null");
    }

    [Fact]
    public async Task Ready_OfARemovedReplica_SaysSo()
    {
        AddVoters(Other);

        _api.Replica.Membership = _api.Replica.Membership.Without(SoleReplica.Id);

        (await ReadyAsync()).Should().Contain("this replica is no member");
    }

    private void AddVoters(params string[] addresses) => _api.Replica.Membership = new Membership([
        .. _api.Replica.Membership.Members,
        .. addresses.Select((address, at) => new Member(new MemberId(0x22 + (ulong)at), address, MemberRole.Voter)),
    ]);

    /// <summary>Makes a port of this test the second voter, and opens the link to it.</summary>
    private void Dial(string address)
    {
        AddVoters(address);
        _api.Network.Follow(_api.Replica.Membership);
    }

    private void Meet(Introduction theirs)
    {
        theirs.StateVersionMax = ClusterState.StateVersionMax;
        _api.Network.ProcessHandshake(theirs, dialled: null);
    }

    private async Task ShouldBeAdvisedAsync()
    {
        (await RecoverAsync("dry_run=true")).Should().Contain(Accepted);
        (await ReadyAsync()).Should().Contain("galectl cluster recover");
    }

    private async Task ShouldBeRefusedAsync(string cause)
    {
        (await RecoverAsync("dry_run=true")).Should().Contain(cause);
        (await RecoverAsync("force=true")).Should().Contain(cause).And.Contain("--ignore-running");
        (await RecoverAsync("force=true&ignore_running=true")).Should().Contain(Accepted);
        (await ReadyAsync()).Should().Contain(cause).And.NotContain("recover");
        ApiAnswer cluster = await _api.GetAsync("cluster");
        (cluster["no_quorum"] + cluster["no_leader"]).Should().Contain(cause).And.NotContain("recover");
    }

    private async Task<string> RecoverAsync(string query) =>
        (await _api.SendAsync("POST", $"cluster/recover?{query}")).Being(409)["detail"]!;

    private async Task<string> ReadyAsync()
    {
        using HttpResponseMessage ready = await _api.SendRawAsync("GET", "/readyz");
        return await ready.Content.ReadAsStringAsync();
    }
}
