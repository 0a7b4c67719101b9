using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class ShortLeadershipTests
{
    /// <summary>The replica is cut off, so it never learns what has become of the entry.</summary>
    [Fact]
    public async Task ProposeAsync_LeadershipBeginsAndEndsBetweenTwoTicks_Ends()
    {
        LateTicks time = new();
        await using TestCluster cluster = new(3, time: time)
        {
            Configure = static options => options with { Raft = new RaftOptions { ElectionTicks = 100 } },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        TestCluster.Node first = await cluster.LeaderAsync();
        IReplica next = cluster.Running.First(n => n != first).Replica;
        time.Late = next;
        await first.Replica.TransferLeadershipAsync(next.Self, CancellationToken.None);
        TestCluster.Node leader = await cluster.LeaderAsync();
        cluster.Cut(leader.Number);
        ReplicaStatus before = leader.Replica.Status;
        Task<ProposalResult> proposal = leader.Replica.ProposeAsync("two"u8.ToArray(), CancellationToken.None);
        await cluster.EventuallyAsync(
            "the log has it", () => proposal.IsCompleted || leader.Replica.Status.LastIndex > before.LastIndex ? "" : null);

        AppendRequest later = new(
            cluster.Running.First(n => n != leader).Replica.Self, before.Self, before.Term.Next(), LogIndex.Zero, Term.Zero, [],
            LogIndex.Zero);
        leader.Replica.Receive(new CalledMessage(later.From, later.To, later.Term, Call: 1, IsAnswer: false, later));
        await cluster.EventuallyAsync("the leadership ends", () => leader.Replica.IsLeading ? null : "");
        time.Late = null;

        (await proposal.WaitAsync(TimeSpan.FromSeconds(30))).Outcome.Should().BeOneOf(ProposalOutcome.Unknown, ProposalOutcome.NotLeader);
    }

    /// <summary>The real time, in which the periodic timer of one replica can be held up.</summary>
    private sealed class LateTicks : TimeProvider
    {
        private volatile IReplica? _late;

        public IReplica? Late { get => _late; set => _late = value; }

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) => base.CreateTimer(
            owner =>
            {
                if (owner is not IReplica || owner != Late)
                    callback(owner);
            },
            state, dueTime, period);
    }
}
