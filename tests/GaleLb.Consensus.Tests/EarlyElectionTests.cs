using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

/// <summary>The election timeout is 300 ms, and the random part of a scripted member is 0.</summary>
public sealed class EarlyElectionTests
{
    private static readonly TimeSpan Early = TimeSpan.FromMilliseconds(180);

    /// <summary>The member has the second turn.</summary>
    [Theory]
    [InlineData(180, false, 1, 247)]
    [InlineData(180, false, 4, 267)]
    [InlineData(180, false, 5, 300)]
    [InlineData(180, true, 1, 300)]
    [InlineData(400, false, 1, 300)]
    [InlineData(null, false, 1, 300)]
    public async Task Campaign_LeaderIsSilent_IsEarlyUnlessReadsRelyOnItOrTheProcessIsLate(
        int? earlyMs, bool leaseReads, int silentBeats, long expectedMs)
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        member.LeaseReads = leaseReads;
        member.EarlyTimeout = earlyMs is { } ms ? TimeSpan.FromMilliseconds(ms) : null;
        await member.RestartAsync();
        await member.AppendAsync(ScriptedMember.Second, term: 1, previous: (1, 1));
        long heardAt = member.Node.Engine.Now;

        for (int beat = 0; beat < silentBeats; beat++)
            member.Beat();

        (member.Node.Engine.FindCampaignTime() - heardAt).Should().Be(expectedMs);
    }

    [Fact]
    public async Task Campaign_AfterAVote_LeavesTheCandidateTheWholeTimeout()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        member.EarlyTimeout = Early;
        for (int beat = 0; beat < 4; beat++)
            member.Beat();

        (await member.VoteAsync(ScriptedMember.Third, term: 2, last: (1, 1))).Granted.Should().BeTrue();

        // The pre-vote begins when DotNext's timer of 180 ms has ended.
        (member.Node.Engine.FindCampaignTime() - member.Node.Engine.Now).Should().Be(120);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task TurnAfter_Followers_HaveOneEachAndTheWitnessIsLast(int witness)
    {
        await using TestCluster cluster = new(3) { Witness = witness };
        MemberId leader = (await cluster.StartAllAsync()).Replica.Self;

        cluster.Running.Skip(1).Select(follower => follower.Engine.TurnAfter(leader)).Should().Equal(2 - witness, witness - 1);
    }

    [Fact]
    public async Task Library_EarlyTimeoutComesAndGoes_RefusesVotesForThatTime()
    {
        ManualTime time = new();
        TimeSpan? early = null;
        await using TestCluster cluster = new(3, time: time)
        {
            Configure = options => options with { LibraryTimeout = null, EarlyTimeout = () => early },
        };
        ReplicaCluster library = cluster.Start(0).Engine.Cluster;

        foreach (TimeSpan? next in new TimeSpan?[] { Early, null })
        {
            early = next;
            time.Advance(TestCluster.Heartbeat);

            library.ElectionTimeout.Should().Be(next ?? TestCluster.ElectionTimeout);
        }
    }

    /// <summary>The election timeout is an hour, so only the early election can end in time.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "Extended")]
    public async Task Leader_IsLost_TheFirstInTurnFollowsWithOneElection(bool isIdle)
    {
        ManualTime time = new();
        TimeSpan early = TimeSpan.FromSeconds(2);
        await using TestCluster cluster = new(3, time: time)
        {
            Witness = 1,
            Configure = options => options with
            {
                Raft = new RaftOptions { ElectionTicks = 360_000 },
                LibraryTimeout = null,
                EarlyTimeout = () => early,
            },
        };
        Term term = (await cluster.StartAllAsync()).Engine.Term;
        await cluster.WriteAsync("one");
        await cluster.SettleAsync();
        await cluster.BeatWithAllAsync(isIdle ? 30 : 2);

        cluster.Cut(0);
        await cluster.DrainAsync();
        // DotNext reads the real clock.
        await Task.Delay(1.2 * early);
        time.Advance(early);

        DotNextReplica successor = cluster.Running.Last().Engine;
        await cluster.UntilAsync("a follower is elected", () => successor.Term > term, passing: TimeSpan.FromMilliseconds(1));
        await cluster.UntilAsync("the first in turn leads", () => successor.IsLeading);
        successor.Term.Should().Be(term.Next());
    }
}
