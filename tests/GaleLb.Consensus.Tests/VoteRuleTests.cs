using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using static GaleLb.Consensus.Tests.ScriptedMember;

namespace GaleLb.Consensus.Tests;

public sealed class VoteRuleTests
{
    private static readonly MemberId Unknown = new(9);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Vote_ForASecondCandidateOfATerm_IsRefused(bool restarts)
    {
        await using ScriptedMember member = await StartAsync();
        (await member.VoteAsync(Third, term: 2, last: (1, 1))).Granted.Should().BeTrue();
        if (restarts)
            await member.RestartAsync();

        (await member.VoteAsync(Second, term: 2, last: (1, 1))).Granted.Should().BeFalse();

        (await member.VoteAsync(Third, term: 2, last: (1, 1))).Granted.Should().BeTrue("only the candidate differs");
    }

    [Theory]
    [InlineData(9, 1, false)]
    [InlineData(2, 2, false)]
    [InlineData(3, 2, true)]
    [InlineData(2, 3, true)]
    public async Task Vote_ForALog_IsGrantedIfThatIsUpToDate(ulong lastIndex, ulong lastTerm, bool isGranted)
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Second, term: 3, previous: (1, 1), commit: 0, Command(2, 2, "a"), Command(3, 2, "b"));

        (await member.VoteAsync(Third, term: 4, last: (lastIndex, lastTerm))).Granted.Should().Be(isGranted);
    }

    [Fact]
    public async Task Vote_SyncIsHeld_IsAnsweredAfterIt()
    {
        await using ScriptedMember member = await StartAsync();
        member.Disk.Hold();

        Task<VoteResponse> vote = member.VoteAsync(Third, term: 2, last: (1, 1));

        await member.UntilAsync(() => member.Disk.IsWaiting);
        member.Sent.Should().NotContain(call => call.Body is VoteResponse);
        member.Disk.Release();
        (await vote).Granted.Should().BeTrue();
    }

    [Fact]
    public async Task Campaign_SyncIsHeld_AsksForVotesAfterIt()
    {
        await using ScriptedMember member = await StartAsync();
        member.Disk.Hold();

        await member.CampaignAsync();

        await member.UntilAsync(() => member.Disk.IsWaiting);
        member.Sent.Select(call => call.Body).OfType<VoteRequest>().Should().OnlyContain(vote => vote.PreVote);
        member.Disk.Release();
        (await member.RequestAsync<VoteRequest>(vote => !vote.PreVote)).Term.Should().Be(new Term(2));
    }

    [Fact]
    public async Task Campaign_VoteTakesThreeElectionTimeouts_IsWon()
    {
        await using ScriptedMember member = await StartAsync();
        await member.CampaignAsync();
        CalledMessage request = await member.RequestAsync<VoteRequest>(vote => !vote.PreVote);
        for (int beat = 0; beat < 3 * TestCluster.ElectionTimeout / TestCluster.Heartbeat; beat++)
            member.Beat();

        member.Grant(request);

        (await member.RequestAsync<AppendRequest>(static _ => true)).Term.Should().Be(new Term(2));
    }

    [Fact]
    public async Task PreVote_Granted_ChangesNeitherTermNorVote()
    {
        await using ScriptedMember member = await StartAsync();

        (await member.VoteAsync(Third, term: 1, last: (1, 1), preVote: true)).Granted.Should().BeTrue();

        ((DotNextReplica)member.Replica).Log.HardState.Should().Be(new HardState(new Term(1), MemberId.None));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    public async Task Vote_ForAReplicaThatIsNoMember_IsRefusedAndChangesNoTerm(ulong lastIndex, ulong lastTerm)
    {
        await using ScriptedMember member = await StartAsync();

        (await member.VoteAsync(Unknown, term: 1, last: (lastIndex, lastTerm), preVote: true)).Granted.Should().BeFalse();
        (await member.VoteAsync(Unknown, term: 2, last: (lastIndex, lastTerm))).Granted.Should().BeFalse();

        member.Replica.Status.Term.Should().Be(new Term(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Vote_ForAnUnknownReplicaWithANewerLog_IsGrantedAsTheOnlyVoteOfTheTerm(bool restarts)
    {
        await using ScriptedMember member = await StartAsync();

        (await member.VoteAsync(Unknown, term: 1, last: (2, 1), preVote: true)).Granted.Should().BeTrue();
        (await member.VoteAsync(Unknown, term: 2, last: (2, 1))).Granted.Should().BeTrue();

        if (restarts)
            await member.RestartAsync();
        foreach (MemberId other in (MemberId[])[Second, Third, new MemberId(8)])
            (await member.VoteAsync(other, term: 2, last: (2, 1))).Granted.Should().BeFalse();
        (await member.VoteAsync(Unknown, term: 2, last: (2, 1))).Granted.Should().BeTrue("only the candidate differs");
    }

    [Fact]
    public async Task Vote_ForAnUnknownReplicaSoonAfterAHeartbeat_IsRefusedAndChangesNoTerm()
    {
        await using ScriptedMember member = await StartAsync();

        (await member.VoteAsync(Unknown, term: 2, last: (2, 1), transfer: false)).Granted.Should().BeFalse();

        member.Replica.Status.Term.Should().Be(new Term(1));
    }

    [Fact]
    public async Task Vote_TransferByTheLeaderOfAnotherTerm_IsRefusedSoonAfterAHeartbeat()
    {
        await using ScriptedMember member = await StartAsync();

        (await member.VoteAsync(Third, term: 3, last: (1, 1))).Granted.Should().BeFalse();
    }

    [Fact]
    public async Task Vote_SuccessorSkipsTermsAfterItsPreVote_IsGrantedSoonAfterAHeartbeat()
    {
        await using ScriptedMember member = await StartAsync();
        (await member.VoteAsync(Third, term: 1, last: (1, 1), preVote: true)).Granted.Should().BeTrue();
        await member.AppendAsync(Second, term: 1, previous: (1, 1));

        (await member.VoteAsync(Third, term: 3, last: (1, 1))).Granted.Should().BeTrue();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Vote_RightAfterARestart_IsRefusedWithLeaseReads(bool hasLeaseReads)
    {
        await using ScriptedMember member = await StartAsync();
        member.LeaseReads = hasLeaseReads;
        await member.RestartAsync();

        (await member.VoteAsync(Third, term: 2, last: (5, 1), transfer: false)).Granted.Should().Be(!hasLeaseReads);
    }

    [Fact]
    public async Task OwnPreVote_WhileVotersMayHaveANewerLog_CancelsTheElection()
    {
        await using ScriptedMember member = await StartAsync();
        member.NewerLogWait = TimeSpan.FromHours(1);
        await member.RestartAsync();
        await member.UntilAsync(() => member.Node.Engine.MayCampaign);
        IRaftClusterMember self = member.Node.Engine.Cluster.Members.Single(peer => !peer.IsRemote);

        (await self.PreVoteAsync(1, 1, 1, CancellationToken.None).WaitAsync(Patience)).Value.Should().Be(PreVoteResult.RejectedByLeader);
    }

    [Fact]
    public async Task Campaign_VoterKnowsALaterTerm_BeginsAfterThat()
    {
        await using ScriptedMember member = await StartAsync();
        await member.Node.Engine.CampaignAsync();
        CalledMessage asked = await member.RequestAsync<VoteRequest>(vote => vote.PreVote);

        member.Answer(asked, new VoteResponse(Second, asked.From, new Term(7), PreVote: true, Granted: true));

        (await member.RequestAsync<VoteRequest>(vote => !vote.PreVote)).Term.Should().Be(new Term(8));
    }

    /// <param name="third">The length of the third voter's log; 0 if it is silent. The candidate has 5 entries.</param>
    [Theory]
    [InlineData(0, false, false)]
    [InlineData(0, true, true)]
    [InlineData(5, false, true)]
    [InlineData(6, true, false)]
    public async Task PreVote_AfterAStart_WaitsForVotersThatMayHaveANewerLog(uint third, bool candidateKeptRunning, bool isGranted)
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        member.NewerLogWait = TimeSpan.FromHours(1);
        await member.RestartAsync();
        member.Replica.Introduced(Of(ScriptedMember.Second, 1, 5) with { HasHadLeader = candidateKeptRunning });
        if (third > 0)
            member.Replica.Introduced(Of(ScriptedMember.Third, 2, third));

        (await member.VoteAsync(ScriptedMember.Second, 1, (5, 1), preVote: true, transfer: false)).Granted.Should().Be(isGranted);

        await member.AppendAsync(ScriptedMember.Second, term: 1, previous: (1, 1));
        member.Node.Engine.AwaitsNewerLogThan(member.Replica.Status.End).Should().BeFalse("it has heard a leader");

        static PeerIntroduction Of(MemberId id, int number, uint last) =>
            new(id, TestCluster.AddressOf(number), Empty: false, []) { End = new(new LogIndex(last), new Term(1)) };
    }

    [Fact]
    public async Task PreVote_WhenTheWaitForSilentVotersIsOver_IsGranted()
    {
        await using ScriptedMember member = await ScriptedMember.StartAsync();
        member.NewerLogWait = TestCluster.Heartbeat;
        await member.RestartAsync();

        member.Beat();

        (await member.VoteAsync(ScriptedMember.Second, 1, (5, 1), preVote: true, transfer: false)).Granted.Should().BeTrue();
    }
}
