using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Log;

/// <summary>
/// Writes the log on its own thread. While one batch is being written, the next one is collected. If the disk is full, writing is retried.
/// Any other error ends the process, because the content of the disk is then unknown.
/// </summary>
internal sealed class LogWriter : IDisposable
{
    private readonly object _gate = new();
    private readonly ReplicaStore _store;
    private readonly IDisk _disk;
    private readonly TimeProvider _time;
    private readonly TimeSpan _retry;
    private readonly Action<PendingWrite> _written;
    private readonly Action<string> _note;
    private readonly Action<string> _fail;
    private readonly DiskBatch _batch = new();
    private readonly Thread _thread;
    private PendingWrite _pending = new();
    private PendingWrite? _writing;
    private volatile bool _isStopping;
    private long _operationBegun;
    private long _spareAsked;
    private bool _spareRefused;
    private volatile string? _failure;
    private volatile bool _isBlocked;

    /// <param name="written">Called on the writer's thread after each batch, before its task completes.</param>
    public LogWriter(
        ReplicaStore store, IDisk disk, TimeProvider time, TimeSpan retry, Action<PendingWrite> written, Action<string> note,
        Action<string> fail)
    {
        _store = store;
        _disk = disk;
        _time = time;
        _retry = retry;
        _written = written;
        _note = note;
        _fail = fail;
        _thread = new Thread(Run) { IsBackground = true, Name = "dotnext-log" };
    }

    /// <summary>Why the log cannot grow, while the writer retries; otherwise null.</summary>
    public string? Failure => _failure;

    /// <summary>Whether a write waits for space. Otherwise, a full disk still takes what fits into the current segment.</summary>
    public bool IsBlocked => _isBlocked;

    /// <summary>How long the current operation has taken so far.</summary>
    public TimeSpan Busy
    {
        get
        {
            lock (_gate)
                return _writing is null ? TimeSpan.Zero : _time.GetElapsedTime(Volatile.Read(ref _operationBegun));
        }
    }

    /// <summary>Completes with the current batch; if there is none, with the next one.</summary>
    public Task NextWritten
    {
        get
        {
            lock (_gate)
                return (_writing ?? _pending).Written.Task;
        }
    }

    public void Start() => _thread.Start();

    /// <summary>Adds changes to the next batch. The returned task completes when the batch is durable.</summary>
    public Task Post(Action<PendingWrite> add)
    {
        lock (_gate)
        {
            add(_pending);
            Monitor.Pulse(_gate);
            return _pending.Written.Task;
        }
    }

    /// <summary>Writes a snapshot on the calling thread, in parallel with the log. Returns false if it should be tried again.</summary>
    public bool TryWriteSnapshot(Snapshot snapshot)
    {
        DiskBatch batch = new();
        _store.WriteSnapshot(snapshot, batch.Operations);
        if (batch.Execute(_disk) is not { } failure)
            return true;
        // If the directory was deleted, this process may have the only copy of the state, and the operator needs it for a backup.
        if (failure.Fault != StorageFault.Full && failure.InnerException is not DirectoryNotFoundException)
            throw failure;
        _note($"A snapshot could not be written; retrying. {failure.Message}");
        // Remove the incomplete snapshot, because the log needs its space.
        Remove(ReplicaStore.DiscardSnapshot, snapshot.Metadata);
        return false;
    }

    /// <summary>
    /// Removes a snapshot that <see cref="TryWriteSnapshot"/> has written, because a later one was received. Runs on the calling thread.
    /// </summary>
    public void RemoveOvertaken(SnapshotMetadata snapshot) => Remove(ReplicaStore.RemoveOvertaken, snapshot);

