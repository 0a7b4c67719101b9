using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class QuorumLossAdviceTests : IAsyncDisposable
{
    private const string Other = "127.0.0.2:9090";

    private static readonly MemberId Second = new(0x22);

    private readonly NodeSide _side = new();

    public ValueTask DisposeAsync() => _side.DisposeAsync();

    [Theory]
    [InlineData(false, false, 3, true)]
    [InlineData(true, false, 3, false)]
    [InlineData(false, true, 3, false)]
    [InlineData(false, false, 2, false)]
    public void Of_ByContactAndData_AdvisesOnlyAMemberThatHasLongHadNoLeader(bool hasLeader, bool isEmpty, int seconds, bool advises)
    {
        _side.Time.Advance(TimeSpan.FromSeconds(seconds));
        ReplicaStatus status = _side.Replica.Status with { LeaderContact = hasLeader, DirectoryEmpty = isEmpty };

        (QuorumLossAdvice.Of(status, _side.Network, _side.Cluster.Contact, _side.Environment) is not null).Should().Be(advises);
    }

    [Fact]
    public void Of_MemberThatAnsweredEarlier_AdvisesARecovery()
    {
        _side.AddMember(Second, Other);
        _side.Meet(new Introduction { MemberId = Second.Value, Address = Other });
        _side.Network.Lost(Other, Status.DefaultCancelled);

        Advice().Text.Should().Match("no quorum: * reaches 1 of 2 voters*`galectl cluster recover`");
    }

    [Fact]
    public void Of_LeaderThatAnswersAndSendsNothing_NamesTheOwnPort()
    {
        _side.AddMember(Second, Other);
        _side.Meet(new Introduction { MemberId = Second.Value, Address = Other, LeaderId = Second.Value });

        Advice().Text.Should().EndWith($"{Other} leads; check that firewalls admit its connections to {SoleReplica.Address}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Of_MemberThatCallsAndCannotBeCalled_NamesTheFirewallAndNoRecovery(bool hasJustFailed)
    {
        _side.AddMember(Second, Other);
        long first = _side.Time.GetTimestamp();
        _side.Time.Advance(TimeSpan.FromSeconds(10));
        _side.Meet(new Introduction { MemberId = Second.Value, Address = Other });
        _side.Directory.Update(Other, record => record with { OneWay = new(first, _side.Time.GetTimestamp()) });
        if (hasJustFailed)
            _side.Network.Lost(Other, Status.DefaultCancelled);

        Advice().Text.Should().Match("no quorum: * reaches 1 of 2 voters*firewalls").And.NotContain("cluster recover");
    }

    [Theory]
    [InlineData(true, null, Other + " is refused: its file differs")]
    [InlineData(false, null, Other + " is refused: its file differs")]
    [InlineData(true, "it hangs", "it hangs")]
    public void Of_RefusedReplicaWithANewerLog_NamesTheObstacle(bool isMember, string? obstacle, string expected)
    {
        if (isMember)
            _side.AddMember(Second, Other);
        _side.Meet(new Introduction { MemberId = Second.Value, Address = Other, AppliedIndex = 100 });
        _side.Directory.Update(Other, record => record with { Refusal = "its file differs", Obstacle = obstacle });

        Advice().Text.Should().EndWith($". {expected}");
    }

    [Fact]
    public void Of_MemberWhoseOlderLogLacksThisReplica_ReportsNoRemoval()
    {
        _side.AddMember(Second, Other);
        _side.Meet(new Introduction { MemberId = Second.Value, Address = Other, Members = { new MemberAddress { MemberId = 0x22 } } });

        Advice().Text.Should().EndWith("reaches 2 of 2 voters, but hears no leader");
    }

    [Fact]
    public void Of_OlderLogAtTheAddressOfAPlaceholder_AdvisesARecovery()
    {
        _side.AddMember(Second, Other, isVacant: true);
        _side.Meet(new Introduction { MemberId = 0x99, Address = Other });

        Advice().Text.Should().EndWith("`galectl cluster recover`");
    }

    [Theory]
    [InlineData("The disk has not responded.", false, true, "no leader: an election needs the disks*The disk has not responded")]
    [InlineData(null, false, false, "no leader: this machine no longer has the IP address of 127.0.0.1:9090*")]
    [InlineData("The disk is full.", true, false, "*no longer has the IP address*")]
    public void Of_CauseOnThisMachine_IsNamedAtOnceWithoutARecovery(string? disk, bool usesReserve, bool hasAddress, string expected)
    {
        _side.AddMember(Second, Other);
        (_side.Replica.DiskFailure, _side.Replica.UsesReserve, _side.Environment.HasAddress) = (disk, usesReserve, hasAddress);

        QuorumLossAdvice.Of(
            _side.Replica.Status with { LeaderContact = false }, _side.Network, _side.Cluster.Contact, _side.Environment)!.Text
            .Should().Match(expected);
        Advice().Text.Should().Match(expected).And.NotContain("recover");
    }

    [Fact]
    public void Of_AnotherHistory_WaitsForTheLeaderOnlyWhileThatRuns()
    {
        _side.Replica.History = LogHistory.Contradicted;
        _side.AddMember(Second, Other);
        _side.Meet(new Introduction { MemberId = Second.Value, Address = Other, LeaderId = Second.Value });
        Advice().Text.Should().Contain("has another history than the leader");

        _side.Network.Lost(Other, Status.DefaultCancelled);
        Advice().Text.Should().EndWith("`galectl cluster recover`");
    }

    [Fact]
    public void Of_VotersWithDifferentHistories_SaysSo()
    {
        _side.Replica.History = LogHistory.Disputed;

        Advice().Text.Should().Contain("they have different histories");
    }

    private QuorumLossAdvice Advice()
    {
        _side.Time.Advance(QuorumLossAdvice.After);
        return QuorumLossAdvice.Of(
            _side.Replica.Status with { LeaderContact = false }, _side.Network, _side.Cluster.Contact, _side.Environment)!;
    }
}
