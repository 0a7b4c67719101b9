using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class LeadershipHandoverTests : IAsyncDisposable
{
    private static readonly MemberId Balancer = new(0x22), OtherWitness = new(0x33);
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly NodeSide _side = new();
    private readonly LeadershipHandover _leadership;

    public LeadershipHandoverTests()
    {
        _leadership = Of(_side);
        Rank(_side, SoleReplica.Id, Handicaps.Witness);
        Join(_side, OtherWitness, "10.98.2.3:9090", Handicaps.Witness, match: 9);
    }

    public async ValueTask DisposeAsync()
    {
        await _leadership.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Fact]
    public async Task Round_WitnessLeads_TransfersToABalancerAfterSomeTime()
    {
        Join(_side, Balancer, "10.98.2.2:9090", Handicaps.None, match: 5);
        await RunAsync(4);
        _side.Replica.Transfers.Should().BeEmpty("service addresses may be moving");

        await RunAsync(2);

        _side.Replica.Transfers.Should().Equal([Balancer], "the other witness has a longer log, but is none either");
    }

    [Fact]
    public async Task Round_NoBalancerResponds_GoesOnLeading()
    {
        await RunAsync(60);

        _side.Replica.Transfers.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_BalancerCannotLead_TriesLessAndLessOften()
    {
        Join(_side, Balancer, "10.98.2.2:9090", Handicaps.None, match: 5);
        _side.Replica.HandsOver = false;

        await RunAsync(5 + 10 + 20 + 3);

        _side.Replica.Transfers.Should().HaveCount(3);
    }

    [Theory]
    [InlineData(Handicaps.Witness, Handicaps.FullDisk, false)]
    [InlineData(Handicaps.Witness, Handicaps.Behind, false)]
    [InlineData(Handicaps.FullDisk, Handicaps.None, false)]
    [InlineData(Handicaps.FailingCalls, Handicaps.FailingCalls, false)]
    [InlineData(Handicaps.FailingCalls, Handicaps.Behind, false)]
    [InlineData(Handicaps.FailingCalls, Handicaps.Witness, true)]
    [InlineData(Handicaps.MissesBalancer, Handicaps.Witness, true)]
    [InlineData(Handicaps.MissesBalancer, Handicaps.FullDisk, false)]
    [InlineData(Handicaps.Witness, Handicaps.MissesBalancer, false)]
    [InlineData(Handicaps.MissesOnlyServer, Handicaps.FullDisk | Handicaps.MissesBalancer | Handicaps.Witness, true)]
    [InlineData(Handicaps.MissesOnlyServer, Handicaps.FailingCalls, false)]
    public async Task Round_TransfersOnlyToABetterVoter(Handicaps own, Handicaps other, bool transfers)
    {
        Rank(_side, SoleReplica.Id, own);
        Rank(_side, OtherWitness, other);

        await RunAsync(6);

        _side.Replica.Transfers.Should().HaveCount(transfers ? 1 : 0);
    }

    [Theory]
    [InlineData(Handicaps.MissesBalancer, 0)]
    [InlineData(Handicaps.MissesOnlyServer, 1)]
    public async Task Round_AfterFailedAttempts_WaitsLongerOnlyWhileClientsAreServed(Handicaps own, int transfers)
    {
        Rank(_side, SoleReplica.Id, Handicaps.MissesBalancer);
        _side.Replica.HandsOver = false;
        await RunAsync(5 + 10 + 20 + 3);
        _side.Replica.Transfers.Clear();

        Rank(_side, SoleReplica.Id, own);
        await RunAsync(6);

        _side.Replica.Transfers.Should().HaveCount(transfers);
    }

    [Theory]
    [InlineData(Handicaps.MissesOnlyServer, true, 20)]
    [InlineData(Handicaps.MissesOnlyServer, false, 7)]
    [InlineData(Handicaps.MissesBalancer, true, 4)]
    public async Task Round_BalancerIsMissedAgainAndAgain_BacksOffUnlessTheTransferEndsAnOutage(Handicaps own, bool succeeds, int transfers)
    {
        Rank(_side, SoleReplica.Id, own);
        _side.Replica.HandsOver = succeeds;

        await RunAsync(122);

        _side.Replica.Transfers.Should().HaveCount(transfers);
    }

    [Fact]
    public async Task Round_CallsFailOnlyForMoments_GoesOnLeading()
    {
        for (int turn = 0; turn < 5; turn++)
        {
            Rank(_side, SoleReplica.Id, turn % 2 == 0 ? Handicaps.FailingCalls : Handicaps.None);
            await RunAsync(4);
        }

        _side.Replica.Transfers.Should().BeEmpty();
    }

    [Fact]
    public async Task Round_CallsFailInEachLeadership_TransfersLessOftenUntilAQuietHour()
    {
        Rank(_side, SoleReplica.Id, Handicaps.FailingCalls);
        await RunAsync(5 + 10 + 20 + 3);
        _side.Replica.Transfers.Should().HaveCount(3);

        _side.Time.Advance(TimeSpan.FromHours(1));
        await RunAsync(5 + 10 + 2);

        _side.Replica.Transfers.Should().HaveCount(5);
    }

    [Theory]
    [InlineData(Handicaps.Witness, true)]
    [InlineData(Handicaps.FailingCalls, false)]
    public async Task Round_ClusterIsNew_AWitnessTransfersAtOnce(Handicaps own, bool transfers)
    {
        await using NodeSide side = new(founded: false);
        Rank(side, SoleReplica.Id, own);
        Join(side, Balancer, "10.98.2.2:9090", Handicaps.None, match: 1);
        await using LeadershipHandover leadership = Of(side);

        await leadership.RunOnceAsync(CancellationToken.None);

        side.Replica.Transfers.Should().Equal(transfers ? [Balancer] : []);
    }

    [Fact]
    public async Task Round_ReplicasOfANewClusterHaveJustMet_WarnsOfNoFault()
    {
        await using NodeSide side = new(founded: false);
        Rank(side, SoleReplica.Id, Handicaps.Witness | Handicaps.FailingCalls);
        Join(side, Balancer, "10.98.2.2:9090", Handicaps.FailingCalls, match: 1);
        ToldLogger<LeadershipHandover> log = new();
        await using LeadershipHandover leadership = new(side.Replica, side.Store, side.Facts.Fitness, side.Time, log);

        await leadership.RunOnceAsync(CancellationToken.None);

        log.Lines.Should().ContainSingle().Which.Should().Contain("This witness");
    }

    [Fact]
    public async Task Round_WitnessFollows_TransfersNothing()
    {
        Join(_side, Balancer, "10.98.2.2:9090", Handicaps.None, match: 5);
        _side.Replica.Role = RaftRole.Follower;

        await RunAsync(60);

        _side.Replica.Transfers.Should().BeEmpty();
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 600)]
    public async Task Round_AfterManyAttempts_WaitsTenMinutesOnlyIfTheyFailed(bool succeeds, int delay)
    {
        Join(_side, Balancer, "10.98.2.2:9090", Handicaps.None, match: 5);
        _side.Replica.HandsOver = succeeds;
        await RunAsync(3000);
        _side.Replica.Transfers.Clear();

        await RunAsync(delay + 1);

        _side.Replica.Transfers.Should().ContainSingle();
    }

    private static LeadershipHandover Of(NodeSide side) =>
        new(side.Replica, side.Store, side.Facts.Fitness, side.Time, NullLogger<LeadershipHandover>.Instance);

    private static void Join(NodeSide side, MemberId id, string address, Handicaps handicaps, ulong match)
    {
        side.Replica.Membership = side.Replica.Membership.With(new Member(id, address, MemberRole.Voter));
        Rank(side, id, handicaps, match);
    }

    private static void Rank(NodeSide side, MemberId id, Handicaps handicaps, ulong match = 9)
    {
        side.Replica.Progress.RemoveAll(member => member.Id == id);
        side.Replica.Progress.Add(new(id, new(match), new(match + 1), RecentlyActive: true, Snapshotting: false) { Handicaps = handicaps });
    }

    private async Task RunAsync(int seconds)
    {
        for (int second = 0; second < seconds; second++)
        {
            await _leadership.RunOnceAsync(CancellationToken.None);
            _side.Time.Advance(Second);
        }
    }
}
