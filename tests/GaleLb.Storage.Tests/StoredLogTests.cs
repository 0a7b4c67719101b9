using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Storage.Tests;

public sealed class StoredLogTests
{
    private readonly SmallLog _log = new();

    private StoredLog Stored => StoredLog.Read(_log.Disk);

    [Theory]
    [InlineData(1, 0, "1")]
    [InlineData(2, 2, "")]
    [InlineData(3, 2, "3")]
    [InlineData(5, 4, "5")]
    public void To_TwoSnapshots_StartsAtTheLatestThatFits(ulong index, ulong start, string entries)
    {
        _log.Append([1, 2, 3, 4, 5]).TakeSnapshot(2).TakeSnapshot(4);

        (Snapshot? snapshot, ImmutableArray<Entry> found) = Stored.To(new LogIndex(index));

        (snapshot?.Metadata.Index.Value ?? 0, string.Join(' ', found.Select(entry => entry.Index))).Should().Be((start, entries));
    }

    [Fact]
    public void To_IndexOutsideTheLog_SaysWhatItContains()
    {
        Refusal(1).Should().EndWith("its log is empty");
        _log.Append([1, 2]);
        Refusal(0).Should().EndWith("its log contains 1 to 2");
        Refusal(3).Should().EndWith("its log ends at 2");
        _log.TakeSnapshot(2).ReceiveSnapshot(5);
        Refusal(3).Should().EndWith("it contains 5 to 5");
        _log.Append([6]);
        Refusal(3).Should().EndWith("it contains 5 to 6");

        string Refusal(ulong index) => Assert.Throws<StorageException>(() => Stored.To(new LogIndex(index))).Message;
    }

    [Fact]
    public void Read_EntriesContradictTheSnapshot_DropsThemAsAReplicaDoes()
    {
        _log.Append([1, 2, 3]).TakeSnapshot(2, term: 2);

        Stored.Last.Value.Should().Be(2);
        _log.Open().Recovery.Entries.Should().BeEmpty();
    }

    [Fact]
    public void ReplayCluster_EmptyLog_HasNoCluster() =>
        Assert.Throws<StorageException>(Stored.ReplayCluster).Message.Should().EndWith("contains no cluster");

    [Fact]
    public void Export_EmptyLog_IsRefusedUnlessItWasLost()
    {
        using TestKit.SimulatedDisk copy = new();
        Action export = () => ReplicaStore.Export(_log.Disk, copy);
        export.Should().Throw<StorageException>().WithMessage("*has no log yet*");

        _log.Write("incomplete", 0, [0]);
        export();

        StoredLog.Read(copy).Loss.Should().Be(LogLoss.Certain);
        export.Should().Throw<StorageException>().WithMessage("*is not empty*");
    }

    [Fact]
    public void Export_DirectoryWithAnotherFile_CopiesOnlyTheLog()
    {
        using TestKit.SimulatedDisk copy = new();

        ReplicaStore.Export(_log.Append([1, 2]).TakeSnapshot(2).Write("notes", 0, [1]).Disk, copy);

        copy.List().Should().Equal(_log.Delete("notes").Disk.List());
        StoredLog.Read(copy).Self.Should().Be(Stored.Self);
    }
}
