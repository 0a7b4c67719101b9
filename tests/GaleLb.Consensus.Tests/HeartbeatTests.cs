using System.Threading.Channels;
using GaleLb.Consensus.Wire;
using GaleLb.Testing;

namespace GaleLb.Consensus.Tests;

public sealed class HeartbeatTests
{
    private readonly ManualTime _time = new();
    private int _timerThread;
    private int _sent;

    /// <summary>A round of DotNext would send them from other threads, which costs much more.</summary>
    [Fact]
    public async Task Heartbeats_OfAnIdleLeader_LeaveOnTheThreadOfTheTimer()
    {
        await using TestCluster cluster = await StartAsync(skips: false);

        await UntilBeatsSendAsync(cluster, 2, 2);
    }

    [Fact]
    public async Task Heartbeats_OfAnIdleLeader_AreHalvedUntilTheNextWrite()
    {
        await using TestCluster cluster = await StartAsync(skips: true);
        await UntilBeatsSendAsync(cluster, 2, 0, 2, 0);

        await cluster.WriteAsync("two");

        await UntilBeatsSendAsync(cluster, 2, 2, 2);
    }

    [Fact]
    public async Task Followers_OfALeaderThatHasCommitted_ApplyTheEntryBeforeTheNextHeartbeat()
    {
        await using TestCluster cluster = await StartAsync(skips: false);
        long lastHeartbeat = _time.GetTimestamp();

        await cluster.WriteAsync("two");

        await cluster.UntilAsync("all have applied it", () =>
        {
            if (_time.NextDue is { } due && due < TestCluster.Heartbeat / 10)
                _time.Advance(due);
            return cluster.Running.All(n => n.Machine.Latest.Last == "two");
        });
        _time.GetElapsedTime(lastHeartbeat).Should().BeLessThan(TestCluster.Heartbeat);
    }

    /// <summary>A follower that hears nothing for an election timeout must not replace a leader that a majority hears.</summary>
    [Fact]
    public async Task Leader_WithoutWrites_RefusesVotes()
    {
        Channel<VoteResponse> answers = Channel.CreateUnbounded<VoteResponse>();
        await using TestCluster cluster = new(3, time: _time)
        {
            Carry = (_, _, message, deliver) =>
            {
                if (message is CalledMessage { Call: 1, Body: VoteResponse answer })
                    answers.Writer.TryWrite(answer);
                deliver();
            },
        };
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.SettleAsync();
        await cluster.BeatAsync(15);
        // The last round of DotNext was more than an election timeout ago.
        leader.Engine.Cluster.ForgetLeader();
        ReplicaStatus status = cluster.Running.Last().Replica.Status;
        VoteRequest request = new(
            status.Self, leader.Replica.Self, status.Term.Next(), PreVote: true, status.LastIndex, status.Term, Transfer: false);

        leader.Replica.Receive(new CalledMessage(request.From, request.To, request.Term, Call: 1, IsAnswer: false, request));

        (await answers.Reader.ReadAsync()).Granted.Should().BeFalse();
    }

    /// <summary>
    /// DotNext's timer does not see every heartbeat. With leases, a leader relies on the promise of each follower that has answered one.
    /// </summary>
    [Fact]
    public async Task Followers_OfALostLeader_CampaignAnElectionTimeoutAfterTheirLastHeartbeat()
    {
        (long Heard, long Asked) at = default;
        await using TestCluster cluster = new(3, time: _time)
        {
            Carry = (from, to, message, deliver) =>
            {
                if (to == 0 && message is CalledMessage { Body: AppendRequest })
                    Volatile.Write(ref at.Heard, _time.GetTimestamp());
                if (from == 0 && message is CalledMessage { Body: VoteRequest })
                    Interlocked.CompareExchange(ref at.Asked, _time.GetTimestamp(), 0);
                deliver();
            },
        };
        cluster.StartAll();
        // Replica 0 adds no delay to its election timeout.
        TestCluster.Node leader = await cluster.ElectAsync(1), follower = cluster.Running.First();
        await cluster.SettleAsync();
        await cluster.BeatAsync(10);
        await follower.EndElectionTimerAsync();
        await cluster.BeatAsync(2);

        cluster.Cut(leader.Number);

        await cluster.UntilAsync("the follower campaigns", () => Volatile.Read(ref at.Asked) != 0, passing: TestCluster.Heartbeat / 5);
        _time.GetElapsedTime(at.Heard, at.Asked).Should().BeGreaterThanOrEqualTo(TestCluster.ElectionTimeout);
    }

    private async Task<TestCluster> StartAsync(bool skips)
    {
        TestCluster cluster = new(3, time: _time)
        {
            Configure = options => options with { SkipsIdleHeartbeats = skips },
            Carry = (_, _, message, deliver) =>
            {
                if (Environment.CurrentManagedThreadId == Volatile.Read(ref _timerThread)
                    && message is CalledMessage { Body: AppendRequest { Entries.IsEmpty: true } })
                {
                    _sent++;
                }
                deliver();
            },
        };
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        await cluster.SettleAsync();
        return cluster;
    }

    /// <summary>Lets time pass until so many heartbeats leave in successive intervals.</summary>
    private Task<string> UntilBeatsSendAsync(TestCluster cluster, params int[] pattern) =>
        cluster.EventuallyAsync($"the leader sends {string.Join(", ", pattern)} heartbeats", async () =>
        {
            foreach (int heartbeats in pattern)
            {
                await cluster.LeaderIsOnTimeAsync();
                if (Beat() != heartbeats)
                    return null;
            }

            return "";
        });

    /// <summary>Lets the time between two heartbeats pass. Returns how many leave on this thread.</summary>
    private int Beat()
    {
        _sent = 0;
        Volatile.Write(ref _timerThread, Environment.CurrentManagedThreadId);
        _time.Advance(TestCluster.Heartbeat);
        Volatile.Write(ref _timerThread, 0);
        return _sent;
    }
}
