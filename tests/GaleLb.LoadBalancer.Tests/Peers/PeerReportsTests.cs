using GaleLb.Consensus;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Peers;

/// <summary>This replica reaches two others, whose link to each other may have failed.</summary>
public sealed class PeerReportsTests : IAsyncDisposable
{
    private readonly NodeSide _side = new();

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Theory]
    [InlineData("", true)]
    [InlineData("the receiver reaches it", false)]
    [InlineData("the receiver has no rank yet", false)]
    [InlineData("the receiver is refused", false)]
    [InlineData("it is refused", false)]
    [InlineData("it is lost", false)]
    public void Introduction_ForAReplicaThatLacksAReport_PassesItOn(string obstacle, bool isRelayed)
    {
        Introduction receiver = Meet(2);
        Meet(3);
        if (obstacle == "the receiver reaches it")
            receiver.Fitness.Calls.Add(3);
        if (obstacle == "the receiver has no rank yet")
            receiver.Fitness.ClearLeaderRank();
        if (obstacle.EndsWith("refused", StringComparison.Ordinal))
            _side.Directory.Update(Address(obstacle == "it is refused" ? 3 : 2), peer => peer with { Refusal = "its file differs" });
        if (obstacle == "it is lost")
            _side.Network.Lost(Address(3), Grpc.Core.Status.DefaultCancelled);

        _side.Network.OwnIntroduction(Address(2)).Relayed.Select(report => report.MemberId).Should().Equal(isRelayed ? [3] : []);
    }

    [Fact]
    public void RelayTo_ReportHasWaited_CountsThatTimeForItsProbesAndPassesNoFurtherReportOn()
    {
        Meet(2);
        Introduction third = Meet(3);
        third.Relayed.Add(Report(4));
        third.Fitness.Services.Add([new() { Service = "probed", SinceMs = 6000, LastMs = 100 }, new() { Service = "new", SinceMs = 0 }]);
        _side.AdvanceWithoutPeers(TimeSpan.FromMilliseconds(700));

        Introduction relayed = PeerReports.RelayTo(Address(2), _side.Network).Single();

        relayed.Fitness.Services.Select(reach => (reach.SinceMs, reach.LastMs)).Should().Equal((6700, 800), (0, 0));
        (third.Fitness.Services[0].SinceMs, relayed.Relayed.Count).Should().Be((6000, 0));
    }

    [Fact]
    public void Read_WithRelayedReports_PrefersDirectOnesAndLeavesOutRefusedReplicas()
    {
        Introduction second = Meet(2), third = Meet(3), fourth = Report(4);
        _side.Directory.Update(Address(5), peer => peer with { Refusal = "its file differs" });
        second.Relayed.Add([Report(3), fourth, Report(5), Report((int)SoleReplica.Id.Value)]);

        PeerReports.Read(_side.Network).Should().Equal([second, third, fourth], ReferenceEquals);
    }

    [Fact]
    public void Replica_OnlyCallsThisOne_CountsAsUncalledButKeepsItsReportThroughFurtherFailures()
    {
        Meet(2);
        _side.Network.Lost(Address(3), Grpc.Core.Status.DefaultCancelled);
        Meet(3);

        _side.Network.Lost(Address(3), Grpc.Core.Status.DefaultCancelled);

        PeerReports.FindCalled(_side.Network).Should().Equal(new MemberId(2));
        PeerReports.Read(_side.Network).Select(report => report.MemberId).Should().Equal(2, 3);
    }

    [Theory]
    [InlineData(0u, false, Handicaps.None)]
    [InlineData(1u, true, Handicaps.MissesBalancer | Handicaps.Witness)]
    [InlineData(2u, false, Handicaps.MissesOnlyServer)]
    [InlineData(null, false, Handicaps.MissesBalancer)]
    public void HandicapsOf_AMember_FollowItsRankOrElseThatOfThisReplica(uint? rank, bool isWitness, Handicaps handicaps)
    {
        _side.Network.OwnRank = LeaderRank.MissesBalancer;
        Introduction second = Meet(2);
        (second.Witness, second.Fitness) = (isWitness, rank is { } known ? new Fitness { LeaderRank = known } : new Fitness());

        _side.Network.HandicapsOf(new MemberId(2)).Should().Be(handicaps);
    }

    [Theory]
    [InlineData(false, false, Handicaps.MissesBalancer)]
    [InlineData(true, false, Handicaps.None)]
    [InlineData(false, true, Handicaps.None)]
    public void HandicapsOf_AMemberWithoutARank_MissesTheBalancerThatCannotCallIt(bool isCalled, bool isWitness, Handicaps handicaps)
    {
        Meet(2).Fitness.ClearLeaderRank();
        Introduction third = Meet(3);
        third.Witness = isWitness;
        third.Fitness.Calls.Add(isCalled ? 2u : 1u);

        _side.Network.HandicapsOf(new MemberId(2)).Should().Be(handicaps);
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("it cannot call back", false)]
    [InlineData("it has no rank yet", true)]
    [InlineData("the last call has failed", false)]
    public void ExchangesCalls_WithAMember_NeedsBothDirections(string obstacle, bool isExchanged)
    {
        Introduction other = Meet(2);
        other.Fitness.Calls.Add(obstacle is "it cannot call back" or "it has no rank yet" ? 3 : SoleReplica.Id.Value);
        if (obstacle == "it has no rank yet")
            other.Fitness.ClearLeaderRank();
        _side.Directory.Update(Address(2), peer => peer with { HasCallFailed = obstacle == "the last call has failed" });

        _side.Network.ExchangesCalls(new MemberId(2)).Should().Be(isExchanged);
    }

    private static string Address(int replica) => $"127.0.0.{replica}:9090";

    private static Introduction Report(int replica) =>
        new() { MemberId = (ulong)replica, Address = Address(replica), Fitness = new Fitness { LeaderRank = 0 } };

    private Introduction Meet(int replica)
    {
        Introduction report = Report(replica);
        _side.Meet(report);
        return report;
    }
}
