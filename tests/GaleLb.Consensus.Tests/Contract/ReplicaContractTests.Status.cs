using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Contract;

/// <content>The status, and the times from which leases count.</content>
public sealed partial class ReplicaContractTests
{
    /// <summary>Another replica may take over a service address only after this time.</summary>
    [Fact]
    public async Task SinceLeaderBefore_LeaderLost_IsAtLeastTheTimeSinceThen()
    {
        ManualTime time = new();
        await using TestCluster cluster = new(3, time: time);
        TestCluster.Node lost = await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        await cluster.SettleAsync();
        await cluster.BeatAsync();
        await cluster.StopAsync(lost.Number);
        await cluster.DrainAsync();
        TimeSpan passed = TimeSpan.FromSeconds(1);
        time.Advance(passed);

        Term term = (await cluster.ElectAsync()).Replica.Status.Term;

        cluster.Running.Select(node => node.Replica.SinceLeaderBefore(term))
            .Should().OnlyContain(since => since >= passed && since <= passed + TestCluster.Heartbeat);
    }

    /// <summary>The leases that a leader grants count from this moment.</summary>
    [Fact]
    public async Task SinceConfirmed_LeaderIsCutOff_IsAtLeastTheTimeSinceThen()
    {
        ManualTime time = new();
        await using TestCluster cluster = new(3, time: time);
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        Term term = leader.Replica.Status.Term;
        leader.Replica.SinceConfirmed(term).Should().NotBeNull();
        leader.Replica.SinceConfirmed(term.Next()).Should().BeNull();
        cluster.Running.Where(n => n != leader).Should().OnlyContain(n => n.Replica.SinceConfirmed(term) == null);

        cluster.Cut(leader.Number);
        long cut = time.GetTimestamp();

        bool HasGivenUp()
        {
            if (leader.Replica.SinceConfirmed(term) is not { } since)
                return true;
            since.Should().BeGreaterThanOrEqualTo(time.GetElapsedTime(cut));
            return false;
        }

        await cluster.UntilAsync("the leader gives up", HasGivenUp, passing: TestCluster.Heartbeat);
    }

    [Fact]
    public async Task Status_OfEachMember_AgreesWithTheLeader()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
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
        await cluster.StartAllAsync();
        TestCluster.Node node = await cluster.LeaderAsync();
        for (int i = 0; i < 3; i++)
        {
            long turns = node.Replica.Turns;
            await cluster.UntilAsync("the number changes", () => node.Replica.Turns != turns);
            node.Replica.Turns.Should().BeGreaterThan(turns);
        }
    }
}
