using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class TransferTests
{
    [Fact]
    public async Task Start_OfASingleReplica_LeadsWithoutAnElectionTimeout()
    {
        await using TestCluster cluster = new(1)
        {
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 100_000 } },
        };
        cluster.StartAll();

        await cluster.WriteAsync("one");
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task TransferLeadershipAsync_ToEachMember_ItLeadsWithoutAnElectionTimeout(int count)
    {
        // Nobody would campaign by itself during this test. Votes are requested only after another heartbeat of the leader.
        ConcurrentQueue<(int Candidate, Action Deliver)> requests = new();
        bool isLed = false;
        await using TestCluster cluster = new(count)
        {
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 200 } },
            Carry = (from, to, message, deliver) =>
            {
                if (Volatile.Read(ref isLed) && message is CalledMessage { IsAnswer: false, Body: VoteRequest })
                {
                    requests.Enqueue((from, deliver));
                    return;
                }

                deliver();
                if (message is not CalledMessage { IsAnswer: false, Body: AppendRequest })
                    return;
                for (int left = requests.Count; left > 0 && requests.TryDequeue(out (int Candidate, Action Deliver) request); left--)
                {
                    if (request.Candidate == to)
                        request.Deliver();
                    else
                        requests.Enqueue(request);
                }
            },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        Volatile.Write(ref isLed, true);

        foreach (TestCluster.Node next in cluster.Running.ToArray())
        {
            TestCluster.Node leader = await cluster.LeaderAsync();
            if (leader == next)
                continue;
            (await leader.Replica.TransferLeadershipAsync(next.Replica.Self, CancellationToken.None)).Should().BeTrue();
            (await cluster.LeaderAsync()).Should().Be(next);
            await cluster.WriteAsync("more");
        }
    }

    /// <summary>DotNext then still names the former leader as the leader.</summary>
    [Fact]
    public async Task TransferLeadershipAsync_TheLeaderLearnsTheNextTermFromAnAnswer_KnowsNoLeaderUntilItHearsTheSuccessor()
    {
        int unreachable = -1;
        await using TestCluster cluster = new(3)
        {
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 200 } },
            Carry = (_, to, message, deliver) =>
            {
                if (to != Volatile.Read(ref unreachable) || message is CalledMessage { IsAnswer: true })
                    deliver();
            },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync();
        MemberId next = cluster.Running.First(n => n != leader).Replica.Self;
        Volatile.Write(ref unreachable, leader.Number);

        Task<bool> transfer = leader.Replica.TransferLeadershipAsync(next, CancellationToken.None);

        await cluster.EventuallyAsync("the leader steps down", () => leader.Replica.IsLeading ? null : "");
        leader.Replica.Status.Leader.Should().Be(MemberId.None);
        (await leader.Replica.ProposeAsync("two"u8.ToArray(), CancellationToken.None)).Leader.Should().Be(MemberId.None);
        Volatile.Write(ref unreachable, -1);
        (await transfer).Should().BeTrue();
        leader.Replica.Status.Leader.Should().Be(next);
    }
}
