using System.Text;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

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
        cluster.StartAll();
        await cluster.WriteAsync("first");
        for (int i = 0; i < 100; i++)
            await cluster.WriteAsync($"{i}");
        TestCluster.Node leader = await cluster.LeaderAsync();
        Term term = leader.Replica.Status.Term;

        // From now on, one member answers as if it had lost its log and knew a later leader.
        Volatile.Write(ref away, cluster.Running.First(n => n != leader).Number);

        await cluster.EventuallyAsync("the leadership ends", async () =>
        {
            await leader.Replica.ProposeAsync("more"u8.ToArray(), CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(30));
            return leader.Replica.Status.Term > term ? "" : null;
        });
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
        cluster.StartAll();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync(), follower = cluster.Running.First(n => n != leader);
        SnapshotMetadata metadata = new(new LogIndex(1000), new Term(1), leader.Replica.Status.Membership);
        SnapshotChunk chunk = new(leader.Replica.Self, follower.Replica.Self, Term.Zero, metadata, 0, 100, new byte[50]);

        follower.Replica.Receive(new CalledMessage(chunk.From, chunk.To, chunk.Term, 1, IsAnswer: false, chunk));

        SnapshotChunkResponse refusal = await answered.Task.WaitAsync(TimeSpan.FromSeconds(30));
        refusal.Term.Should().BeGreaterThanOrEqualTo(leader.Replica.Status.Term);
        refusal.NextOffset.Should().Be(0, "nothing of it was kept");
    }

    /// <summary>
    /// One member has the longer log, and the other one a later term, because it has campaigned in vain. The third one is down.
    /// </summary>
    [Fact]
    public async Task Election_TheLongerLogHasTheEarlierTerm_ItsMemberIsElected()
    {
        int alone = -1;
        bool votesAreLost = false;
        await using TestCluster cluster = new(3)
        {
            Carry = (from, to, message, deliver) =>
            {
                bool isVote = message is CalledMessage { Body: VoteRequest { PreVote: false } };
                if (from != Volatile.Read(ref alone) && to != Volatile.Read(ref alone) && !(isVote && Volatile.Read(ref votesAreLost)))
                    deliver();
            },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        TestCluster.Node longer = await cluster.LeaderAsync();
        TestCluster.Node[] others = [.. cluster.Running.Where(n => n != longer)];
        Volatile.Write(ref votesAreLost, true);
        Volatile.Write(ref alone, longer.Number);
        Task<ProposalResult> write = longer.Replica.ProposeAsync(Encoding.UTF8.GetBytes("two"), CancellationToken.None);
        Term term = longer.Replica.Status.Term;
        TestCluster.Node later = await WaitAsync(() => others.FirstOrDefault(n => n.Replica.Status.Term > term));
        await WaitAsync(() => longer.Replica.IsLeading ? null : longer);
        await cluster.KillAsync(others.Single(n => n != later).Number);
        Volatile.Write(ref votesAreLost, false);
        Volatile.Write(ref alone, -1);

        await cluster.WriteAsync("three");

        (await cluster.ReadAsync(later.Number)).Should().Equal("one", "two", "three");
        await write;
    }

    private static async Task<TestCluster.Node> WaitAsync(Func<TestCluster.Node?> find)
    {
        for (int i = 0; i < 3000; i++)
        {
            if (find() is { } found)
                return found;
            await Task.Delay(10);
        }

        throw new TimeoutException("The members did not reach the state that this test needs.");
    }
}
