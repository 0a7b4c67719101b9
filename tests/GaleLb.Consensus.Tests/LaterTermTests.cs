using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

[Trait("Category", "Extended")]
public sealed class LaterTermTests
{
    [Fact]
    public async Task Leader_SnapshotRefusedInALaterTerm_StepsDown()
    {
        int away = -1;
        TestCluster? running = null;
        await using TestCluster cluster = new(3, new SnapshotPolicy { EntriesMax = 30, TrailingEntries = 5 })
        {
            Carry = (from, to, message, deliver) =>
            {
                if (from != Volatile.Read(ref away) && to != Volatile.Read(ref away))
                {
                    deliver();
                }
                else if (message is CalledMessage { IsAnswer: false, Body: SnapshotChunk chunk } call)
                {
                    Answer(call, new SnapshotChunkResponse(chunk.To, chunk.From, chunk.Term.Next(), chunk.Metadata.Index, 0));
                }
                else if (message is CalledMessage { IsAnswer: false, Body: AppendRequest append } asked)
                {
                    Answer(
                        asked,
                        new AppendResponse(append.To, append.From, append.Term, false, append.PreviousIndex, new LogIndex(1), new Term(1)));
                }
            },
        };
        running = cluster;
        void Answer(CalledMessage call, Message body) =>
            running!.Running.First(n => n.Replica.Self == call.From).Replica.Receive(
                new CalledMessage(body.From, body.To, body.Term, call.Call, IsAnswer: true, body));
        await cluster.StartAllAsync();
        await cluster.WriteAsync("first");
        for (int i = 0; i < 100; i++)
            await cluster.WriteAsync($"{i}");
        TestCluster.Node leader = await cluster.LeaderAsync();
        Term term = leader.Replica.Status.Term;
        await cluster.UntilAsync("the log is compacted", () => leader.Replica.Status.FirstIndex > new LogIndex(2));

        // From now on, one member answers as if it had lost its log and knew a later leader.
        Volatile.Write(ref away, cluster.Running.First(n => n != leader).Number);

        await cluster.UntilAsync("the leadership ends", () => leader.Replica.Status.Term > term && !leader.Replica.IsLeading);
    }

    [Fact]
    public async Task Snapshot_OfAnEarlierTerm_IsRefusedWithThePresentOne()
    {
        TaskCompletionSource<SnapshotChunkResponse> answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = new(3)
        {
            Carry = (_, _, message, deliver) =>
            {
                if (message is CalledMessage { IsAnswer: true, Body: SnapshotChunkResponse answer })
                    answered.TrySetResult(answer);
                deliver();
            },
        };
        await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync(), follower = cluster.Running.First(n => n != leader);
        SnapshotMetadata metadata = new(new LogIndex(1000), new Term(1), leader.Replica.Status.Membership);
        SnapshotChunk chunk = new(leader.Replica.Self, follower.Replica.Self, Term.Zero, metadata, 0, 100, new byte[50]);

        follower.Replica.Receive(new CalledMessage(chunk.From, chunk.To, chunk.Term, 1, IsAnswer: false, chunk));

        SnapshotChunkResponse refusal = await answered.Task.WaitAsync(TestCluster.Patience);
        refusal.Term.Should().BeGreaterThanOrEqualTo(leader.Replica.Status.Term);
        refusal.NextOffset.Should().Be(0, "nothing of it was kept");
    }

    /// <summary>
    /// One member has the longer log, and the other one a later term, because it has campaigned in vain. The third one is down.
    /// </summary>
    [Fact]
    public async Task Election_TheLongerLogHasTheEarlierTerm_ItsMemberIsElected()
    {
        bool votesAreLost = false;
        await using TestCluster cluster = new(3)
        {
            Carry = (_, _, message, deliver) =>
            {
                if (message is not CalledMessage { Body: VoteRequest { PreVote: false } } || !Volatile.Read(ref votesAreLost))
                    deliver();
            },
        };
        TestCluster.Node longer = await cluster.StartAllAsync(), later = cluster.Running.Last();
        await cluster.WriteAsync("one");
        await cluster.SettleAsync();
        Volatile.Write(ref votesAreLost, true);
        cluster.Cut(longer.Number);
        await cluster.DrainAsync();
        LogIndex next = longer.Engine.Log.LastIndex.Next();
        _ = longer.Replica.ProposeAsync("two"u8.ToArray(), CancellationToken.None);
        await cluster.UntilAsync("the log has the entry", () => longer.Engine.Log.LastIndex == next);
        await later.Engine.CampaignAsync();
        await cluster.UntilAsync("the candidacy begins", () => later.Engine.Term > longer.Engine.Term);
        await Task.WhenAll(longer.Engine.Log.DurableAsync(next), later.Engine.Log.HardStateDurableAsync());
        await cluster.KillAsync(0, 1, 2);
        Volatile.Write(ref votesAreLost, false);
        cluster.Cut(longer.Number, isCut: false);
        cluster.ElectsByTimeout = true;
        cluster.Start(longer.Number);
        cluster.Start(later.Number);

        await cluster.WriteAsync("three");

        (await cluster.ReadAsync(later.Number)).Should().Equal("one", "two", "three");
    }
}
