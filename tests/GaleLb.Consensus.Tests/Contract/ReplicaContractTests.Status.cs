using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Contract;

/// <content>The status, and the times from which leases count.</content>
public sealed partial class ReplicaContractTests
{
    /// <summary>Another replica may take over a service address only after this time.</summary>
    [Fact]
    public async Task SinceLeaderBefore_LeaderLost_IsAtLeastTheTimeSinceThen()
    {
        // On a busy machine, the next leader can fail too, or the last heartbeat is handled late. Both shorten the time, and rightly so.
        for (int attempt = 1; ; attempt++)
        {
            await using TestCluster cluster = Create(3);
            cluster.StartAll();
            await cluster.WriteAsync("before");
            await cluster.StopAsync((await cluster.LeaderAsync()).Number);
            long lost = TimeProvider.System.GetTimestamp();

            await cluster.WriteAsync("after");

            Term term = (await cluster.LeaderAsync()).Replica.Status.Term;
            // The others may handle its last heartbeat just after it has stopped. An election takes several times as long.
            TimeSpan atLeast = TimeProvider.System.GetElapsedTime(lost) - TimeSpan.FromMilliseconds(50);
            TimeSpan?[] times = [.. cluster.Running.Select(node => node.Replica.SinceLeaderBefore(term))];
            times.Should().NotContain(since => since > TimeProvider.System.GetElapsedTime(lost) + TimeSpan.FromSeconds(10));
            if (Array.TrueForAll(times, since => since >= atLeast))
                return;
            attempt.Should().BeLessThan(10, "the times {0} should be at least {1}", string.Join(" and ", times), atLeast);
        }
    }

    /// <summary>The leases that a leader grants count from this moment.</summary>
    [Fact]
    public async Task SinceConfirmed_LeaderIsCutOff_IsAtLeastTheTimeSinceThen()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
        await cluster.WriteAsync("before");
        TestCluster.Node leader = await cluster.LeaderAsync();
        Term term = leader.Replica.Status.Term;
        DateTime limit = DateTime.UtcNow + Patience;
        // The first heartbeats may come after the write.
        while (leader.Replica.SinceConfirmed(term) is null && DateTime.UtcNow < limit)
            await Task.Delay(10);
        leader.Replica.SinceConfirmed(term).Should().NotBeNull();
        leader.Replica.SinceConfirmed(term.Next()).Should().BeNull();
        cluster.Running.Where(n => n != leader).Should().OnlyContain(n => n.Replica.SinceConfirmed(term) == null);

        cluster.Cut(leader.Number);
        long cut = TimeProvider.System.GetTimestamp();

        // Nothing reports when the leader gives up, so the test has to ask again and again.
        while (true)
        {
            TimeSpan atLeast = TimeProvider.System.GetElapsedTime(cut);
            if (leader.Replica.SinceConfirmed(term) is not { } since)
                break;
            since.Should().BeGreaterThanOrEqualTo(atLeast);
            await Task.Delay(TimeSpan.FromMilliseconds(10));
        }
    }

    [Fact]
    public async Task Status_OfEachMember_AgreesWithTheLeader()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
        await cluster.WriteAsync("one");

        await cluster.EventuallyAsync("all agree", () =>
        {
            ReplicaStatus[] all = [.. cluster.Running.Select(n => n.Replica.Status)];
            ReplicaStatus? leader = Array.Find(all, s => s.Role == RaftRole.Leader);
            return leader is not null
                && Array.TrueForAll(all, s => s.Leader == leader.Self && s.Term == leader.Term && s.AppliedIndex == leader.LastIndex)
                ? ""
                : null;
        });

        foreach (TestCluster.Node node in cluster.Running)
        {
            ReplicaStatus status = node.Replica.Status;
            status.Should().BeEquivalentTo(
                new
                {
                    node.Replica.Self,
                    Loss = LogLoss.None,
                    DirectoryEmpty = false,
                    SnapshotIndex = LogIndex.Zero,
                    FirstIndex = new LogIndex(1),
                });
            status.Membership.Voters.Should().BeEquivalentTo(cluster.Running.Select(n => n.Replica.Self));
            status.Bootstrap.Waiting.Should().BeFalse();
            if (status.Role == RaftRole.Leader)
                status.Progress.Should().HaveCount(3);
        }
    }

    [Fact]
    public async Task Turns_OfAnIdleReplica_Increase()
    {
        await using TestCluster cluster = Create(1);
        cluster.StartAll();
        TestCluster.Node node = await cluster.LeaderAsync();
        for (int i = 0; i < 3; i++)
        {
            long turns = node.Replica.Turns;
            DateTime limit = DateTime.UtcNow + Patience;
            while (node.Replica.Turns == turns && DateTime.UtcNow < limit)
                await Task.Delay(20);
            node.Replica.Turns.Should().BeGreaterThan(turns);
        }
    }
}
