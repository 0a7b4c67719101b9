namespace GaleLb.Consensus.Tests.Contract;

/// <summary>
/// What <see cref="IReplica"/> promises to the rest of the program. Here: proposals, reads and the end of a replica.
/// </summary>
public sealed partial class ReplicaContractTests
{
    private static readonly TimeSpan Patience = TestCluster.Patience;

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(5)]
    public async Task ProposeAsync_EachSizeOfCluster_IsAppliedEverywhere(int count)
    {
        await using TestCluster cluster = Create(count);
        await cluster.StartAllAsync();

        await cluster.WriteAsync("one");
        await cluster.WriteAsync("two");

        for (int number = 0; number < count; number++)
            (await cluster.ReadAsync(number)).Should().Equal("one", "two");
    }

    [Fact]
    public async Task ProposeAsync_ToAFollower_IsRefused()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();

        ProposalResult result = await cluster.Running.First(n => n != leader).Replica.ProposeAsync("x"u8.ToArray(), CancellationToken.None);

        result.Outcome.Should().Be(ProposalOutcome.NotLeader);
    }

    [Fact]
    public async Task ReadBarrierAsync_AtALeaderThatWasReplaced_DoesNotAnswer()
    {
        await using TestCluster cluster = new(3, time: new ManualTime());
        TestCluster.Node replaced = await cluster.StartAllAsync();
        await cluster.WriteAsync("old");
        cluster.Cut(replaced.Number);
        await cluster.ElectAsync();
        await cluster.WriteAsync("new");
        replaced.Replica.IsLeading.Should().BeTrue("no time has passed");

        ReadResult read = await cluster.BeatUntilAsync(replaced.Replica.ReadBarrierAsync(CancellationToken.None));

        read.Index.Should().BeNull("it cannot know of the later write");
        cluster.Cut(replaced.Number, isCut: false);
        (await cluster.ReadAsync(replaced.Number)).Should().Equal("old", "new");
    }

    [Fact]
    public async Task ProposeAsync_ManyAtOnce_AreAppliedOnceEachAndAnsweredInTheOrderOfTheLog()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("first");
        TestCluster.Node leader = await cluster.LeaderAsync();

        ProposalResult[] results = await Task.WhenAll(
            Enumerable.Range(0, 200).Select(i => leader.Replica.ProposeAsync(BitConverter.GetBytes(i), CancellationToken.None)));

        results.Should().OnlyContain(r => r.Outcome == ProposalOutcome.Committed);
        results.Select(r => r.Index).Should().OnlyHaveUniqueItems();
        results.OrderBy(r => r.Index).Select(r => BitConverter.ToInt32(r.Answer.Span))
            .Should().BeInAscendingOrder().And.OnlyHaveUniqueItems();
        (await cluster.ReadAsync(leader.Number)).Should().HaveCount(1 + results.Length);
    }

    [Fact]
    public async Task ProposeAsync_LeaderIsReplacedBeforeTheEntryIsCommitted_EndsAsUnknownOrRefused()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        TestCluster.Node replaced = await cluster.LeaderAsync();
        cluster.Cut(replaced.Number);

        Task<ProposalResult> lost = replaced.Replica.ProposeAsync("lost"u8.ToArray(), CancellationToken.None);
        await cluster.ElectAsync();
        await cluster.WriteAsync("after");
        cluster.Cut(replaced.Number, isCut: false);

        (await lost.WaitAsync(Patience)).Outcome.Should().BeOneOf(ProposalOutcome.Unknown, ProposalOutcome.NotLeader);
        (await cluster.ReadAsync(replaced.Number)).Should().Equal("before", "after");
    }

    [Fact]
    public async Task ProposeAsync_Cancelled_EndsAtOnce()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        TestCluster.Node leader = await cluster.LeaderAsync();
        cluster.Cut(leader.Number);
        using CancellationTokenSource cancellation = new();

        Task<ProposalResult> waiting = leader.Replica.ProposeAsync("x"u8.ToArray(), cancellation.Token);
        await cancellation.CancelAsync();

        Func<Task> wait = () => waiting.WaitAsync(Patience);
        await wait.Should().ThrowAsync<OperationCanceledException>();
    }

    [Fact]
    public async Task ProposeAsync_CommandThatThisProgramCannotApply_EndsTheReplicaWithTheReason()
    {
        await using TestCluster cluster = Create(1);
        await cluster.StartAllAsync();
        TestCluster.Node leader = await cluster.LeaderAsync();

        _ = leader.Replica.ProposeAsync(System.Text.Encoding.UTF8.GetBytes(TestKit.RecordingMachine.Beyond), CancellationToken.None);

        (await leader.Replica.Fatal.WaitAsync(Patience)).Should().Be("Install a newer release.");
    }

    [Fact]
    public async Task ReadBarrierAsync_WithoutAMajority_ReturnsNoIndex()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        TestCluster.Node follower = cluster.Running.First(n => !n.Replica.IsLeading);
        foreach (TestCluster.Node node in cluster.Running)
            cluster.Cut(node.Number);

        (await follower.Replica.ReadBarrierAsync(CancellationToken.None).WaitAsync(Patience)).Index.Should().BeNull();
    }

    [Fact]
    public async Task DisposeAsync_WithWaitingRequests_EndsThem()
    {
        await using TestCluster cluster = Create(3);
        await cluster.StartAllAsync();
        await cluster.WriteAsync("before");
        TestCluster.Node leader = await cluster.LeaderAsync();
        cluster.Cut(leader.Number);
        Task<ProposalResult> proposal = leader.Replica.ProposeAsync("x"u8.ToArray(), CancellationToken.None);
        Task<ReadResult> read = leader.Replica.ReadBarrierAsync(CancellationToken.None);

        await cluster.StopAsync(leader.Number);

        (await proposal.WaitAsync(Patience)).Outcome.Should().NotBe(ProposalOutcome.Committed);
        (await read.WaitAsync(Patience)).Index.Should().BeNull();
        await leader.Replica.DisposeAsync();
    }

    private static TestCluster Create(int count, SnapshotPolicy? snapshots = null) => new(count, snapshots);
}
