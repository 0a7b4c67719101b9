using System.Collections.Immutable;
using DotNext.IO.Log;
using DotNext.Net.Cluster.Consensus.Raft;
using GaleLb.Consensus.Bootstrapping;
using GaleLb.Consensus.Log;
using GaleLb.State.Log;
using GaleLb.Storage;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests;

public sealed class DurableLogTests : IDisposable
{
    private static readonly ReplicaOptions Options = new()
    {
        Address = "10.0.0.1:9090",
        Addresses = ["10.0.0.1:9090"],
    };

    private readonly string _root = Directory.CreateTempSubdirectory("galelb-dotnext-").FullName;

    private string Data => Path.Combine(_root, "data");

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void TrySave_NoSpace_LeavesNothingBehind()
    {
        using HookedDisk disk = new(FileDisk.Open(Data))
        {
            Before = operation =>
            {
                if (operation.Kind == DiskOperationKind.Sync && operation.File.StartsWith("snapshot-", StringComparison.Ordinal))
                    throw new StorageException(StorageFault.Full, "no space left");
            },
        };
        using DurableLog log = Open(disk);

        log.TrySave(SnapshotAt(5)).Should().BeFalse();

        disk.List().Should().NotContain(name => name.StartsWith("snapshot-", StringComparison.Ordinal));
    }

    [Fact]
    public async Task TrySave_LaterOneReceivedMeanwhile_KeepsOnlyThat()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = Open(disk);
        await log.ReplaceAsync(SnapshotAt(9));

        log.TrySave(SnapshotAt(5)).Should().BeTrue();

