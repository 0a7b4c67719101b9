using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>Followers whose timer in DotNext has ended while they answered repeated heartbeats themselves. Replica 0 leads.</summary>
[Trait("Category", "Extended")]
public sealed class IdleFollowerTests
{
    private readonly ManualTime _time = new();
    private readonly ConcurrentQueue<Message> _votes = new();
    private volatile bool _isLed;

    [Fact]
    public async Task Follower_AfterAnElectionTimeout_KeepsItsLeaderAndAsksForNoVote()
    {
        await using TestCluster cluster = await StartAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();

        foreach (TestCluster.Node follower in cluster.Running.Skip(1))
            await follower.EndElectionTimerAsync();

        await IdleAsync(cluster, () => cluster.Running.Should().OnlyContain(n => n.Replica.Status.Leader == leader.Replica.Self));
        _votes.Should().BeEmpty();
    }

    /// <summary>DotNext does not campaign after a pre-vote during which it has handled a request. That costs another timeout.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Follower_OfALostLeader_CampaignsAfterItsFirstSuccessfulPreVote(bool isWritten)
    {
        await using TestCluster cluster = await StartAsync(withRealTimer: 1);
        await IdleAsync(cluster);
        if (isWritten)
        {
            await cluster.WriteAsync("two");
            await cluster.SettleAsync();
            await cluster.BeatWithAllAsync(2);
        }

        cluster.Cut(0);
        await cluster.DrainAsync();
        cluster.Running.Last().Engine.Cluster.ForgetLeader();
        _time.Advance(1.5 * TestCluster.ElectionTimeout);

        bool IsCandidacy(Message message) => message is VoteRequest { PreVote: false };
        await cluster.UntilAsync("the follower campaigns", () => _votes.Any(IsCandidacy), passing: TimeSpan.FromMilliseconds(1));
        _votes.TakeWhile(v => !IsCandidacy(v)).Count(v => v is VoteResponse { PreVote: true, Granted: true }).Should().Be(1);
    }

    [Fact]
    public async Task TransferLeadershipAsync_ToAnIdleFollower_ItLeadsWithoutAnElectionTimeout()
    {
        await using TestCluster cluster = await StartAsync();
        TestCluster.Node follower = cluster.Running.Last();
        await follower.EndElectionTimerAsync();
        await IdleAsync(cluster);

        await cluster.TransferAsync(follower);

        (await cluster.LeaderAsync()).Should().Be(follower);
    }

    /// <summary>Only DotNext's timer makes an observer forget its leader, so heartbeats must arrive on time by the real clock.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public async Task Observer_AfterAnElectionTimeout_KeepsItsLeader()
    {
        await using TestCluster cluster = new(1)
        {
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 500 } },
        };
        IReplica leader = (await cluster.StartAllAsync()).Replica, observer = cluster.Start(1).Replica;
        Member member = new(observer.Self, TestCluster.AddressOf(1), MemberRole.Observer);
        await cluster.ChangeAsync(members => members.Find(member.Id) is null, members => members.With(member));
        await cluster.ReadAsync(1);

        for (Task idle = Task.Delay(leader.ElectionTimeoutMax); !idle.IsCompleted; await Task.Delay(5))
            observer.Status.Leader.Should().Be(leader.Self);
    }

    /// <summary>Lets more than an election timeout pass, also by the real clock.</summary>
    private static async Task IdleAsync(TestCluster cluster, Action? check = null)
    {
        for (int beat = 0; beat < 20; beat++)
        {
            await Task.Delay(TestCluster.ElectionTimeout / 15);
            await cluster.BeatWithAllAsync();
            check?.Invoke();
        }
    }

    /// <param name="withRealTimer">The replica whose timer in DotNext ends by itself.</param>
    private async Task<TestCluster> StartAsync(int? withRealTimer = null)
    {
        TestCluster cluster = new(3, time: _time)
        {
            Configure = options => withRealTimer is { } number && options.Address == TestCluster.AddressOf(number)
                ? options with { LibraryTimeout = null }
                : options,
            Carry = (from, _, message, deliver) =>
            {
                if (!_isLed && from != 0 && message is CalledMessage { Body: VoteRequest })
                    return;
                if (_isLed && message is CalledMessage { Body: VoteRequest or VoteResponse } vote)
                    _votes.Enqueue(vote.Body);
                deliver();
            },
        };
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        await cluster.SettleAsync();
        // From now on, the followers answer each heartbeat themselves.
        await cluster.BeatWithAllAsync(10);
        _isLed = true;
        return cluster;
    }
}