    /// <summary>Finishes the current batch and ends the thread. Waiting changes are cancelled.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        if (_thread.IsAlive)
            _thread.Join();
        _pending.Written.TrySetCanceled();
        _writing?.Written.TrySetCanceled();
    }

    private void Remove(Action<SnapshotMetadata, List<DiskOperation>> remove, SnapshotMetadata snapshot)
    {
        DiskBatch batch = new();
        remove(snapshot, batch.Operations);
        if (batch.Execute(_disk) is { } failure)
            throw failure;
    }

    private void Run()
    {
        try
        {
            while (!_isStopping)
            {
                if (Next() is { } work)
                    Write(work);
                AllocateSpare();
            }
        }
        catch (Exception e)
        {
            // Nothing that this thread has not written may be acknowledged.
            _fail(e is StorageException
                ? "The data directory failed and its content is uncertain; this process stops and recovers from disk when it restarts. "
                + $"{e.Message}"
                : $"An internal error stopped this replica: {e}");
        }
    }

    /// <summary>Returns the collected changes. Returns null if the process stops, or if it is time to check for free space again.</summary>
    private PendingWrite? Next()
    {
        lock (_gate)
        {
            if (_spareRefused)
                WaitForRetry(endsWithChanges: true);
            while (_pending.IsEmpty && !_isStopping && !_spareRefused)
                Monitor.Wait(_gate);
            if (_pending.IsEmpty || _isStopping)
                return null;
            _writing = _pending;
            _pending = new PendingWrite();
            BeginOperation();
            return _writing;
        }
    }

    private void Write(PendingWrite work)
    {
        Fill(work);
        while (_batch.Execute(_disk, BeginOperation) is { } failure)
        {
            Refused(failure);
            _isBlocked = true;
            WaitForRetry(endsWithChanges: false);
            if (_isStopping)
                return;
        }

        _isBlocked = false;
        _written(work);
        lock (_gate)
            _writing = null;
        work.Written.SetResult();
        Accepted();
    }

    /// <summary>Waits until it is time for another attempt, or the process stops.</summary>
    private void WaitForRetry(bool endsWithChanges)
    {
        bool isDue = false;
        using ITimer timer = _time.CreateTimer(Elapse, null, _retry, Timeout.InfiniteTimeSpan);
        lock (_gate)
        {
            while (!isDue && !_isStopping)
            {
                if (endsWithChanges && !_pending.IsEmpty)
                    break;
                Monitor.Wait(_gate);
            }
        }

        void Elapse(object? state)
        {
            lock (_gate)
            {
                isDue = true;
                Monitor.Pulse(_gate);
            }
        }
    }

    private void BeginOperation() => Volatile.Write(ref _operationBegun, _time.GetTimestamp());

    private void Fill(PendingWrite work)
    {
        List<DiskOperation> operations = Clear();
        _store.Write(work.HardState, work.Received, work.Entries, operations);
        if (work.Committed is { } committed)
            _store.WriteCommitted(committed, operations);
        if (work.Covered is { } covered)
            _store.RemoveCovered(covered, operations);
        if (work.Recovered)
            ReplicaStore.ForgetLoss(operations);
    }

    /// <summary>
    /// Allocates the next segment in advance, so that a full disk is detected while the current segment still has space for votes.
    /// </summary>
    private void AllocateSpare()
    {
        if (!_store.NeedsSpare || (_spareRefused && _time.GetElapsedTime(_spareAsked) < _retry))
            return;
        _store.AllocateSpare(Clear());
        StorageException? failure = _batch.Execute(_disk);
        _spareRefused = failure is not null;
        _spareAsked = _time.GetTimestamp();
        _store.SpareAllocated(!_spareRefused);
        if (failure is null)
            Accepted();
        else
            Refused(failure);
    }

    private List<DiskOperation> Clear()
    {
        _batch.Operations.Clear();
        _batch.Next = 0;
        return _batch.Operations;
    }

    private void Refused(StorageException failure)
    {
        if (failure.Fault != StorageFault.Full)
            throw failure;
        if (_failure is not null)
            return;
        _failure = $"The disk is full: {failure.Message}";
        _note($"The disk is full: until there is space, this replica leads only if the others are no quorum. {failure.Message}");
    }

    private void Accepted()
    {
        if (_failure is null || _spareRefused)
            return;
        _failure = null;
        _note("The disk has space again: this replica works normally.");
    }
}
