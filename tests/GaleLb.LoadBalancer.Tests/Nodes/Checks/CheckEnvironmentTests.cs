using GaleLb.Consensus;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Nodes.Checks;

public sealed class CheckEnvironmentTests
{
    [Fact]
    public async Task OwnDelay_OnlyWithTheRealClock_IsThatOfTheThreadOfChecks()
    {
        await using NodeSide side = new();

        Create(side, TimeProvider.System).OwnDelay.Should().BeSameAs(Work.Checks.Delay);
        Create(side, side.Time).OwnDelay.Should().BeNull();
    }

    [Fact]
    public async Task ReachesQuorum_TheEngineStillFollowsALeaderThatIsGone_IsFalse()
    {
        await using NodeSide side = new();
        MemberId leader = new(0x22);
        side.AddMember(leader, "127.0.0.2:9090");
        (side.Replica.Role, side.Replica.Follows) = (RaftRole.Follower, leader);

        Create(side, side.Time).ReachesQuorum.Should().BeFalse();
    }

    private static CheckEnvironment Create(NodeSide side, TimeProvider time) =>
        new(side.Checks.Secrets, side.Replica, side.Network, side.Environment, time);
}
