using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Storage.Tests;

public sealed class ReplicaStoreTests
{
    private const int Steps = 14;

    [Fact]
    public void Open_NewDirectory_MakesAnIdentityThatStays()
    {
        SimulatedDisk disk = new();
        ReplicaStore first = Open(disk, seed: 1);
        ReplicaStore second = Open(disk, seed: 2);

        second.Self.Should().Be(first.Self);
    }

    [Fact]
    public void Open_IdentityOfVersion1_KeepsItsMemberId()
    {
        SimulatedDisk disk = new();
        MemberId self = Open(disk, seed: 1).Self;
        byte[] identity = new byte[64];
        disk.Read("identity", 0, identity);
        (identity[8], identity[12]) = (1, 0);
        BinaryPrimitives.WriteUInt32LittleEndian(identity.AsSpan(60), Crc32C.Compute(identity.AsSpan(0, 60)));
        disk.Execute(DiskOperation.Write("identity", 0, identity));

        Open(disk, seed: 2).Self.Should().Be(self);
    }

    /// <summary>The log is read in parts, and those that have only zeros are left out.</summary>
    [Fact]
    public void Open_EntriesLongerThanAPartAndFullOfZeros_AreWhole()
    {
        SimulatedDisk disk = new();
        byte[] sparse = new byte[900_000];
        (sparse[1], sparse[500_000]) = (1, 2);
        ImmutableArray<Entry> entries =
        [
            new(new LogIndex(1), new Term(1), EntryKind.Command, sparse),
            new(new LogIndex(2), new Term(1), EntryKind.Command, new byte[600_000]),
        ];
        List<DiskOperation> operations = [];
        ReplicaStore.Open(disk, new StoreOptions(), () => new MemberId(9))
            .Write(new HardState(new Term(1), MemberId.None), received: null, [entries], operations);
        operations.ForEach(operation => disk.Execute(operation));

        ImmutableArray<Entry> read = StoreModel.Of(ReplicaStore.Open(disk, new StoreOptions(), () => new MemberId(9))).Entries;

        read.Select(entry => Convert.ToHexString(entry.Payload.Span))
            .Should().Equal(entries.Select(entry => Convert.ToHexString(entry.Payload.Span)));
    }