        disk.List().Where(name => name.StartsWith("snapshot-", StringComparison.Ordinal)).Should().ContainSingle().Which
            .Should().Contain("9-");
    }

    /// <summary>The replica has won the votes of a bootstrap, and given it up since.</summary>
    [Fact]
    public async Task TryAppend_FirstMembershipWithoutThisReplica_AppendsNothing()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = Open(disk);
        await log.WriteAsync(new HardState(new Term(1), log.Self));
        log.Bootstrap(new Membership([new Member(new MemberId(2), "10.0.0.2:9090", MemberRole.Voter)]));

        log.TryAppend(new Term(1), EntryKind.Empty, default).Should().BeNull();

        log.LastIndex.Should().Be(LogIndex.Zero);
    }

    [Fact]
    public void Replace_AfterAnOwnSnapshot_RemovesWhatTheReceivedOneCovers()
    {
        PendingWrite pending = new() { Covered = SnapshotAt(5).Metadata };

        pending.Replace(SnapshotAt(9));

        pending.Covered.Should().Be(SnapshotAt(9).Metadata);
    }

    [Fact]
    public async Task Snapshot_RestoredAfterTheLeaderGaveUp_ReplacesTheLogAsWell()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = Open(disk);
        using ManualResetEventSlim restoring = new(), goOn = new();
        AwaitableObserver observer = new();
        using Applier applier = new(
            log, new SlowMachine(restoring, goOn), Options, observer, new VacantMembers(), TimeProvider.System, Fail);
        await using ConsensusLog consensusLog = new(log, applier, Path.Combine(_root, "unused")) { Campaigning = () => Term.Zero };
        applier.Start();
        using CancellationTokenSource timeout = new();

        Task installed = ((IAuditTrail<IRaftLogEntry>)consensusLog).AppendAsync(new StoredEntry(SnapshotAt(9)), 9, timeout.Token).AsTask();
        restoring.Wait(TimeSpan.FromSeconds(30)).Should().BeTrue();
        await timeout.CancelAsync();
        await installed.Invoking(i => i).Should().ThrowAsync<OperationCanceledException>();
        goOn.Set();
        await observer.AppliedAsync(new LogIndex(9)).WaitAsync(TimeSpan.FromSeconds(30));

        log.LastIndex.Should().Be(new LogIndex(9), "what follows the snapshot is appended to this log");
    }

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(2, 2, true)]
    [InlineData(2, 1, false)]
    [InlineData(3, 2, false)]
    public async Task WriteAsync_EarlierTermOrASecondVote_IsRefused(ulong term, ulong vote, bool isRefused)
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = Open(disk);
        await log.WriteAsync(new HardState(new Term(2), log.Self));

        Exception? error = await Record.ExceptionAsync(() => log.WriteAsync(new HardState(new Term(term), new MemberId(vote))));

        (error?.GetType()).Should().Be(isRefused ? typeof(InvalidOperationException) : null);
    }

    [Theory]
    [InlineData(2, 1, true)]
    [InlineData(3, 1, false)]
    [InlineData(2, 2, false)]
    public async Task TryAppend_TermAndVote_MustBeThoseOfTheLeadership(ulong term, ulong vote, bool isAppended)
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = await OpenAsync(disk);
        await log.WriteAsync(new HardState(new Term(term), new MemberId(vote)));

        (log.TryAppend(new Term(2), EntryKind.Empty, default) is not null).Should().Be(isAppended);
    }

    [Theory]
    [InlineData(2, "Entry 2 of term 2 contradicts the committed entry of term 1.")]
    [InlineData(5, "Entry 5 does not follow the last one, 3.")]
    public async Task AppendAsync_OverACommittedEntryOrAfterAGap_IsRefused(ulong index, string message)
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = await OpenAsync(disk);

        await log.Awaiting(l => l.AppendAsync(Entries(term: 2, index), committed: new LogIndex(2)))
            .Should().ThrowAsync<InvalidDataException>().WithMessage(message);
    }

    [Fact]
    public async Task AppendAsync_EntriesThatASnapshotCovers_AreSkipped()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = await OpenAsync(disk);
        await log.ReplaceAsync(SnapshotAt(9));

        await log.AppendAsync(Entries(term: 1, 8, 9, 10), committed: new LogIndex(9));

        log.LastIndex.Should().Be(new LogIndex(10));
        log.LastCommonWith(new LogIndex(4), new Term(1)).Should().Be((new LogIndex(4), Term.Zero));
    }

    [Fact]
    public async Task ReplaceAsync_LogHasTheLastEntryOfTheSnapshot_KeepsLaterOnes()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = await OpenAsync(disk);

        await log.ReplaceAsync(SnapshotAt(2));

        log.LastIndex.Should().Be(new LogIndex(3));
    }

    [Fact]
    public async Task Bootstrap_WithALog_ChangesNoMembers()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = await OpenAsync(disk);

        log.Bootstrap(new Membership([new Member(log.Self, Options.Address, MemberRole.Voter)]));

        log.Members.Membership.Should().Be(Membership.Empty);
    }

    [Fact]
    public async Task IsOnDisk_AnotherTermOfTheMemberOrOfTheEntry_IsFalse()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = await OpenAsync(disk);
        bool IsOnDisk(ulong present, ulong entry) => log.IsOnDisk(new Term(present), new LogIndex(3), new Term(entry));

        (IsOnDisk(2, 1), IsOnDisk(1, 1), IsOnDisk(2, 2)).Should().Be((true, false, false));
        log.Adopt(new Term(3));
        IsOnDisk(3, 1).Should().BeFalse();
    }

    [Fact]
    public async Task Agree_EntriesAreReplacedBeforeTheyAreOnDisk_CommitsNoneOfTheNewOnes()
    {
        using FileDisk disk = FileDisk.Open(Data);
        using DurableLog log = DurableLog.Open(disk, Options, TimeProvider.System, () => new MemberId(1), static _ => { }, Fail);
        List<LogIndex> committable = [];
        log.Committable = committable.Add;
        log.Adopt(new Term(2));
        _ = log.AppendAsync(Entries(term: 1, 1, 2, 3), LogIndex.Zero);
        log.Agree(new LogIndex(2));
        Task durable = log.DurableAsync(new LogIndex(3));
        Task replaced = log.AppendAsync(Entries(term: 2, 2), LogIndex.Zero);

        log.Start();
        await replaced;

        committable.Should().Equal(LogIndex.Zero);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => durable.WaitAsync(TestCluster.Patience));
    }

    private static ImmutableArray<Entry> Entries(ulong term, params ulong[] indexes) =>
        [.. indexes.Select(index => ScriptedMember.Command(index, term, "a"))];

    /// <summary>Opens the log of a member in term 2, with three entries of term 1.</summary>
    private static async Task<DurableLog> OpenAsync(IDisk disk)
    {
        DurableLog log = Open(disk);
        log.Adopt(new Term(2));
        await log.AppendAsync(Entries(term: 1, 1, 2, 3), LogIndex.Zero);
        return log;
    }

    private static Snapshot SnapshotAt(ulong index) =>
        new(new SnapshotMetadata(new LogIndex(index), new Term(1), Membership.Empty), "state"u8.ToArray());

    private static DurableLog Open(IDisk disk)
    {
        DurableLog log = DurableLog.Open(disk, Options, TimeProvider.System, () => new MemberId(1), static _ => { }, Fail);
        log.Start();
        return log;
    }

    private static void Fail(string reason) => throw new InvalidOperationException(reason);

    private sealed class SlowMachine(ManualResetEventSlim restoring, ManualResetEventSlim goOn) : IReplicatedStateMachine
    {
        public LogIndex AppliedIndex => LogIndex.Zero;

        public ReadOnlyMemory<byte> Apply(Entry entry) => default;

        public IStateCapture Capture() => throw new NotSupportedException();

        public void Restore(SnapshotMetadata metadata, ReadOnlyMemory<byte> state)
        {
            restoring.Set();
            goOn.Wait();
        }
    }
}
