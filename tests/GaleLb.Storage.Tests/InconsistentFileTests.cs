using System.Text;
using GaleLb.State.Log;

namespace GaleLb.Storage.Tests;

/// <summary>Files whose checksums are right, but which do not belong together.</summary>
public sealed class InconsistentFileTests
{
    private const string Segment = SmallLog.Segment, SnapshotAt2 = SmallLog.SnapshotAt2;

    private readonly SmallLog _log = new();

    [Theory]
    [InlineData("identity", 0, "the member's identity is corrupt")]
    [InlineData("hard-state", 16, "it belongs to member *")]
    [InlineData(Segment, 0, "the header is corrupt")]
    [InlineData(Segment, 16, "it is segment 1 of member *")]
    [InlineData(Segment, 24, "it is segment 9 of member *")]
    [InlineData(SnapshotAt2, 0, "the header is corrupt")]
    [InlineData(SnapshotAt2, 8, "has format version 9*")]
    [InlineData(SnapshotAt2, 16, "it belongs to member *")]
    [InlineData(SnapshotAt2, 24, "it holds the snapshot at 9 of term 1")]
    [InlineData(SnapshotAt2, 40, "according to its header")]
    public void Open_HeaderOfAnotherFile_IsRefused(string file, int offset, string finding) =>
        Refuses(_log.Append([1, 2]).TakeSnapshot(2).ChangeHeader(file, offset, 9), $"{file}*{finding}");

    [Theory]
    [InlineData(0)]
    [InlineData(16)]
    public void Open_WatermarkOfAnotherKindOrMember_IsIgnored(int offset)
    {
        Refuses(_log.Append([1]).ChangeHeader("durable", 24, 9), "*everything up to segment 9*copy of a running replica*");

        _log.ChangeHeader("durable", offset, 9).Open().Recovery.Entries.Should().ContainSingle();
    }

    [Fact]
    public void Open_FirstCopyOfTheVoteIsOlderOrForeign_TakesTheSecond()
    {
        _log.ChangeHeader("hard-state", 32, 0).ChangeHeader("hard-state", 24, 0).Open().Recovery.HardState.Term.Value.Should().Be(1);
        _log.ChangeHeader("hard-state", 32, 0).ChangeHeader("hard-state", 0, 0).Open().Recovery.HardState.Term.Value.Should().Be(1);
    }

    [Fact]
    public void Open_LogOfALaterTermThanTheVote_IsRefused() =>
        Refuses(_log.Append([1], term: 2), "hard-state*its term 1 is below the log's, 2");

    [Fact]
    public void Open_EntryIsSkipped_IsRefused() => Refuses(_log.Append([1, 3]), "*entry 3 follows where entry 2 belongs");

    [Fact]
    public void Open_EntryAfterASnapshotIsSkipped_IsRefused() =>
        Refuses(_log.ReceiveSnapshot(2).Append([4]), "*entry 4 follows where entry 3 belongs");

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Open_ReceivedSnapshotIsMissing_IsRefused(bool hasEntry) => Refuses(
        _log.ReceiveSnapshot(2).Append(hasEntry ? [3] : []).Delete(SnapshotAt2), "*after a snapshot at 2, but the newest one is at 0");

    [Fact]
    public void Open_NoSegment_IsRefused() => Refuses(_log.Delete(Segment), "*no segment of the write-ahead log exists");

    [Fact]
    public void Open_MiddleSegmentIsErased_IsRefused() => Refuses(
        _log.Append([1, 2, 3]).Write("wal-0000000000000002", 0, new byte[1024]), "*but wal-0000000000000003 was written after it");

    [Fact]
    public void Open_EndOfAnEarlierSegmentIsErased_IsRefused() =>
        Refuses(_log.Append([1, 2]).Write(Segment, 96, new byte[32]), $"{Segment}*the next segment says that it was written up to*");

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(9)]
    public void Open_RecordOfAnUnknownKindOrLength_IsRefused(byte kind)
    {
        byte[] record = [0, 0, 0, 0, kind, .. new byte[7]];
        uint checksum = Crc32C.Compute([.. new ulong[] { SmallLog.Self.Value, 1, 64 }.SelectMany(BitConverter.GetBytes), .. record]);

        Refuses(_log.Write(Segment, 64, [.. BitConverter.GetBytes(checksum), .. record]), $"*record of kind {kind} with 0 bytes*");
    }

    [Theory]
    [InlineData("hard-state")]
    [InlineData(Segment)]
    [InlineData(SnapshotAt2)]
    public void Open_OneFileWithoutAnIdentity_IsRefused(string kept)
    {
        foreach (string file in _log.TakeSnapshot(2).Disk.List().Where(file => file != kept))
            _log.Delete(file);

        Refuses(_log, $"identity*it is missing, but {kept} exists");
    }

    [Theory]
    [InlineData("wal-9")]
    [InlineData("old-0000000000000009")]
    [InlineData("wal-000000000000000x")]
    [InlineData("snapshot-9")]
    [InlineData("saved-at-0000000000000009-0000000000000001")]
    [InlineData("snapshot-0000000000000009-000000000000.old")]
    [InlineData("backup.partial")]
    public void Open_OtherFileWithASimilarName_IsLeftAlone(string file)
    {
        _log.Append([1]).Write(file, 0, [1]).Open().Recovery.Entries.Should().ContainSingle();

        _log.Disk.List().Should().Contain(file);
    }

    [Theory]
    [InlineData("GALEINC\n", 3, LogLoss.Possible)]
    [InlineData("GALEINC\n", 2, LogLoss.Certain)]
    [InlineData("GALEXXX\n", 3, LogLoss.Certain)]
    public void Open_NoteOfAPossibleLoss_AssumesTheWorseIfItIsDamaged(string magic, int padding, LogLoss loss) =>
        _log.Write("incomplete", 0, [.. Encoding.ASCII.GetBytes(magic), 1, 0, 0, 0, (byte)LogLoss.Possible, .. new byte[padding]])
            .Open().Recovery.Loss.Should().Be(loss);

    [Fact]
    public void Open_SuspectTailAfterACertainLoss_StaysCertainAndReportsBoth()
    {
        ReplicaStore store = _log.Append([1]).Delete("durable").Write(Segment, 64, new byte[16]).Write("incomplete", 0, []).Open();

        store.Report.Notes(store.Recovery.Loss).Should().SatisfyRespectively(
            tail => tail.Should().Match("*ended with an incomplete write*An intact record followed it*"),
            loss => loss.Should().StartWith("This replica has lost acknowledged entries"));
    }

    private static void Refuses(SmallLog log, string finding) =>
        Assert.Throws<StorageException>(log.Open).Finding.Should().Match($"simulated/{finding}");
}
