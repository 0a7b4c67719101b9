using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class ObserverTests
{
    [Fact]
    public async Task Observer_OfACluster_HasTheLogAndNoVote()
    {
        await using TestCluster cluster = new(3, time: new ManualTime());
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node observer = cluster.Start(3);
        MemberId id = observer.Replica.Self;

        await cluster.ChangeAsync(
            members => members.Find(id) is null, members => members.With(new Member(id, TestCluster.AddressOf(3), MemberRole.Observer)));

        (await cluster.ReadAsync(3)).Should().Equal("one");
        TestCluster.Node leader = await cluster.LeaderAsync();
        await cluster.EventuallyAsync("the leader reports what the observer has", async () =>
        {
            await cluster.WriteAsync("more");
            return leader.Replica.Status.Progress.FirstOrDefault(p => p.Id == id && p.Match > LogIndex.Zero) is { RecentlyActive: true }
                ? ""
                : null;
        });
        // A new leader continues, and the observer does not help to elect one.
        await cluster.SettleAsync();
        await cluster.KillAsync(leader.Number);
        await cluster.ElectAsync();
        await cluster.WriteAsync("after the leader");
        (await cluster.ReadAsync(3)).Should().EndWith("after the leader");
        leader = await cluster.LeaderAsync();
        await cluster.KillAsync(cluster.Running.First(n => n.Number < 3 && n != leader).Number);
        await cluster.UntilAsync("the leader steps down", () => !leader.Replica.IsLeading, passing: TestCluster.Heartbeat);
    }
}
