using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

public sealed class LogWriterTests : IDisposable
{
    private readonly MemoryLog _test = new();

    public void Dispose() => _test.Dispose();

    [Fact]
    public async Task Write_DiskFails_StopsTheReplicaAndConfirmsNothing()
    {
        (_test.Fault, _test.Refuses) = (StorageFault.Failed, _ => true);

        Task vote = VoteAsync(term: 1);

        (await _test.NextMessageAsync()).Should().Match("The data directory failed*refused");
        vote.IsCompleted.Should().BeFalse();
    }

    [Fact]
    public async Task Dispose_WhileTheDiskIsFull_CancelsTheWrite()
    {
        _test.Refuses = _ => true;
        Task vote = VoteAsync(term: 1);
        await _test.UntilRetryIsPlannedAsync();

        await Task.Run(_test.Log.Dispose).WaitAsync(TestCluster.Patience);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => vote);
    }

    [Fact]
    public async Task Write_NoSpaceForTheNextSegment_ReportsThatOnceAndStillVotes()
    {
        _test.Refuses = operation => operation.Kind == DiskOperationKind.Allocate;
        await VoteAsync(term: 1);
        await _test.UntilRetryIsPlannedAsync();
        _test.Time.Advance(MemoryLog.Options.DiskRetry);
        await _test.UntilRetryIsPlannedAsync();

        _test.Refuses = _ => false;
        await VoteAsync(term: 2);
        await _test.UntilRetryIsPlannedAsync();
        _test.Log.DiskFailure.Should().Be("The disk is full: refused");

        _test.Time.Advance(MemoryLog.Options.DiskRetry);
        (await _test.NextMessageAsync()).Should().StartWith("The disk is full");
        (await _test.NextMessageAsync()).Should().StartWith("The disk has space again");
    }

    private Task VoteAsync(ulong term) =>
        _test.Log.WriteAsync(new HardState(new Term(term), _test.Log.Self)).WaitAsync(TestCluster.Patience);
}
