namespace GaleLb.Consensus.Tests.Contract;

/// <summary>
/// What <see cref="IReplica"/> promises to the rest of the program. Here: proposals, reads and the end of a replica.
/// </summary>
public sealed partial class ReplicaContractTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(5)]
    public async Task ProposeAsync_EachSizeOfCluster_IsAppliedEverywhere(int count)
    {
        await using TestCluster cluster = Create(count);
        cluster.StartAll();

        await cluster.WriteAsync("one");
        await cluster.WriteAsync("two");

        for (int number = 0; number < count; number++)
            (await cluster.ReadAsync(number)).Should().Equal("one", "two");
    }

    [Fact]
    public async Task ProposeAsync_ToAFollower_IsRefused()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
        TestCluster.Node leader = await cluster.LeaderAsync();

        ProposalResult result = await cluster.Running.First(n => n != leader).Replica.ProposeAsync("x"u8.ToArray(), CancellationToken.None);

        result.Outcome.Should().Be(ProposalOutcome.NotLeader);
    }

    [Fact]
    public async Task ReadBarrierAsync_AtALeaderThatWasReplaced_DoesNotAnswer()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
        await cluster.WriteAsync("old");
        TestCluster.Node replaced = await cluster.LeaderAsync();
        cluster.Cut(replaced.Number);
        await cluster.WriteAsync("new");

        (await replaced.Replica.ReadBarrierAsync(CancellationToken.None)).Index.Should().BeNull("it cannot know of the later write");

        cluster.Cut(replaced.Number, isCut: false);
        (await cluster.ReadAsync(replaced.Number)).Should().Equal("old", "new");
    }

    [Fact]
    public async Task ProposeAsync_ManyAtOnce_AreAppliedOnceEachAndAnsweredInTheOrderOfTheLog()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
        await cluster.WriteAsync("first");
        TestCluster.Node leader = await cluster.LeaderAsync();

        ProposalResult[] results = await Task.WhenAll(
            Enumerable.Range(0, 200).Select(i => leader.Replica.ProposeAsync(BitConverter.GetBytes(i), CancellationToken.None)));

        // A leader may be lost on a busy machine. What it has acknowledged is in the list at the place that the answer names.
        ProposalResult[] committed = [.. results.Where(r => r.Outcome == ProposalOutcome.Committed)];
        committed.Should().NotBeEmpty();
        committed.Select(r => r.Index).Should().OnlyHaveUniqueItems();
        committed.OrderBy(r => r.Index).Select(r => BitConverter.ToInt32(r.Answer.Span))
            .Should().BeInAscendingOrder().And.OnlyHaveUniqueItems();
        (await cluster.ReadAsync(leader.Number)).Count.Should().BeGreaterThan(committed.Length);
    }

    [Fact]
    public async Task ProposeAsync_LeaderIsReplacedBeforeTheEntryIsCommitted_EndsAsUnknownOrRefused()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
        await cluster.WriteAsync("before");
        TestCluster.Node replaced = await cluster.LeaderAsync();
        cluster.Cut(replaced.Number);

        Task<ProposalResult> lost = replaced.Replica.ProposeAsync("lost"u8.ToArray(), CancellationToken.None);
        await cluster.WriteAsync("after");
        cluster.Cut(replaced.Number, isCut: false);

        (await lost.WaitAsync(Patience)).Outcome.Should().BeOneOf(ProposalOutcome.Unknown, ProposalOutcome.NotLeader);
        (await cluster.ReadAsync(replaced.Number)).Should().Equal("before", "after");
    }

    [Fact]
    public async Task ProposeAsync_Cancelled_EndsAtOnce()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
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
        cluster.StartAll();
        TestCluster.Node leader = await cluster.LeaderAsync();

        _ = leader.Replica.ProposeAsync(System.Text.Encoding.UTF8.GetBytes(TestKit.RecordingMachine.Beyond), CancellationToken.None);

        (await leader.Replica.Fatal.WaitAsync(Patience)).Should().Be("Install a newer release.");
    }

    [Fact]
    public async Task ReadBarrierAsync_WithoutAMajority_ReturnsNoIndex()
    {
        await using TestCluster cluster = Create(3);
        cluster.StartAll();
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
        cluster.StartAll();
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
