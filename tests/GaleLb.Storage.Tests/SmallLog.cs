using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Storage.Tests;

/// <summary>A data directory on a simulated disk. It writes what a test asks for, and deletes nothing by itself.</summary>
internal sealed class SmallLog
{
    public const string Segment = "wal-0000000000000001", SnapshotAt2 = "snapshot-0000000000000002-0000000000000001";

    public static readonly MemberId Self = new(7);

    public SmallLog()
    {
        Store = Open();
        Run(operations => Store.WriteHardState(new HardState(new Term(1), Self), operations));
    }

    public SimulatedDisk Disk { get; } = new();

    public ReplicaStore Store { get; }

    public ReplicaStore Open() => ReplicaStore.Open(Disk, StoreScript.Options, () => Self);

    /// <summary>Each entry fills a segment.</summary>
    public SmallLog Append(ulong[] indexes, ulong term = 1) => Run(operations => Store.Write(
        null, null, [[.. indexes.Select(i => new Entry(new LogIndex(i), new Term(term), EntryKind.Empty, new byte[800]))]], operations));

    public SmallLog TakeSnapshot(ulong index, ulong term = 1) => Run(operations => Store.WriteSnapshot(At(index, term), operations));

    public SmallLog ReceiveSnapshot(ulong index) => Run(operations => Store.Write(null, At(index, 1), [], operations));

    public SmallLog Delete(string file) => Run(operations => operations.Add(DiskOperation.Delete(file)));

    public SmallLog Write(string file, long offset, byte[] bytes) =>
        Run(operations => operations.Add(DiskOperation.Write(file, offset, bytes)));

    /// <summary>Changes one byte of a header, and corrects its checksum.</summary>
    public SmallLog ChangeHeader(string file, int offset, byte value)
    {
        byte[] header = new byte[60];
        Disk.Read(file, 0, header);
        header[offset] = value;
        return Write(file, 0, [.. header, .. BitConverter.GetBytes(Crc32C.Compute(header))]);
    }

    public SmallLog Run(Action<List<DiskOperation>> plan)
    {
        DiskBatch batch = new();
        plan(batch.Operations);
        batch.Execute(Disk).Should().BeNull();
        return this;
    }

    private static Snapshot At(ulong index, ulong term) => new(
        new SnapshotMetadata(new LogIndex(index), new Term(term), new([new Member(Self, "10.0.0.1:9090", MemberRole.Voter)])), new byte[8]);
}
