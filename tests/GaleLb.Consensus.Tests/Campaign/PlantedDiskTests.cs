using GaleLb.Consensus.Wire;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Lets a member acknowledge entries and then suffer a fixed fault of its disk, with and without a planted bug.</summary>
public sealed class PlantedDiskTests
{
    private static readonly MemberId Self = new(1), Leader = new(2);
    private static readonly Term Term = new(1);
    private static readonly StoreOptions Options = new() { SegmentBytes = 64 << 10, SetDamageAside = true };

    private readonly SafetyOracle _oracle = new();

    [Theory]
    [InlineData(nameof(PlantedBug.None), LogLoss.Certain, 0)]
    [InlineData(nameof(PlantedBug.MarkNotWritten), LogLoss.None, 1)]
    [InlineData(nameof(PlantedBug.IncompleteNotWritten), LogLoss.None, 1)]
    public void Damage_ToTheLastEntry_IsALossThatOnlyAPlantedBugHides(string bug, LogLoss loss, int violations)
    {
        using MemoryDisk disk = Acknowledge(bug);

        disk.Damage(new Random(1), atEnd: true);

        Restart(disk).Loss.Should().Be(loss);
        _oracle.Violations.Should().HaveCount(violations);
    }

    [Theory]
    [InlineData(nameof(PlantedBug.None), 2)]
    [InlineData(nameof(PlantedBug.DirectoryNeverSynced), 0)]
    public void FailPower_NothingUnsyncedSurvives_LosesEntriesOnlyWithAPlantedBug(string bug, int entries)
    {
        using MemoryDisk disk = Acknowledge(bug);

        disk.FailPower(_ => 0);

        Restart(disk).Entries.Should().HaveCount(entries);
        _oracle.Violations.Should().HaveCount(entries == 0 ? 1 : 0);
    }

    private MemoryDisk Acknowledge(string bug)
    {
        MemoryDisk disk = new("memory", new Planter(Enum.Parse<PlantedBug>(bug)).Disk());
        ReplicaStore store = ReplicaStore.Open(disk, Options, () => Self);
        for (LogIndex index = new(1); index.Value <= 2; index = index.Next())
        {
            List<DiskOperation> operations = [];
            store.Write(new HardState(Term, Leader), null, [[new Entry(index, Term, EntryKind.Command, "text"u8.ToArray())]], operations);
            operations.ForEach(operation => disk.Execute(operation));
            _oracle.Sent(new AppendResponse(Self, Leader, Term, Accepted: true, index, LogIndex.Zero, Term));
        }

        return disk;
    }

    private RaftRecovery Restart(MemoryDisk disk)
    {
        RaftRecovery found = ReplicaStore.Open(disk, Options, () => Self).Recovery;
        _oracle.Recovered(Self, found.HardState, new LogIndex((ulong)found.Entries.Length), found.Loss);
        return found;
    }
}
