using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests;

[Trait("Category", "Extended")]
public sealed class LeaseReadTests
{
    [Fact]
    public async Task ReadBarrierAsync_UnderALease_AsksNobody()
    {
        ManualTime time = new();
        await using TestCluster cluster = new(3, time: time) { Configure = options => options with { LeaseReads = true } };
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.WriteAsync("one");

        // The others cannot answer, but they have promised not to elect another leader for an election timeout.
        cluster.Cut(leader.Number);
        ReadResult read = await leader.Replica.ReadBarrierAsync(CancellationToken.None).WaitAsync(TestCluster.Patience);

        read.Index.Should().NotBeNull();
        leader.Machine.Commands.Should().Equal("one");
        time.Advance(TestCluster.ElectionTimeout);
        (await cluster.BeatUntilAsync(leader.Replica.ReadBarrierAsync(CancellationToken.None))).Index.Should().BeNull();
    }

    [Fact]
    public async Task ReadBarrierAsync_OthersMayHaveAShorterTimeout_ReliesOnlyOnThat()
    {
        ManualTime time = new();
        await using TestCluster cluster = new(3, time: time)
        {
            Configure = options => options with
            {
                LeaseReads = true,
                Raft = options.Raft with { ElectionTicks = 100 },
                PromisedTimeout = TestCluster.ElectionTimeout,
            },
        };
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.WriteAsync("one");

        cluster.Cut(leader.Number);
        time.Advance(TestCluster.ElectionTimeout);

        (await cluster.BeatUntilAsync(leader.Replica.ReadBarrierAsync(CancellationToken.None))).Index.Should().BeNull();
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
            Configure = options => options with { LeaseReads = true },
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

        (await answered.Task.WaitAsync(TestCluster.Patience)).Granted.Should().BeFalse("it may have promised a leader not to vote");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ReadBarrierAsync_TransferWasRequestedOrTheLeaseIsOver_WaitsForAQuorum(bool transfers)
    {
        ManualTime time = new();
        await using TestCluster cluster = new(3, time: time) { Configure = options => options with { LeaseReads = true } };
        TestCluster.Node leader = await cluster.StartAllAsync();
        await cluster.WriteAsync("one");
        cluster.Cut(leader.Number);

        if (transfers)
            _ = leader.Replica.TransferLeadershipAsync(cluster.Running.Last().Replica.Self, CancellationToken.None);
        else
            time.Advance(TestCluster.ElectionTimeout - TestCluster.Heartbeat);

        leader.Replica.ReadBarrierAsync(CancellationToken.None).IsCompleted.Should().BeFalse();
    }
}
