using GaleLb.State.Log;
using GaleLb.Storage;
using GaleLb.TestKit;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>A machine's disk in memory. It outlives the replica, is used by several threads, and can be slow or full.</summary>
/// <param name="location">A directory for the files that DotNext creates itself.</param>
/// <param name="carriesOut">Replaces or drops operations, to plant a bug.</param>
internal sealed class MemoryDisk(string location, Func<DiskOperation, DiskOperation?> carriesOut) : IDisk
{
    private readonly Lock _gate = new();
    private readonly SimulatedDisk _disk = new();

    public string Location => location;

    /// <summary>How long each sync takes, in milliseconds.</summary>
    public int SyncTime { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public bool IsDamaged { get; private set; }

    public bool IsFull
    {
        get;
        set
        {
            lock (_gate)
                (field, _disk.CapacityBytes) = (value, value ? 0 : long.MaxValue);
        }
    }

    public IReadOnlyList<string> List()
    {
        lock (_gate)
            return _disk.List();
    }

    public long Length(string file)
    {
        lock (_gate)
            return _disk.Length(file);
    }

    public long NextData(string file, long offset) => offset;

    public int Read(string file, long offset, Span<byte> into)
    {
        lock (_gate)
            return _disk.Read(file, offset, into);
    }

    public void Execute(in DiskOperation operation)
    {
        if (operation.Kind == DiskOperationKind.Sync && SyncTime is > 0 and var time)
            Thread.Sleep(time);
        if (carriesOut(operation) is not { } carried)
            return;
        lock (_gate)
            _disk.Execute(carried);
    }

    /// <summary>Loses, keeps or tears each unsynced write.</summary>
    /// <param name="choose">Returns a number in [0, bound).</param>
    public void FailPower(Func<int, int> choose)
    {
        lock (_gate)
            _disk.Crash(choose);
    }

    /// <summary>Changes one byte in the records of the newest log segment that has any.</summary>
    /// <param name="atEnd">Whether it is the last byte. Such damage looks most like a torn write.</param>
    public void Damage(Random random, bool atEnd)
    {
        const int HeaderBytes = 64;
        lock (_gate)
        {
            // A later power failure must not take the mark too, since that hides damage to the last batch (docs/decisions/0009).
            if (_disk.List().Contains("durable", StringComparer.Ordinal))
            {
                _disk.Execute(DiskOperation.Sync("durable"));
                _disk.Execute(DiskOperation.SyncDirectory());
            }

            foreach (string segment in _disk.List().Where(f => f.StartsWith("wal-", StringComparison.Ordinal)).Reverse())
            {
                byte[] bytes = new byte[_disk.Length(segment)];
                _disk.Read(segment, 0, bytes);
                int length = bytes.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
                if (length <= HeaderBytes)
                    continue;
                _disk.Flip(segment, atEnd ? length - 1 : random.Next(HeaderBytes, length), (byte)random.Next(1, 256));
                IsDamaged = true;
                return;
            }
        }
    }

    /// <summary>Returns a copy of this moment, as a hypervisor makes it.</summary>
    public MemoryDisk TakeImage()
    {
        MemoryDisk image = new(location, static operation => operation);
        lock (_gate)
        {
            foreach (string file in _disk.List())
            {
                byte[] bytes = new byte[_disk.Length(file)];
                _disk.Read(file, 0, bytes);
                image.Execute(DiskOperation.Write(file, 0, bytes));
            }
        }

        return image;
    }

    /// <summary>Adds three to the term of a stopped replica.</summary>
    public void RaiseTerm()
    {
        ReplicaStore store = ReplicaStore.Open(this, new StoreOptions(), () => throw new InvalidOperationException("It has no replica."));
        List<DiskOperation> operations = [];
        store.WriteHardState(new HardState(new Term(store.Recovery.HardState.Term.Value + 3), store.Self), operations);
        operations.ForEach(operation => Execute(operation));
    }

    public void Dispose()
    {
        // It outlives the replica.
    }
}
