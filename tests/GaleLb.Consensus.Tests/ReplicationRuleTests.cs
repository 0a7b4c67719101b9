using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.TestKit;
using static GaleLb.Consensus.Tests.ScriptedMember;

namespace GaleLb.Consensus.Tests;

public sealed class ReplicationRuleTests
{
    [Fact]
    public async Task Append_OfAnEarlierTerm_IsRejectedWithThePresentOne()
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Third, term: 2, previous: (1, 1));

        AppendResponse answer = await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "a"));

        (answer.Accepted, answer.Term).Should().Be((false, new Term(2)));
        member.Replica.Status.LastIndex.Should().Be(new LogIndex(1));
    }

    /// <summary>A heartbeat that names an entry on disk is answered at once. The rest waits, also if it is repeated.</summary>
    [Fact]
    public async Task Append_SyncIsHeld_OnlyWhatIsOnDiskIsAcceptedAndApplied()
    {
        await using ScriptedMember member = await StartAsync();
        member.Disk.Hold();
        Task<AppendResponse> entries = member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 2, Command(2, 1, "a"));
        await member.UntilAsync(() => member.Disk.IsWaiting);
        Task<AppendResponse> repeated = member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 2, Command(2, 1, "a"));
        Task<AppendResponse> following = member.AppendAsync(Second, term: 1, previous: (2, 1), commit: 2);

        AppendResponse heartbeat = await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 2);

        (heartbeat.Accepted, heartbeat.Index).Should().Be((true, new LogIndex(1)));
        member.Sent.Select(call => call.Body).OfType<AppendResponse>().Should().OnlyContain(answer => answer.Index == new LogIndex(1));
        member.Node.Machine.Commands.Should().BeEmpty();
        member.Disk.Release();
        (await Task.WhenAll(entries, repeated, following)).Should().OnlyContain(a => a.Accepted && a.Index == new LogIndex(2));
    }

    [Fact]
    public async Task Heartbeat_OfATermThatIsNotOnDisk_IsAnsweredAfterTheSync()
    {
        await using ScriptedMember member = await StartAsync();
        member.Disk.Hold();
        Task<AppendResponse> entries = member.AppendAsync(Third, term: 2, previous: (1, 1), commit: 0, Command(2, 2, "a"));
        await member.UntilAsync(() => member.Disk.IsWaiting);

        Task<AppendResponse> heartbeat = member.AppendAsync(Third, term: 2, previous: (1, 1));

        member.Sent.Should().NotContain(call => call.To == Third && call.IsAnswer);
        member.Disk.Release();
        (await Task.WhenAll(entries, heartbeat)).Should().OnlyContain(answer => answer.Accepted);
    }

    /// <summary>A leader counts a snapshot when the member has accepted a request that names its last entry.</summary>
    [Fact]
    public async Task Snapshot_SyncIsHeld_OnlyHeartbeatsAreAcceptedBeforeIt()
    {
        await using ScriptedMember member = await StartAsync();
        SnapshotMetadata metadata = new(new LogIndex(5), new Term(1), member.Replica.Status.Membership);
        ReadOnlyMemory<byte> state = new RecordingMachine().Capture().Encode();
        member.Disk.Hold();
        Task chunk = member.CallAsync<SnapshotChunkResponse>(
            new SnapshotChunk(Second, member.Replica.Self, new Term(1), metadata, 0, state.Length, state));
        await member.UntilAsync(() => member.Disk.IsWaiting);
        Task<AppendResponse> following = member.AppendAsync(Second, term: 1, previous: (5, 1));

        (await member.AppendAsync(Second, term: 1, previous: (0, 0))).Accepted.Should().BeTrue();

        member.Sent.Select(call => call.Body).OfType<AppendResponse>().Should().OnlyContain(answer => answer.Index < metadata.Index);
        member.Disk.Release();
        await chunk;
        (await following).Accepted.Should().BeTrue();
    }

    [Fact]
    public async Task Append_LateAndShorter_RemovesNothing()
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "a"), Command(3, 1, "b"));

        await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "a"));

        member.Replica.Status.LastIndex.Should().Be(new LogIndex(3));
    }

    [Fact]
    public async Task Append_Conflict_ReplacesEntriesAndTheirMembership()
    {
        await using ScriptedMember member = await StartAsync();
        Membership before = member.Replica.Status.Membership, smaller = before.Without(Third);
        Entry change = new(new LogIndex(3), new Term(1), EntryKind.Membership, MembershipCodec.Encode(smaller));
        await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "a"), change);
        member.Replica.Status.Membership.Should().Be(smaller, "a membership counts before it is committed");

        await member.AppendAsync(Third, term: 2, previous: (1, 1), commit: 2, Command(2, 2, "b"));

        await member.Node.Observer.AppliedAsync(new LogIndex(2)).WaitAsync(Patience);
        member.Node.Machine.Commands.Should().Equal("b");
        member.Replica.Status.LastIndex.Should().Be(new LogIndex(2));
        member.Replica.Status.Membership.Should().Be(before);
    }

    [Fact]
    public async Task Append_AfterAnEntryOfAnotherTerm_IsRejectedWithTheLastEntryThatMayMatch()
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Second, term: 3, previous: (1, 1), commit: 0, Command(2, 3, "a"), Command(3, 3, "b"));

        AppendResponse answer = await member.AppendAsync(Third, term: 4, previous: (3, 2));

        (answer.Accepted, answer.HintIndex, answer.HintTerm).Should().Be((false, new LogIndex(1), new Term(1)));
    }

    [Fact]
    public async Task Commit_OfALeader_NeitherExceedsWhatMatchesNorDecreases()
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "a"), Command(3, 1, "b"));

        await member.AppendAsync(Third, term: 2, previous: (2, 1), commit: 9);
        member.Replica.Status.CommitIndex.Should().Be(new LogIndex(2));

        await member.AppendAsync(Third, term: 2, previous: (2, 1), commit: 1);
        member.Replica.Status.CommitIndex.Should().Be(new LogIndex(2));
    }

    /// <summary>Figure 3.7 of the thesis. A read must fail too, because earlier leaders may have committed that entry.</summary>
    [Fact]
    public async Task Leader_MajorityHasOnlyAnEntryOfAnEarlierTerm_NeitherCommitsNorReads()
    {
        await using ScriptedMember member = await StartAsync(new RaftOptions { AppendBytesMax = 1 });
        await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "a"));
        CalledMessage first = await member.ElectAsync();
        member.Answer(first, new AppendResponse(Second, first.From, first.Term, false, new LogIndex(3), new LogIndex(1), new Term(1)));

        member.Accept(await member.RequestAsync<AppendRequest>(append => append.Entries is [{ Index.Value: 2 }]));

        CalledMessage own = await member.RequestAsync<AppendRequest>(append => append.Entries is [{ Index.Value: 3 }]);
        member.Replica.Status.CommitIndex.Should().Be(LogIndex.Zero);
        (await member.Replica.ReadBarrierAsync(CancellationToken.None).WaitAsync(Patience)).Index.Should().BeNull();
        member.Accept(own);
        await member.Node.Observer.AppliedAsync(new LogIndex(3)).WaitAsync(Patience);
    }

    /// <summary>Its log is the longest now, so the others may be unable to elect anybody else.</summary>
    [Fact]
    public async Task Leader_NobodyAnswersAfterItsElection_CampaignsAgain()
    {
        await using ScriptedMember member = await StartAsync();
        await member.ElectAsync();

        await member.UntilAsync(() => !member.Node.Engine.Cluster.IsElected, ticks: true);

        await member.Node.EndElectionTimerAsync();
        await member.UntilAsync(() => member.Sent.Any(call => call.Body is VoteRequest { PreVote: true, Term.Value: 2 }), ticks: true);
    }

    [Fact]
    public async Task Leader_FirstEntryWaitsForTheDisksOfTheOthers_SendsHeartbeatsAndStays()
    {
        await using ScriptedMember member = await StartAsync();
        await member.ElectAsync();
        CalledMessage[] Naming(ulong index) =>
            [.. member.Sent.Where(call => call.To == Second && call.Body is AppendRequest append && append.PreviousIndex.Value == index)];

        for (int beat = 1; beat <= 40; beat++)
        {
            member.Beat();
            Naming(0).Should().HaveCount(beat);
            member.Accept(Naming(0)[^1]);
            // The beats take no real time. A sync that lasts through them is a stalled disk, for which a leader steps down.
            await member.UntilAsync(() => member.Node.Engine.Log.DiskBusy == TimeSpan.Zero);
        }

        await member.UntilAsync(() =>
        {
            Array.ForEach(Naming(2), member.Accept);
            return member.Replica.IsLeading;
        });
    }

    [Fact]
    public async Task Read_OnlyAnEarlierHeartbeatIsAnswered_WaitsForALaterOne()
    {
        await using ScriptedMember member = await StartAsync();
        await member.LeadAsync();
        CalledMessage[] Heartbeats() => [.. member.Sent.Where(call => call.To == Second && call.Body is AppendRequest { Entries: [] })];
        Task<ReadResult> earlier = member.Replica.ReadBarrierAsync(CancellationToken.None);
        CalledMessage[] before = Heartbeats();

        Task<ReadResult>[] later = [.. Enumerable.Range(0, 5).Select(_ => member.Replica.ReadBarrierAsync(CancellationToken.None))];
        Array.ForEach(before, member.Accept);

        (await earlier.WaitAsync(Patience)).Index.Should().NotBeNull();
        await member.UntilAsync(() => Heartbeats().Length > before.Length);
        later.Should().OnlyContain(read => !read.IsCompleted);
        member.Accept(Heartbeats()[before.Length]);
        (await Task.WhenAll(later).WaitAsync(Patience)).Should().OnlyContain(read => read.Index != null, "they share one heartbeat");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Append_RepeatsCommittedEntries_IsAccepted(int count)
    {
        await using ScriptedMember member = await StartAsync();
        Entry[] entries = [Command(2, 1, "a"), Command(3, 2, "b"), Command(4, 2, "c")];
        await member.AppendAsync(Second, term: 2, previous: (1, 1), commit: 3, entries[..2]);

        AppendResponse answer = await member.AppendAsync(Second, term: 2, previous: (1, 1), commit: 3, entries[..count]);

        (answer.Accepted, answer.Index).Should().Be((true, entries[count - 1].Index));
    }

    [Fact]
    public async Task Append_ContradictsACommittedEntry_IsRejectedIfItIsOutdatedAndOtherwiseReported()
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Third, term: 2, previous: (1, 1), commit: 2, Command(2, 2, "a"));

        (await member.AppendAsync(Second, term: 1, previous: (1, 1), commit: 0, Command(2, 1, "b"))).Accepted.Should().BeFalse();

        member.Replica.Status.History.Should().Be(LogHistory.Common);

        AppendRequest later = new(Second, member.Replica.Self, new Term(3), new LogIndex(1), new Term(1), [Command(2, 3, "b")], default);
        member.Replica.Receive(new CalledMessage(later.From, later.To, later.Term, 0, IsAnswer: false, later));
        (member.Replica.Status.History, member.Replica.Status.LastTerm).Should().Be((LogHistory.Contradicted, new Term(2)));

        await member.AppendAsync(Third, term: 4, previous: (1, 1));
        member.Replica.Status.History.Should().Be(LogHistory.Contradicted);
        await member.AppendAsync(Third, term: 4, previous: (2, 2));
        member.Replica.Status.History.Should().Be(LogHistory.Common, "this leader has the entry");
    }

    [Fact]
    public async Task Append_OtherUncommittedEntryWithEqualIndexAndTerm_IsReplacedWithoutAContradiction()
    {
        await using ScriptedMember member = await StartAsync();
        await member.AppendAsync(Third, term: 2, previous: (1, 1), commit: 1, Command(2, 2, "a"));
        LogMark other = default(LogMark).Next(Command(2, 2, "b"));

        AppendResponse answer = await member.CallAsync<AppendResponse>(
            new AppendRequest(Second, member.Replica.Self, other.Term, other.Index, other.Term, [], other.Index, other.Digest));
        (answer.Accepted, answer.HintIndex.Value).Should().Be((false, 1UL));
        await member.AppendAsync(Second, term: 2, previous: (1, 1), commit: 2, Command(2, 2, "b"));

        (member.Replica.Status.History, member.Replica.Status.Committed).Should().Be((LogHistory.Common, other));
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(2, 3)]
    public async Task ReadIndex_OfAFollower_IsWhatIsAppliedForAReadAndTheWholeLogForARecovery(ulong purpose, ulong index)
    {
        await using ScriptedMember member = await StartAsync();
        ReadIndexRequest request = new(Third, member.Replica.Self, new Term(2), purpose);
        (await member.CallAsync<ReadIndexResponse>(request)).Index.Should().BeNull("only a leader knows it");
        await member.LeadAsync();
        await member.UntilAsync(() => member.Replica.IsLeading);
        _ = member.Replica.ProposeAsync("a"u8.ToArray(), CancellationToken.None);
        await member.UntilAsync(() => member.Replica.Status.LastIndex == new LogIndex(3));

        Task<ReadIndexResponse> answer = member.CallAsync<ReadIndexResponse>(request);
        foreach (CalledMessage heartbeat in member.Sent.Where(call => call.To == Second && call.Body is AppendRequest { Entries: [] }))
            member.Accept(heartbeat);

        (await answer).Index.Should().Be(new LogIndex(index));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task SinceConfirmed_NewestHeartbeatIsAnsweredFirst_CountsFromItOnlyIfItIsAccepted(bool isAccepted)
    {
        await using ScriptedMember member = await StartAsync();
        await member.LeadAsync();
        await member.UntilAsync(() => member.Replica.IsLeading);
        ClusterPeer peer = member.Node.Engine.Cluster.Members.Single(one => one.Member.Id == Second);
        CalledMessage earlier = Ask(commit: 101), later = Ask(commit: 102);

        member.Answer(later, new AppendResponse(Second, later.From, later.Term, isAccepted, new LogIndex(2), default, default));
        member.Accept(earlier);

        (member.Replica.SinceConfirmed(new Term(2)) < TestCluster.Heartbeat).Should().Be(isAccepted);

        // The commit index tells this heartbeat from the regular ones.
        CalledMessage Ask(ulong commit)
        {
            member.Beat();
            peer.AskForConfirmation(new Term(2), new LogIndex(commit));
            return member.Sent.Single(call => call.Body is AppendRequest append && append.Commit.Value == commit);
        }
    }
}
