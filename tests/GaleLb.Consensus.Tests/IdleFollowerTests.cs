using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>Followers whose timer in DotNext has ended while they answered repeated heartbeats themselves.</summary>
public sealed class IdleFollowerTests
{
    private readonly ConcurrentQueue<Message> _votes = new();
    private int _heartbeats;
    private int _candidate = -1;

    [Fact]
    public async Task Follower_AfterAnElectionTimeout_KeepsItsLeaderAndAsksForNoVote()
    {
        await using TestCluster cluster = await StartAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();

        await IdleAsync(cluster, () => cluster.Running.Should().OnlyContain(n => n.Replica.Status.Leader == leader.Replica.Self));

        _votes.Should().BeEmpty();
    }

    /// <summary>DotNext does not campaign after a pre-vote during which it has handled a request. That costs another timeout.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Follower_OfALostLeader_CampaignsAfterItsFirstSuccessfulPreVote(bool isWritten)
    {
        await using TestCluster cluster = await StartAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();
        TestCluster.Node follower = cluster.Running.First(n => n != leader);
        Volatile.Write(ref _candidate, follower.Number);
        await IdleAsync(cluster);
        if (isWritten)
        {
            await cluster.WriteAsync("two");
            await cluster.ReadAsync(follower.Number);
        }

        cluster.Cut(leader.Number);

        (await cluster.LeaderAsync()).Should().Be(follower);
        _votes.Count(v => v is VoteResponse { PreVote: true, Granted: true }).Should().Be(1);
    }

    [Fact]
    public async Task TransferLeadershipAsync_ToAnIdleFollower_ItLeadsWithoutAnElectionTimeout()
    {
        await using TestCluster cluster = await StartAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();
        TestCluster.Node follower = cluster.Running.First(n => n != leader);
        await IdleAsync(cluster);

        int heartbeats = Volatile.Read(ref _heartbeats);
        await leader.Replica.TransferLeadershipAsync(follower.Replica.Self, CancellationToken.None);

        (Volatile.Read(ref _heartbeats) - heartbeats).Should().BeLessThan(15);
        (await cluster.LeaderAsync()).Should().Be(follower);
    }

    [Fact]
    public async Task Observer_AfterAnElectionTimeout_KeepsItsLeader()
    {
        await using TestCluster cluster = await StartAsync();
        TestCluster.Node observer = cluster.Start(3);
        MemberId id = observer.Replica.Self;
        await cluster.ChangeAsync(
            members => members.Find(id) is null, members => members.With(new Member(id, TestCluster.AddressOf(3), MemberRole.Observer)));
        await cluster.ReadAsync(3);
        MemberId leader = observer.Replica.Status.Leader;

        await IdleAsync(cluster, () => observer.Replica.Status.Leader.Should().Be(leader));
    }

    /// <summary>The election timeout is 20 heartbeats.</summary>
    private async Task<TestCluster> StartAsync()
    {
        TestCluster cluster = new(3)
        {
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 200, HeartbeatTicks = 10 } },
            Carry = (from, to, message, deliver) =>
            {
                if (message is CalledMessage { Body: VoteRequest } && Volatile.Read(ref _candidate) is >= 0 and var only && from != only)
                    return;
                if (message is CalledMessage { Body: VoteRequest or VoteResponse } vote)
                    _votes.Enqueue(vote.Body);
                deliver();
                if (message is CalledMessage { Body: AppendRequest } && to == (from + 1) % 3)
                    Interlocked.Increment(ref _heartbeats);
            },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        foreach (TestCluster.Node node in cluster.Running)
            await cluster.ReadAsync(node.Number);
        _votes.Clear();
        return cluster;
    }

    /// <summary>Waits for the heartbeats of more than an election timeout.</summary>
    private async Task IdleAsync(TestCluster cluster, Action? check = null)
    {
        int until = Volatile.Read(ref _heartbeats) + 26;
        await cluster.EventuallyAsync("an election timeout has passed", () =>
        {
            check?.Invoke();
            return Volatile.Read(ref _heartbeats) >= until ? "" : null;
        });
    }
}
