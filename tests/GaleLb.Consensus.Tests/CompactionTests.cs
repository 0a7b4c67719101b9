using GaleLb.Consensus.Log;
using GaleLb.Consensus.Tests.Campaign;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Tests;

/// <summary>What a log keeps of the entries that a snapshot covers.</summary>
public sealed class CompactionTests : IDisposable
{
    private readonly MemoryDisk _disk = new("memory", static operation => operation);
    private readonly List<LogMark> _marks = [default];
    private DurableLog _log;

    public CompactionTests() => _log = Open(new SnapshotPolicy());

    private string[] DigestFiles => [.. _disk.List().Where(file => file.StartsWith("digests-", StringComparison.Ordinal))];

    public void Dispose()
    {
        _log.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public async Task Lacks_AfterSnapshotsAndRestarts_ComparesFiveThousandEntries()
    {
        await SaveAtAsync(3000);
        Restart();
        await SaveAtAsync(5010);
        DigestFiles.Should().ContainSingle();
        Restart();

        _marks.Should().NotContain(mark => _log.Lacks(mark));
        _marks.Where(IsComparable).Should().Equal(_marks[10..]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    [InlineData(16)]
    [InlineData(21)]
    public async Task Start_DigestsAreDamaged_FindsNoDifferenceByThem(int offset)
    {
        await SaveAtAsync(5);

        _disk.Execute(DiskOperation.Write(DigestFiles[0], offset, "xx"u8.ToArray()));
        Restart();

        _marks.Where(IsComparable).Should().Equal(_marks[5..]);
    }

    [Fact]
    public async Task Start_DigestsAreOfAnotherSnapshot_FindsNoDifferenceByThem()
    {
        await SaveAtAsync(5);
        byte[] other = new byte[_disk.Length(DigestFiles[0])];
        _disk.Read(DigestFiles[0], 0, other);
        await SaveAtAsync(9);
        string file = DigestFiles[0];

        _disk.Execute(DiskOperation.Delete(file));
        _disk.Execute(DiskOperation.Write(file, 0, other));
        Restart();

        _marks.Should().NotContain(mark => _log.Lacks(mark));
    }

    [Fact]
    public async Task Start_DigestsWithoutTheirSnapshot_DeletesThem()
    {
        await SaveAtAsync(5);
        string kept = DigestFiles[0];
        foreach (string file in (string[])[$"{kept[..^1]}9", $"{kept}.bak"])
            _disk.Execute(DiskOperation.Write(file, 0, new byte[1]));

        Restart();

        DigestFiles.Should().Equal(kept, $"{kept}.bak");
    }

    [Theory]
    [InlineData(3, 1000, 8)]
    [InlineData(100, 40, 7)]
    [InlineData(100, 39, 8)]
    [InlineData(100, 9, 11)]
    [InlineData(100, 1000, 1)]
    public async Task Snapshot_KeepsTrailingEntriesByNumberAndSize(int entries, long bytes, ulong first)
    {
        Restart(new SnapshotPolicy { TrailingEntries = entries, TrailingBytes = bytes });

        await SaveAtAsync(10);

        _log.FirstIndex.Value.Should().Be(first);
    }

    [Theory]
    [InlineData(149, 0, false)]
    [InlineData(150, 0, true)]
    [InlineData(399, 100, false)]
    [InlineData(400, 100, true)]
    public void Snapshot_IsDueWhenReplayingCostsMuchMore(int replayMs, int encodingMs, bool isDue) =>
        new SnapshotPolicy().IsDue(new ReplayCost(1, 1, TimeSpan.FromMilliseconds(replayMs)), TimeSpan.FromMilliseconds(encodingMs))
            .Should().Be(isDue);

    private bool IsComparable(LogMark mark) => _log.Lacks(mark with { Digest = ~mark.Digest });

    private DurableLog Open(SnapshotPolicy policy)
    {
        DurableLog log = DurableLog.Open(
            _disk, MemoryLog.Options with { Snapshots = policy }, new ManualTime(), () => new MemberId(1), Assert.Fail, Assert.Fail);
        log.Start();
        log.Adopt(new Term(1));
        return log;
    }

    private void Restart(SnapshotPolicy? policy = null)
    {
        _log.Dispose();
        _log = Open(policy ?? new SnapshotPolicy());
    }

    /// <summary>Ends with one more entry. When that is durable, the files that the snapshot covers are gone.</summary>
    private async Task SaveAtAsync(int index)
    {
        await AppendAsync(index + 1 - _marks.Count);
        LogMark last = _marks[^1];
        _log.TrySave(new Snapshot(new SnapshotMetadata(last.Index, last.Term, Membership.Empty, last.Digest), default)).Should().BeTrue();
        await AppendAsync(1);
    }

    /// <summary>Each entry has ten bytes.</summary>
    private Task AppendAsync(int count)
    {
        Entry[] entries = [.. Enumerable.Range(_marks.Count, count).Select(at => ScriptedMember.Command((ulong)at, 1, $"{at,10}"))];
        foreach (Entry entry in entries)
            _marks.Add(_marks[^1].Next(entry));
        return _log.AppendAsync([.. entries], LogIndex.Zero).WaitAsync(TestCluster.Patience);
    }
}
