using GaleLb.State.Log;
using GaleLb.TestKit;

namespace GaleLb.Storage.Tests;

/// <summary>Compares real files with simulated ones, and checks how errors of the file system are reported.</summary>
public sealed class FileDiskTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("galelb-disk-").FullName;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Open_AfterAnyLife_GivesBackWhatWasWrittenAndMatchesTheSimulation(ulong seed)
    {
        SimulatedDisk simulated = new();
        ReplicaStore expected = ReplicaStoreTests.Open(simulated, seed);
        StoreModel model = StoreModel.Empty;
        using (FileDisk disk = FileDisk.Open(_root))
        {
            ReplicaStore store = ReplicaStoreTests.Open(disk, seed);
            foreach (StoreStep step in StoreScript.Make(seed, 40))
            {
                StoreScript.Execute(store, step, disk);
                StoreScript.Execute(expected, step, simulated);
                model = model.After(step);
            }
        }

        using FileDisk again = FileDisk.Open(_root);
        StoreModel.Of(ReplicaStoreTests.Open(again, seed)).Describe().Should().Be(model.Describe());
        ReplicaStoreTests.Open(simulated, seed);
        again.List().Should().Equal(simulated.List());
        foreach (string file in again.List())
            Contents(again, file).Should().Equal(Contents(simulated, file), file);
    }

    [Fact]
    public void NextData_AllocatedAndHardlyWritten_SkipsTheZeros()
    {
        using FileDisk disk = FileDisk.Open(_root);
        disk.Execute(DiskOperation.Allocate("file", 16 << 20));
        disk.Execute(DiskOperation.Write("file", 9 << 20, new byte[] { 1 }));

        disk.NextData("file", 0).Should().BeInRange(1 << 20, 9 << 20);
        disk.NextData("file", 9 << 20).Should().Be(9 << 20);
        disk.NextData("file", 10 << 20).Should().Be(16 << 20);
    }

    [Fact]
    public void Execute_WriteWithoutSpace_IsFullAndMayBeRepeated()
    {
        using FileDisk disk = FileDisk.Open(_root);
        File.CreateSymbolicLink(Path.Combine(_root, "full"), "/dev/full");

        Action write = () => disk.Execute(DiskOperation.Write("full", 0, new byte[100]));

        write.Should().Throw<StorageException>().Where(
            e => e.Fault == StorageFault.Full && e.File == "full" && e.Message.Contains("No space left"));
    }

    [Fact]
    public void Execute_SyncThatFails_IsNeverCalledFull()
    {
        using FileDisk disk = FileDisk.Open(_root);
        File.CreateSymbolicLink(Path.Combine(_root, "full"), "/dev/full");
        disk.Read("full", 0, new byte[1]);

        Action sync = () => disk.Execute(DiskOperation.Sync("full"));

        sync.Should().Throw<StorageException>().Where(e => e.Fault == StorageFault.Failed);
    }

    /// <summary>The first page of a process is not mapped. Reading it through /proc fails with the same error as a bad sector.</summary>
    [Fact]
    public void Open_SnapshotInABadSector_IsPutAsideLikeOtherDamage()
    {
        const string snapshot = "snapshot-0000000000000009-0000000000000001";
        using FileDisk disk = FileDisk.Open(_root);
        MemberId self = ReplicaStoreTests.Open(disk, 1).Self;
        File.CreateSymbolicLink(Path.Combine(_root, snapshot), "/proc/self/mem");

        Action alone = () => ReplicaStoreTests.Open(disk, 1);
        alone.Should().Throw<StorageException>().Where(e => e.Fault == StorageFault.Damaged && e.File == snapshot && e.Offset == 0);

        ReplicaStore store = ReplicaStore.Open(disk, StoreScript.Options with { SetDamageAside = true }, () => MemberId.None);
        store.Self.Should().Be(self);
        store.Recovery.Loss.Should().Be(LogLoss.Certain);
        disk.List().Should().Contain("damaged-1-" + snapshot);
    }

    [Fact]
    public void Execute_DeleteOfAMissingFile_IsNoError()
    {
        using FileDisk disk = FileDisk.Open(_root);

        disk.Execute(DiskOperation.Delete("nothing"));

        disk.List().Should().BeEmpty();
    }

    [Fact]
    public void Open_PathIsAFile_ReportsAnError()
    {
        string file = Path.Combine(_root, "file");
        File.WriteAllText(file, "");

        Action open = () => FileDisk.Open(file);

        open.Should().Throw<StorageException>().Where(e => e.Message.Contains(file));
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void Execute_OperationThatTheSystemRefuses_NamesItAndIsNotFull()
    {
        using FileDisk disk = FileDisk.Open(_root);
        Directory.CreateDirectory(Path.Combine(_root, "directory"));
        (DiskOperation Operation, StorageFault Fault, string Text)[] cases =
        [
            (DiskOperation.Rename("none", "other"), StorageFault.Failed, "rename none to other failed"),
            (DiskOperation.Delete("directory"), StorageFault.Failed, "delete directory failed"),
            (DiskOperation.Allocate("file", -1), StorageFault.Failed, "allocate file, -1 bytes failed"),
            (DiskOperation.Write("none/file", 0, default), StorageFault.Failed, "none/file cannot be opened"),
            (DiskOperation.Sync("none"), StorageFault.Unreadable, "none cannot be opened"),
        ];

        foreach ((DiskOperation operation, StorageFault fault, string text) in cases)
        {
            StorageException error = Assert.Throws<StorageException>(() => disk.Execute(operation));
            error.Message.Should().Contain(text);
            error.Fault.Should().Be(fault);
        }
    }

    [Fact]
    public void Open_DirectoryInUse_IsLocked()
    {
        using FileDisk first = FileDisk.Open(_root);

        Assert.Throws<StorageException>(() => FileDisk.Open(_root)).Fault.Should().Be(StorageFault.Locked);
    }

    [Theory]
    [InlineData("file", "is a file; expected a copy of a data directory")]
    [InlineData("none", "does not exist")]
    public void OpenReadOnly_NoDirectory_SaysWhatIsThere(string name, string message)
    {
        File.WriteAllText(Path.Combine(_root, "file"), "");

        Assert.Throws<StorageException>(() => ReadOnlyDisk.Open(Path.Combine(_root, name))).Message.Should().EndWith(message);
    }

    private static byte[] Contents(IDisk disk, string file)
    {
        byte[] bytes = new byte[disk.Length(file)];
        disk.Read(file, 0, bytes);
        return bytes;
    }
}
