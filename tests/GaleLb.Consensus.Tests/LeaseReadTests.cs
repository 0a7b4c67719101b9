using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

public sealed class LeaseReadTests
{
    [Fact]
    public async Task ReadBarrierAsync_UnderALease_AsksNobody()
    {
        int requests = 0;
        bool isCut = false;
        await using TestCluster cluster = new(3)
        {
            Configure = options => options with { LeaseReads = true, Raft = new RaftOptions { ElectionTicks = 200 } },
            Carry = (_, _, _, deliver) =>
            {
                Interlocked.Increment(ref requests);
                if (!Volatile.Read(ref isCut))
                    deliver();
            },
        };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        TestCluster.Node leader = await cluster.LeaderAsync();

        // The others cannot answer, but they have promised not to elect another leader for 2 s.
        Volatile.Write(ref isCut, true);
        ReadResult read = await leader.Replica.ReadBarrierAsync(CancellationToken.None);

        read.Index.Should().NotBeNull();
        leader.Machine.Commands.Should().Equal("one");
        await Task.Run(async () =>
        {
            while ((await leader.Replica.ReadBarrierAsync(CancellationToken.None)).Index is not null)
                await Task.Delay(10);
        }).WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SinceLeaderBefore_WithLeaseReads_IsUnknown(bool leaseReads)
    {
        await using TestCluster cluster = new(1) { Configure = options => options with { LeaseReads = leaseReads } };
        cluster.StartAll();
        await cluster.WriteAsync("one");
        IReplica replica = cluster.Running.Single().Replica;

        (replica.SinceLeaderBefore(replica.Status.Term) is null).Should().Be(leaseReads);
    }

    [Fact]
    public async Task Vote_JustAfterTheStart_IsRefusedWithLeases()
    {
        TaskCompletionSource<VoteResponse> answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TestCluster cluster = new(3)
        {
            Configure = options => options with { LeaseReads = true, Raft = new RaftOptions { ElectionTicks = 6000 } },
            Carry = (_, _, message, _) =>
            {
                if (message is CalledMessage { IsAnswer: true, Body: VoteResponse answer })
                    answered.TrySetResult(answer);
            },
        };
        cluster.StartAll();
        TestCluster.Node candidate = cluster.Running.First(), voter = cluster.Running.Last();
        VoteRequest request = new(
            candidate.Replica.Self, voter.Replica.Self, new Term(1), PreVote: false, LogIndex.Zero, Term.Zero, Transfer: false);

        voter.Replica.Receive(new CalledMessage(request.From, request.To, request.Term, 1, IsAnswer: false, request));

        (await answered.Task.WaitAsync(TimeSpan.FromSeconds(30))).Granted.Should().BeFalse("it may have promised a leader not to vote");
    }
}