    [Theory]
    [MemberData(nameof(Seeds), 60)]
    public void Open_AfterAnyLife_GivesBackWhatWasWritten(ulong seed)
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, seed);
        StoreModel model = StoreModel.Empty;
        foreach (StoreStep step in StoreScript.Make(seed, 60))
        {
            StoreScript.Execute(store, step, disk);
            model = model.After(step);
            if (seed % 3 == 0)
                store = Open(disk, seed);
        }

        StoreModel.Of(Open(disk, seed)).Describe().Should().Be(model.Describe());
    }

    /// <summary>
    /// Whatever happens to unsynced writes in a crash: all acknowledged data is recovered, and no data that was never written.
    /// </summary>
    [Theory]
    [MemberData(nameof(Seeds), 12)]
    [Trait("Category", "Extended")]
    public void Open_CrashBetweenAnyTwoOperations_KeepsWhatWasAcknowledged(ulong seed)
    {
        int operations = CountOperations(seed);
        for (int stop = 0; stop <= operations; stop++)
        {
            SimulatedDisk disk = new();
            SeededRandomness chance = new((seed * 1000) + (ulong)stop);
            (StoreModel acknowledged, StoreStep? during) = RunUntil(disk, seed, stop, () => throw new SimulatedCrashException());
            disk.Before = null;
            disk.Crash(chance.Next);
            Recovered(disk, seed, acknowledged, during, $"seed {seed}, stopped before operation {stop}");
        }
    }

    /// <summary>After a crash at any operation of the recovery, the next recovery has the same result.</summary>
    [Theory]
    [MemberData(nameof(Seeds), 4)]
    public void Open_CrashDuringRecovery_RecoversTheSame(ulong seed)
    {
        int operations = CountOperations(seed);
        for (int stop = 3; stop <= operations; stop += 5)
        {
            SimulatedDisk disk = new();
            SeededRandomness chance = new((seed * 1000) + (ulong)stop);
            (StoreModel acknowledged, StoreStep? during) = RunUntil(disk, seed, stop, () => throw new SimulatedCrashException());
            disk.Before = null;
            disk.Crash(chance.Next);
            int start = disk.Executed;
            for (int again = 0; ; again++)
            {
                int crashAt = start + again;
                SimulatedDisk copy = disk.Clone();
                int executed = 0;
                copy.Before = (_, _) =>
                {
                    if (executed++ == crashAt - start)
                        throw new SimulatedCrashException();
                };
                try
                {
                    Open(copy, seed);
                    break;
                }
                catch (SimulatedCrashException)
                {
                    copy.Before = null;
                    copy.Crash(chance.Next);
                    Recovered(copy, seed, acknowledged, during, $"seed {seed}, stopped before {stop}, then in recovery before {again}");
                }
            }
        }
    }

    /// <summary>A write or sync fails, so that the process ends. It restarts while the machine continues to run.</summary>
    [Theory]
    [MemberData(nameof(Seeds), 6)]
    public void Open_AfterAnyOperationFailed_KeepsWhatWasAcknowledged(ulong seed)
    {
        int operations = CountOperations(seed);
        for (int stop = 0; stop < operations; stop++)
        {
            SimulatedDisk disk = new();
            (StoreModel acknowledged, StoreStep? during) = RunUntil(
                disk, seed, stop, () => throw new StorageException(StorageFault.Failed, "EIO"));
            disk.Before = null;
            Recovered(disk, seed, acknowledged, during, $"seed {seed}, failed at operation {stop}");
        }
    }

    [Fact]
    public void Open_Entries_DoNotHoldTheirSegmentInMemory()
    {
        SimulatedDisk disk = new();
        StoreScript.Execute(Open(disk, 1), Step(1, 100), disk);

        Entry entry = Open(disk, 1).Recovery.Entries.Should().ContainSingle().Subject;

        MemoryMarshal.TryGetArray(entry.Payload, out ArraySegment<byte> held).Should().BeTrue();
        held.Array.Should().HaveCount(100);
    }

    [Fact]
    public void WriteHardState_Backward_Throws()
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, 1);
        List<DiskOperation> operations = [];
        store.WriteHardState(new HardState(new Term(5), new MemberId(1)), operations);

        Action lowerTerm = () => store.WriteHardState(new HardState(new Term(4), MemberId.None), operations);
        Action otherVote = () => store.WriteHardState(new HardState(new Term(5), new MemberId(2)), operations);

        lowerTerm.Should().Throw<InvalidOperationException>();
        otherVote.Should().Throw<InvalidOperationException>();
    }

    [Fact]
    public void Flush_SegmentEnds_NextWasAllocatedAhead()
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, 1);
        StoreScript.Execute(store, Step(1, 100), disk);
        store.NeedsSpare.Should().BeFalse();
        List<DiskOperation> operations = [];
        store.Append([MakeEntry(2, 850)]);

        store.Flush(operations);

        operations.Select(o => o.Kind).Should().Equal(
            [DiskOperationKind.Write, DiskOperationKind.Sync, DiskOperationKind.Write], "the segment was there already");
        operations[0].File.Should().Be("wal-0000000000000002");
    }

    /// <summary>
    /// (1) The disk becomes full while the next segment is allocated, so that only a part of it exists. (2) After a restart, the replica
    /// must allocate it again.
    /// </summary>
    [Fact]
    public void Open_NextSegmentAllocatedInPart_IsAskedForAgain()
    {
        SimulatedDisk disk = new();
        StoreScript.Execute(Open(disk, 1), Step(1, 100), disk);
        Open(disk, 1).NeedsSpare.Should().BeFalse();
        disk.Truncate("wal-0000000000000002", 700);

        Open(disk, 1).NeedsSpare.Should().BeTrue();
    }

    /// <summary>
    /// (1) A flush starts a new segment. (2) The next segment is allocated at the same time. (3) The power fails before the flush is
    /// durable.
    /// </summary>
    [Fact]
    public void Open_CrashDuringARollWithTheNextSegmentAllocated_LosesNothing()
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, 1);
        StoreScript.Execute(store, Step(1, 800), disk);
        List<DiskOperation> flush = [];
        store.Append([MakeEntry(2, 800)]);
        store.Flush(flush);
        List<DiskOperation> background = [];
        store.AllocateSpare(background);
        foreach (DiskOperation operation in background)
            disk.Execute(operation);
        disk.Execute(flush[0]);
        disk.Crash(_ => 0);

        ReplicaStore recovered = Open(disk, 1);

        recovered.Recovery.Entries.Should().ContainSingle();
        StoreScript.Execute(recovered, Step(2, 800), disk);
        Open(disk, 1).Recovery.Entries.Should().HaveCount(2);
    }

    /// <summary>
    /// (1) A flush covers two segments. (2) The next segment is allocated at the same time. (3) The process ends before the flush has
    /// started.
    /// </summary>
    [Fact]
    public void Open_KilledBeforeAFlushOfSeveralSegments_LosesNothing()
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, 1);
        StoreScript.Execute(store, Step(1, 800), disk);
        store.Append([MakeEntry(2, 800), MakeEntry(3, 800)]);
        store.Flush([]);
        List<DiskOperation> background = [];
        store.AllocateSpare(background);
        foreach (DiskOperation operation in background)
            disk.Execute(operation);

        ReplicaStore recovered = Open(disk, 1);

        recovered.Recovery.Entries.Should().ContainSingle();
        StoreScript.Execute(recovered, Step(2, 800), disk);
        Open(disk, 1).Recovery.Entries.Should().HaveCount(2);
    }

    /// <summary>
    /// (1) A flush starts a new segment. (2) A snapshot covers all segments before it. (3) The power fails before the flush is durable.
    /// </summary>
    [Fact]
    public void RemoveCovered_DuringARoll_KeepsTheLastDurableSegment()
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, 1);
        StoreScript.Execute(store, Step(1, 800), disk);
        store.Append([MakeEntry(2, 800)]);
        store.Flush([]);
        Snapshot snapshot = new(new SnapshotMetadata(new LogIndex(1), new Term(1), Membership.Empty), new byte[3]);
        List<DiskOperation> background = [];
        store.WriteSnapshot(snapshot, background);
        store.RemoveCovered(snapshot.Metadata, background);
        foreach (DiskOperation operation in background)
            disk.Execute(operation);
        disk.Crash(_ => 0);

        ReplicaStore recovered = Open(disk, 1);

        recovered.Snapshot!.Metadata.Index.Should().Be(new LogIndex(1));
        recovered.Recovery.Entries.Should().BeEmpty();
    }

    /// <summary>
    /// (1) There is not enough disk space for a received snapshot. (2) The replica starts its own snapshot of the same index, and gives up.
    /// (3) The received one continues.
    /// </summary>
    [Fact]
    public void ReplaceLog_OwnSnapshotOfTheSameIndexMeanwhile_IsWhole()
    {
        SimulatedDisk disk = new();
        ReplicaStore store = Open(disk, 1);
        Snapshot snapshot = new(new SnapshotMetadata(new LogIndex(9), new Term(1), Membership.Empty), new byte[300]);
        List<DiskOperation> log = [];
        store.ReplaceLog(snapshot, log);
        store.Flush(log);
        List<DiskOperation> own = [];
        store.WriteSnapshot(snapshot, own);

        foreach (DiskOperation operation in (DiskOperation[])[.. log[..2], .. own[..2], DiskOperation.Delete(own[0].File), .. log[2..]])
            disk.Execute(operation);

        Open(disk, 1).Snapshot!.State.Length.Should().Be(300);
    }

    [Fact]
    public void Open_CopyBesideASnapshot_IsLeftAlone()
    {
        SimulatedDisk disk = new();
        Snapshot snapshot = new(new SnapshotMetadata(new LogIndex(1), new Term(1), Membership.Empty), new byte[300]);
        StoreScript.Execute(Open(disk, 1), Step(1, 10) with { Own = snapshot }, disk);
        string copy = disk.List().Single(f => f.StartsWith("snapshot-", StringComparison.Ordinal)) + ".bak";
        disk.Execute(DiskOperation.Write(copy, 0, new byte[10]));

        Open(disk, 1).Snapshot!.State.Length.Should().Be(300);

        disk.List().Should().Contain(copy);
    }

    [Fact]
    public void Open_IdentityGone_Refused()
    {
        SimulatedDisk disk = new();
        StoreScript.Execute(Open(disk, 1), Step(1, 10), disk);
        disk.Execute(DiskOperation.Delete("identity"));

        Action open = () => Open(disk, 2);

        open.Should().Throw<StorageException>().Where(e => e.Fault == StorageFault.Damaged && e.File == "identity");
    }

    public static TheoryData<ulong> Seeds(int count)
    {
        TheoryData<ulong> seeds = [];
        for (int i = 1; i <= count; i++)
            seeds.Add((ulong)i);
        return seeds;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void SpareAllocated_Result_AsksAgainOnlyAfterAFailure(bool succeeded)
    {
        ReplicaStore store = new SmallLog().Store;
        store.AllocateSpare([]);

        store.SpareAllocated(succeeded);

        store.NeedsSpare.Should().Be(!succeeded);
    }

    internal static ReplicaStore Open(IDisk disk, ulong seed) =>
        ReplicaStore.Open(disk, StoreScript.Options, new SeededRandomness(seed).NewMemberId);

    internal static Entry MakeEntry(ulong index, int bytes) =>
        new(new LogIndex(index), new Term(1), EntryKind.Command, Enumerable.Repeat((byte)0xa5, bytes).ToArray());

    internal static StoreStep Step(ulong index, int bytes) =>
        new(index == 1 ? new HardState(new Term(1), MemberId.None) : null, [MakeEntry(index, bytes)]);

    private static int CountOperations(ulong seed)
    {
        SimulatedDisk disk = new();
        RunUntil(disk, seed, int.MaxValue, () => { });
        return disk.Executed;
    }

    private static (StoreModel Acknowledged, StoreStep? During) RunUntil(SimulatedDisk disk, ulong seed, int stop, Action happen)
    {
        StoreModel model = StoreModel.Empty;
        StoreStep? during = null;
        disk.Before = (number, _) =>
        {
            if (number == stop)
                happen();
        };
        try
        {
            ReplicaStore store = Open(disk, seed);
            foreach (StoreStep step in StoreScript.Make(seed, Steps))
            {
                during = step;
                StoreScript.Execute(store, step, disk);
                model = model.After(step);
                during = null;
            }
        }
        catch (Exception e) when (e is SimulatedCrashException or StorageException)
        {
            return (model, during);
        }

        return (model, null);
    }

    private static void Recovered(SimulatedDisk disk, ulong seed, StoreModel acknowledged, StoreStep? during, string where)
    {
        ImmutableArray<string> allowed = during is null
            ? [acknowledged.Describe()]
            : [.. acknowledged.Between(during).Select(m => m.Describe())];
        string found;
        try
        {
            ReplicaStore store = Open(disk, seed);
            StoreModel model = StoreModel.Of(store);
            found = model.Describe();

            // It must also be possible to write to the recovered log. Old remains must never be recovered again.
            StoreStep next = new(new HardState(new Term(99), MemberId.None), [new Entry(
                (model.Entries.IsEmpty ? model.Covered : model.Entries[^1].Index).Next(), new Term(99), EntryKind.Command, new byte[5])]);
            StoreScript.Execute(store, next, disk);
            StoreModel.Of(Open(disk, seed)).Describe().Should().Be(model.After(next).Describe(), where);
        }
        catch (StorageException e)
        {
            throw new InvalidOperationException($"{where}: {e.Message}", e);
        }

        allowed.Should().Contain(found, where);
    }
}
