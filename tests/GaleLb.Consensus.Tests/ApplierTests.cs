using GaleLb.Consensus.Bootstrapping;
using GaleLb.State.Log;
using GaleLb.Storage;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests;

public sealed class ApplierTests : IDisposable
{
    private static readonly Entry First = ScriptedMember.Command(1, 1, "a"), Second = ScriptedMember.Command(2, 1, "b");

    private readonly MemoryLog _test = new();
    private readonly RecordingMachine _machine = new();
    private readonly List<(string Message, Exception Cause, bool HasUnwound)> _aborts = [];
    private bool _hasUnwound;

    public void Dispose() => _test.Dispose();

    [Fact]
    public async Task Start_MachineIsFurtherThanTheSnapshot_ContinuesThere()
    {
        await AppendAsync();
        _test.Log.TrySave(SnapshotOf(First));
        _machine.Apply(First);
        _machine.Apply(Second);

        using Applier applier = Start();

        (applier.Applied, _machine.Restored).Should().Be((Second.Index, 0));
    }

    [Fact]
    public void Start_MachineIsFurtherThanTheLog_IsRefused()
    {
        _machine.Apply(First);

        FluentActions.Invoking(() => Start()).Should().Throw<InvalidDataException>().WithMessage("*entry 1, which is not in the log.");
    }

    [Fact]
    public async Task RestoreAsync_SnapshotOfAppliedEntries_ChangesNothing()
    {
        await AppendAsync();
        using Applier applier = Start();
        applier.Commit(Second.Index);
        await applier.AppliedAsync(Second.Index, CancellationToken.None).WaitAsync(TestCluster.Patience);

        await applier.RestoreAsync(SnapshotOf(First)).WaitAsync(TestCluster.Patience);

        _machine.Commands.Should().Equal("a", "b");
    }

    [Fact]
    public async Task Expect_IndexIsUsedAgain_EndsTheEarlierProposalAsUnknown()
    {
        using Applier applier = Start();
        TaskCompletionSource<ProposalResult> earlier = new();

        applier.Expect(First, earlier);
        applier.Expect(ScriptedMember.Command(1, 3, "c"), new());

        (await earlier.Task.WaitAsync(TestCluster.Patience)).Outcome.Should().Be(ProposalOutcome.Unknown);
    }

    [Fact]
    public async Task Commit_SnapshotIsDueBySizeAndTheDiskFails_StopsTheReplica()
    {
        await AppendAsync();
        _test.Fault = StorageFault.Failed;
        _test.Refuses = operation => operation.Kind == DiskOperationKind.Write && operation.File.StartsWith("snapshot-");
        using Applier applier = Start(new SnapshotPolicy { BytesMax = 2 });

        applier.Commit(Second.Index);

        (await _test.NextMessageAsync()).Should().Be("A snapshot could not be saved: refused");
    }

    [Theory]
    [InlineData(74, null)]
    [InlineData(75, 2ul)]
    public async Task Commit_EntriesHaveTakenLongInAll_TakesASnapshot(int millisecondsEach, ulong? snapshot)
    {
        await AppendAsync();
        TimeSpan spent = TimeSpan.FromHours(1);
        RecordingMachine machine = new() { Applying = _ => spent += TimeSpan.FromMilliseconds(millisecondsEach) };

        using (Applier applier = Start(new SnapshotPolicy { ThreadTime = () => spent }, machine))
        {
            foreach (Entry entry in (Entry[])[First, Second])
            {
                applier.Commit(entry.Index);
                await applier.AppliedAsync(entry.Index, CancellationToken.None).WaitAsync(TestCluster.Patience);
            }
        }

        (_test.Log.Snapshot?.Metadata.Index.Value).Should().Be(snapshot);
    }

    [Fact]
    public async Task Turns_WhileTheLogIsReplayed_IncreaseWithEachEntry()
    {
        await AppendAsync();
        List<long> turns = [];
        Applier? running = null;
        using Applier applier = running = Start(machine: new() { Applying = _ => turns.Add(running!.Turns) });

        applier.Commit(Second.Index);
        await applier.AppliedAsync(Second.Index, CancellationToken.None).WaitAsync(TestCluster.Patience);

        turns[1].Should().BeGreaterThan(turns[0]);
    }

    [Fact]
    public async Task Commit_MachineThrows_AbortsWithinTheFailingFramesAndTakesNoSnapshot()
    {
        await AppendAsync();
        InvalidOperationException error = new("damaged");
        RecordingMachine machine = new() { Applying = FailAtTheSecond };

        using (Applier applier = Start(new SnapshotPolicy { EntriesMax = 1 }, machine))
        {
            applier.Commit(Second.Index);
            (await _test.NextMessageAsync()).Should().StartWith("An internal error stopped this replica");
        }

        _aborts.Should().Equal(("An internal error stopped this replica after log entry 1.", error, false));
        _test.Log.Snapshot.Should().BeNull();

        void FailAtTheSecond(Entry entry)
        {
            if (entry.Index != Second.Index)
                return;
            try
            {
                throw error;
            }
            finally
            {
                _hasUnwound = true;
            }
        }
    }

    [Fact]
    public async Task Commit_EntryOfALaterRelease_StopsInOrder()
    {
        await _test.Log.AppendAsync([ScriptedMember.Command(1, 1, RecordingMachine.Beyond)], LogIndex.Zero).WaitAsync(TestCluster.Patience);
        using Applier applier = Start();

        applier.Commit(First.Index);

        (await _test.NextMessageAsync()).Should().Be("Install a newer release.");
        _aborts.Should().BeEmpty();
    }

    [Fact]
    public async Task Start_OwnSnapshotHasADamagedState_NamesItAndTheRemedy()
    {
        await AppendAsync();
        _test.Log.TrySave(SnapshotOf(First));

        FluentActions.Invoking(() => Start(machine: new() { Restoring = () => throw new InvalidDataException("at offset 7") }))
            .Should().Throw<InvalidDataException>().WithMessage("The snapshot of index 1 in data_directory*replace this*at offset 7");
    }

    [Fact]
    public async Task RestoreAsync_UnreadableSnapshot_StopsInOrderAndKeepsTheLog()
    {
        await AppendAsync();
        using Applier applier = Start(machine: new() { Restoring = () => throw new InvalidDataException("at offset 7") });

        _ = applier.RestoreAsync(SnapshotOf(Second));

        (await _test.NextMessageAsync()).Should().Be("The leader's snapshot of index 2 cannot be read: at offset 7");
        _aborts.Should().BeEmpty();
        _test.Log.Snapshot.Should().BeNull();
    }

    private static Snapshot SnapshotOf(Entry entry) => new(new SnapshotMetadata(entry.Index, entry.Term, Membership.Empty), entry.Payload);

    private Task AppendAsync() => _test.Log.AppendAsync([First, Second], LogIndex.Zero).WaitAsync(TestCluster.Patience);

    private Applier Start(SnapshotPolicy? snapshots = null, RecordingMachine? machine = null)
    {
        ReplicaOptions options = MemoryLog.Options with
        {
            Snapshots = snapshots ?? new SnapshotPolicy(),
            Abort = (message, cause) => _aborts.Add((message, cause, _hasUnwound)),
        };
        Applier applier = new(
            _test.Log, machine ?? _machine, options, new AwaitableObserver(), new VacantMembers(), _test.Time, _test.Report);
        applier.Start();
        return applier;
    }
}
