using System.Diagnostics;
using System.Threading.Channels;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Testing;

namespace GaleLb.Consensus.Tests;

public sealed class HeartbeatTests
{
    private static readonly TimeSpan Tick = new ReplicaOptions { Address = "", Addresses = [] }.Tick;

    private readonly ManualTime _time = new();
    private int _timerThread;
    private int _sent;

    /// <summary>A round of DotNext would send them from other threads, which costs much more.</summary>
    [Fact]
    public async Task Heartbeats_OfAnIdleLeader_LeaveOnTheThreadOfTheTimer()
    {
        await using TestCluster cluster = await StartAsync(skips: false);

        await cluster.EventuallyAsync("both followers get each heartbeat", () => Beat() == 2 && Beat() == 2 ? "" : null);
    }

    [Fact]
    public async Task Heartbeats_OfAnIdleLeader_AreHalvedUntilTheNextWrite()
    {
        await using TestCluster cluster = await StartAsync(skips: true);
        await cluster.EventuallyAsync(
            "both followers get every second heartbeat", () => Beat() == 2 && Beat() == 0 && Beat() == 2 && Beat() == 0 ? "" : null);

        await cluster.WriteAsync("two");

        await cluster.EventuallyAsync("both followers get each heartbeat", () => Beat() == 2 && Beat() == 2 && Beat() == 2 ? "" : null);
    }

    /// <summary>The test's time is too slow for a regular heartbeat.</summary>
    [Fact]
    public async Task Followers_OfALeaderThatHasCommitted_ApplyTheEntryBeforeTheNextHeartbeat()
    {
        await using TestCluster cluster = await StartAsync(skips: false);
        while (Beat(Tick) == 0)
        {
        }
        await cluster.WriteAsync("two");
        LogIndex written = (await cluster.LeaderAsync()).Replica.Status.AppliedIndex;

        Task applied = cluster.EventuallyAsync("all have applied it", () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(0.25));
            return cluster.Running.All(n => n.Replica.Status.AppliedIndex >= written) ? "" : null;
        });

        await applied.WaitAsync(TimeSpan.FromSeconds(15));
    }

    /// <summary>A follower that hears nothing for an election timeout must not replace a leader that a majority hears.</summary>
    [Fact]
    public async Task Leader_WithoutWrites_RefusesVotes()
    {
        Channel<VoteResponse> answers = Channel.CreateUnbounded<VoteResponse>();
        await using TestCluster cluster = new(3)
        {
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 100 } },
            Carry = (_, _, message, deliver) =>
            {
                if (message is CalledMessage { Call: 1, Body: VoteResponse answer })
                    answers.Writer.TryWrite(answer);
                deliver();
            },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        // If a busy machine holds up the heartbeats, no majority hears the leader, and the vote is right.
        for (int attempt = 1; ; attempt++)
        {
            TestCluster.Node leader = await cluster.LeaderAsync();
            TestCluster.Node follower = cluster.Running.First(n => n != leader);
            await Task.Delay(1.2 * leader.Replica.ElectionTimeoutMax);

            ReplicaStatus status = follower.Replica.Status;
            VoteRequest request = new(
                status.Self, leader.Replica.Self, status.Term.Next(), PreVote: true, status.LastIndex, status.Term, Transfer: false);
            leader.Replica.Receive(new CalledMessage(request.From, request.To, request.Term, Call: 1, IsAnswer: false, request));

            if (!(await answers.Reader.ReadAsync()).Granted)
                return;
            attempt.Should().BeLessThan(5, "the leader must refuse its vote");
        }
    }

    /// <summary>
    /// DotNext's timer does not see every heartbeat. With leases, a leader relies on the promise of each follower that has answered one.
    /// </summary>
    [Fact]
    public async Task Followers_OfALostLeader_CampaignAnElectionTimeoutAfterTheirLastHeartbeat()
    {
        RaftOptions raft = new() { ElectionTicks = 100 };
        TimeSpan timeout = Tick * raft.ElectionTicks;
        Lock gate = new();
        Dictionary<ulong, long> sentAt = [];
        (int Follower, long Since, long Last) heard = (-1, 0, 0);
        TaskCompletionSource<TimeSpan> asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = new(3)
        {
            Configure = options => options with { Raft = raft },
            Randomness = new WithoutJitter(),
            Carry = (from, to, message, deliver) =>
            {
                lock (gate)
                {
                    // All messages are lost once a follower has heard its leader for longer than DotNext's timer runs.
                    if (Stopwatch.GetElapsedTime(heard.Since, heard.Last) > 1.4 * timeout)
                    {
                        if (from == heard.Follower && message is CalledMessage { Body: VoteRequest })
                            asked.TrySetResult(Stopwatch.GetElapsedTime(heard.Last));
                        return;
                    }

                    if (message is CalledMessage { Body: AppendRequest } request)
                        sentAt[request.Call] = Stopwatch.GetTimestamp();
                    if (from == (to + 1) % 3 && message is CalledMessage { Body: AppendResponse { Accepted: true } } answer)
                    {
                        // On a busy machine, a pause or another leader begins that time again.
                        bool isSteady = from == heard.Follower && Stopwatch.GetElapsedTime(heard.Last) < timeout / 2;
                        heard = (from, isSteady ? heard.Since : sentAt[answer.Call], sentAt[answer.Call]);
                    }
                }

                deliver();
            },
        };

        cluster.StartAll();

        (await asked.Task.WaitAsync(TimeSpan.FromMinutes(2))).Should().BeGreaterThan(0.99 * timeout);
    }

    private async Task<TestCluster> StartAsync(bool skips)
    {
        TestCluster cluster = new(3, time: _time)
        {
            // Nobody misses a leader during this test.
            Configure = options => options with { Raft = new RaftOptions { ElectionTicks = 200 }, SkipsIdleHeartbeats = skips },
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
        await using ITimer passing = TimeProvider.System.CreateTimer(_ => _time.Advance(Tick), null, Tick, Tick);
        cluster.StartAll();
        await cluster.WriteAsync("one");
        return cluster;
    }

    /// <summary>Lets time pass, by default that between two heartbeats. Returns how many leave on this thread.</summary>
    private int Beat(TimeSpan? time = null)
    {
        _sent = 0;
        Volatile.Write(ref _timerThread, Environment.CurrentManagedThreadId);
        _time.Advance(time ?? Tick * new RaftOptions().HeartbeatTicks);
        Volatile.Write(ref _timerThread, 0);
        return _sent;
    }

    private sealed class WithoutJitter : IReplicaRandomness
    {
        public MemberId NewMemberId() => new SystemRandomness().NewMemberId();

        public int Next(int bound) => 0;
    }
}
