using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Peers;

public sealed class UnknownMembersTests
{
    [Fact]
    public void Add_ManyCalls_KeepsEightRecentCallersOnceEach()
    {
        ManualTime time = new();
        UnknownMembers unknown = new(time);
        ReplicaStatus own = new SoleReplica(new StateStore(new LogClock(time))).Status;

        Call(1, 1, 2, 3, 4, 5, 6, 7, 8, 9);
        unknown.Ahead(own).Should().HaveCount(8).And.OnlyHaveUniqueItems();

        time.Advance(TimeSpan.FromSeconds(6));
        Call(9);
        unknown.Ahead(own).Should().Equal("10.98.2.9:9090");

        void Call(params int[] callers) => Array.ForEach(
            callers, n => unknown.Add(new MemberClaim(own.Self, $"10.98.2.{n}:9090", new LogEnd(new LogIndex(100), new Term(1)))));
    }
}
