using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>The leader and a follower exchange messages, which carry lease requests and answers.</summary>
public sealed class LeaseHeartbeatsTests : IAsyncLifetime
{
    private static readonly MemberId Follower = new(0x22);

    private readonly HolderSide _side = new();
    private readonly LeaseHeartbeats _leader, _follower;

    public LeaseHeartbeatsTests()
    {
        _leader = new LeaseHeartbeats(_side.Leader, () => throw new InvalidOperationException("It asks nobody."));
        _follower = new LeaseHeartbeats(_side.Leader, () => _side.DataPlane.LeaseClock);
        _follower.Ask(SoleReplica.Id, new LeaseRequest(Follower, 1, TakesAddresses: true, [], new Term(1), null));
    }

    public Task InitializeAsync() => _side.RenewForAsync(TimeSpan.FromSeconds(1));

    public async Task DisposeAsync() => await _side.DisposeAsync();

    [Fact]
    public void Leaving_AfterARequest_HasTheAnswer()
    {
        TimeSpan asked = _side.DataPlane.LeaseClock;
        Exchange();

        _side.Time.Advance(TimeSpan.FromMilliseconds(50));
        Answer();

        LeaseHeartbeats.Renewal renewal = _follower.Take()!;
        renewal.AskedAt.Should().Be(asked);
        renewal.Answer.Granted.Should().BeEmpty("another replica has the address");
        _follower.Take().Should().BeNull();
        Answer().LeaseAnswer.Should().BeNull("each request is answered once");
    }

    [Fact]
    public void Leaving_LeaderIsNotConfirmed_HasNoAnswer()
    {
        Exchange();

        _side.Replica.Confirms = false;

        Answer().LeaseAnswer.Should().BeNull();
    }

    [Fact]
    public void Leaving_ManyMessages_AskEvery25Ms()
    {
        Exchange().LeaseRequest.Should().NotBeNull();
        Exchange().LeaseRequest.Should().BeNull();

        _side.Time.Advance(TimeSpan.FromMilliseconds(25));

        Exchange().LeaseRequest.Should().NotBeNull();
    }

    [Fact]
    public void Received_AnswerToACopyOfThisMachine_IsIgnored()
    {
        Exchange();
        _follower.Ask(SoleReplica.Id, new LeaseRequest(Follower, Instance: 2, TakesAddresses: true, [], new Term(1), null));

        Answer().LeaseAnswer.Should().NotBeNull();

        _follower.Take().Should().BeNull();
    }

    /// <summary>Its clock may not have been this process's.</summary>
    [Fact]
    public void Received_AnswerToALaterTime_IsIgnored()
    {
        Exchange();

        _follower.Received(SoleReplica.Id, new RaftFrame { LeaseAnswer = new() { Instance = 1, AskedAt = ulong.MaxValue } });

        _follower.Take().Should().BeNull();
    }

    [Fact]
    public void Messages_OfAnotherReplicaThanTheLeader_CarryNoLeases()
    {
        RaftFrame frame = new();

        _follower.Leaving(new MemberId(0x33), frame);
        _follower.Received(new MemberId(0x33), new RaftFrame { LeaseAnswer = new() { Instance = 1 } });

        frame.LeaseRequest.Should().BeNull();
        _follower.Take().Should().BeNull();
    }

    [Theory]
    [InlineData(100, 100_000u)]
    [InlineData(101, null)]
    public void Leaving_QuorumAnsweredEarlier_ShortensTheLeaseByAtMostTwoHeartbeats(int beforeMs, uint? shorterByUs)
    {
        _side.Replica.ConfirmedBefore = TimeSpan.FromMilliseconds(beforeMs);
        Exchange();

        (Answer().LeaseAnswer?.ConfirmedBeforeUs).Should().Be(shorterByUs);
    }

    [Fact]
    public void Request_WithTheTimeSinceAnEarlierLeader_ArrivesRoundedDown()
    {
        LeaseRequest request = new(Follower, 1, TakesAddresses: true, [], new Term(2), TimeSpan.FromMilliseconds(300.9));

        LeaseCodec.Read(Follower, LeaseCodec.Write(request)).SinceEarlierLeader.Should().Be(TimeSpan.FromMilliseconds(300));
    }

    /// <summary>The follower sends a message to the leader.</summary>
    private RaftFrame Exchange()
    {
        RaftFrame frame = new();
        _follower.Leaving(SoleReplica.Id, frame);
        _leader.Received(Follower, frame);
        return frame;
    }

    /// <summary>The leader sends one to the follower.</summary>
    private RaftFrame Answer()
    {
        RaftFrame frame = new();
        _leader.Leaving(Follower, frame);
        _follower.Received(SoleReplica.Id, frame);
        return frame;
    }
}
