using GaleLb.Consensus.Bootstrapping;
using GaleLb.Consensus.Log;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <summary>
/// The thread that applies committed entries to the state machine, in order. It completes the proposals and reads that wait for them, and
/// takes snapshots. Other members are thread-safe.
/// </summary>
internal sealed class Applier : IDisposable
{
    /// <summary>The number of entries to apply before checking again for received snapshots and a stop.</summary>
    private const int PortionEntries = 32;

    private readonly record struct Proposal(Term Term, TaskCompletionSource<ProposalResult> Completion);

    private readonly object _gate = new();
    private readonly DurableLog _log;
    private readonly IReplicatedStateMachine _machine;
    private readonly ReplicaOptions _options;
    private readonly IReplicaObserver _observer;
    private readonly VacantMembers _vacantMembers;
    private readonly TimeProvider _time;
    private readonly Action<string> _fail;
    private readonly Dictionary<LogIndex, Proposal> _proposals = [];
    private readonly PriorityQueue<TaskCompletionSource, LogIndex> _waiting = new();
    private readonly Thread _thread;
    private (Snapshot Snapshot, TaskCompletionSource<Task> Restored)? _received;
    private LogIndex _committed;
    private ReplayCost _replay;

    /// <summary>The processor time for encoding the last snapshot. Read only after <see cref="_saving"/> has completed.</summary>
    private TimeSpan _encoding;
    private Task _saving = Task.CompletedTask;
    private long _turns;
    private ulong _applied;
    private bool _stopping;

    /// <summary>
    /// Restores the newest snapshot, unless the state machine is further, because another engine has used it in this process. Later entries
    /// are applied only after <see cref="Commit"/>.
    /// </summary>
    /// <exception cref="InvalidDataException">The state machine cannot read the snapshot.</exception>
    public Applier(
        DurableLog log, IReplicatedStateMachine machine, ReplicaOptions options, IReplicaObserver observer, VacantMembers vacantMembers,
        TimeProvider time, Action<string> fail)
    {
        _log = log;
        _machine = machine;
        _options = options;
        _observer = observer;
        _vacantMembers = vacantMembers;
        _time = time;
        _fail = fail;
        if (log.Snapshot is { } snapshot && snapshot.Metadata.Index >= machine.AppliedIndex)
            RestoreOwn(snapshot);
        else if (machine.AppliedIndex > LogIndex.Zero)
            Continue(machine.AppliedIndex);
        _committed = Applied;
        _thread = new Thread(Run) { IsBackground = true, Name = "dotnext-apply" };
    }

    public LogIndex Applied => new(Volatile.Read(ref _applied));

    public LogIndex Committed
    {
        get
        {
            lock (_gate)
                return _committed;
        }
    }

    /// <summary>Increases while the thread runs. Each read wakes the thread, so that the next read finds more.</summary>
    public long Turns
    {
        get
        {
            lock (_gate)
            {
                Monitor.Pulse(_gate);
                return Volatile.Read(ref _turns);
            }
        }
    }

    public void Start() => _thread.Start();

    /// <summary>
    /// Records that all entries up to an index are committed and on this member's disk. Returns the number of newly committed entries.
    /// </summary>
    public long Commit(LogIndex index)
    {
        lock (_gate)
        {
            if (index <= _committed)
                return 0;
            long count = (long)(index.Value - _committed.Value);
            _committed = index;
            Monitor.Pulse(_gate);
            return count;
        }
    }

    /// <summary>
    /// Replaces the state, and then the log, with a received snapshot. Completes when the snapshot is durable. Continues even if the caller
    /// stops waiting.
    /// </summary>
    public Task RestoreAsync(Snapshot snapshot)
    {
        lock (_gate)
        {
            TaskCompletionSource<Task> restored = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _received?.Restored.TrySetCanceled();
            _received = (snapshot, restored);
            Monitor.Pulse(_gate);
            return restored.Task.Unwrap();
        }
    }

    /// <summary>
    /// Completes <paramref name="completion"/> when the entry is applied. Must be called before others can see the entry.
    /// </summary>
    public void Expect(Entry entry, TaskCompletionSource<ProposalResult> completion)
    {
        lock (_gate)
        {
            // An index is used again only if another leader has replaced the earlier entry.
            if (_proposals.Remove(entry.Index, out Proposal replaced))
                replaced.Completion.TrySetResult(Unsuccessful(ProposalOutcome.Unknown));
            _proposals.Add(entry.Index, new Proposal(entry.Term, completion));
        }
    }

    /// <summary>Whether a proposal of an earlier term still waits.</summary>
    public bool HasProposals(Term before)
    {
        lock (_gate)
        {
            foreach (Proposal proposal in _proposals.Values)
            {
                if (proposal.Term < before)
                    return true;
            }

            return false;
        }
    }

    /// <summary>
    /// Completes the proposals of earlier terms as unknown, because it did not become clear in time whether the next leader keeps them.
    /// </summary>
    public void Abandon(Term before)
    {
        lock (_gate)
        {
            foreach (LogIndex index in _proposals.Where(p => p.Value.Term < before).Select(p => p.Key).ToArray())
            {
                if (_proposals.Remove(index, out Proposal proposal))
                    proposal.Completion.TrySetResult(Unsuccessful(ProposalOutcome.Unknown));
            }
        }
    }

    /// <summary>
    /// Completes when an entry is applied. A cancelled caller continues on another thread, because DotNext cancels waits while it ends a
    /// leadership, and cannot follow another leader before the callers return.
    /// </summary>
    public async Task AppliedAsync(LogIndex index, CancellationToken token)
    {
        TaskCompletionSource applied;
        lock (_gate)
        {
            if (Applied >= index)
                return;
            applied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Enqueue(applied, index);
        }

        using CancellationTokenRegistration cancellation = token.UnsafeRegister(
            static (waiting, token) => ((TaskCompletionSource)waiting!).TrySetCanceled(token), applied);
        await applied.Task.ConfigureAwait(false);
    }

    /// <summary>Ends the thread. Waiting proposals are completed as unknown.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopping = true;
            Monitor.Pulse(_gate);
        }

        if (!_thread.ThreadState.HasFlag(ThreadState.Unstarted))
            _thread.Join();
        _saving.ContinueWith(static _ => { }, TaskScheduler.Default).Wait();
        Abandon(new Term(ulong.MaxValue));
        while (_waiting.TryDequeue(out TaskCompletionSource? waiting, out _))
            waiting.TrySetCanceled();
        _received?.Restored.TrySetCanceled();
    }

    private static ProposalResult Unsuccessful(ProposalOutcome outcome) => new(outcome, LogIndex.Zero, MemberId.None, default);

    private void Run()
    {
        try
        {
            while (Next(out LogIndex committed, out (Snapshot Snapshot, TaskCompletionSource<Task> Restored)? received))
            {
                if (received is { } next)
                {
                    // Restore the state first, so that an unreadable snapshot never replaces the log.
                    LogIndex index = next.Snapshot.Metadata.Index;
                    bool isNews = index > Applied;
                    if (isNews)
                        RestoreReceived(next.Snapshot);
                    next.Restored.TrySetResult(isNews ? _log.ReplaceAsync(next.Snapshot) : _log.DurableAsync(index));
                    NotifyApplied();
                }
                else if (committed > Applied)
                {
                    Apply(committed);
                }

                Volatile.Write(ref _turns, _turns + 1);
            }
        }
        catch (UnfitMachineException e)
        {
            _fail(e.Message);
        }
        catch (Exception e) when (Abort(e))
        {
            _fail($"An internal error stopped this replica: {e}");
        }
    }

    /// <summary>
    /// Ends the process, because its memory may be damaged, and an orderly stop could still save that in a snapshot. As an exception
    /// filter, it runs while the failing frames are on the stack.
    /// </summary>
    private bool Abort(Exception error)
    {
        _options.Abort?.Invoke($"An internal error stopped this replica after log entry {Applied}.", error);
        return true;
    }

    /// <summary>Waits for work, or until <see cref="Turns"/> is read. Returns false if the replica is stopping.</summary>
    private bool Next(out LogIndex committed, out (Snapshot Snapshot, TaskCompletionSource<Task> Restored)? received)
    {
        lock (_gate)
        {
            if (!_stopping && _received is null && _committed <= Applied)
                Monitor.Wait(_gate);
            (committed, received, _received) = (_committed, _received, null);
            return !_stopping;
        }
    }

    private void Apply(LogIndex committed)
    {
        LogIndex last = new(Math.Min(committed.Value, Applied.Value + PortionEntries));
        TimeSpan begun = ThreadTime();
        // The entries are available: only this thread replaces the log, and snapshots cover only applied entries.
        foreach (Entry entry in _log.ReadAfter(Applied, last)!.Value.Entries)
        {
            ReadOnlyMemory<byte> answer = _machine.Apply(entry);
            if (entry.Kind == EntryKind.Membership)
                FollowMembership(MembershipCodec.Decode(entry.Payload.Span));
            _replay.Entries++;
            _replay.Bytes += entry.Payload.Length;
            Volatile.Write(ref _applied, entry.Index.Value);
            // The watchdog must not end a replica that replays large entries: it would begin with them again.
            Volatile.Write(ref _turns, _turns + 1);
            Complete(entry, answer);
        }

        _replay.Time += ThreadTime() - begun;
        NotifyApplied();
        SaveIfDue();
    }

    private TimeSpan ThreadTime() => _options.Snapshots.ThreadTime?.Invoke() ?? TimeSpan.Zero;

    private void RestoreOwn(Snapshot snapshot)
    {
        try
        {
            Restore(snapshot);
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException(
                $"The snapshot of index {snapshot.Metadata.Index} in data_directory has a damaged state. Keep that directory under another "
                + $"name, and replace this replica, or restore a backup if it is the only one. The fault: {e.Message}",
                e);
        }
    }

    private void RestoreReceived(Snapshot snapshot)
    {
        try
        {
            Restore(snapshot);
        }
        catch (InvalidDataException e)
        {
            throw new UnfitMachineException($"The leader's snapshot of index {snapshot.Metadata.Index} cannot be read: {e.Message}", e);
        }
    }

    private void Restore(Snapshot snapshot)
    {
        _machine.Restore(snapshot.Metadata, snapshot.State);
        FollowMembership(snapshot.Metadata.Membership);
        _replay = default;
        Volatile.Write(ref _applied, snapshot.Metadata.Index.Value);
        lock (_gate)
        {
            if (_committed < snapshot.Metadata.Index)
                _committed = snapshot.Metadata.Index;
        }
    }

    private void Continue(LogIndex applied)
    {
        if (_log.TermOf(applied) is null)
            throw new InvalidDataException($"The state machine has applied entry {applied}, which is not in the log.");
        FollowMembership(_log.Members.Membership);
        _replay.Entries = (int)(applied.Value - (_log.Snapshot?.Metadata.Index.Value ?? 0));
        Volatile.Write(ref _applied, applied.Value);
    }

    private void FollowMembership(Membership membership)
    {
        lock (_vacantMembers)
            _vacantMembers.Apply(membership);
    }

    private void Complete(Entry entry, ReadOnlyMemory<byte> answer)
    {
        Proposal proposal;
        lock (_gate)
        {
            if (!_proposals.Remove(entry.Index, out proposal))
                return;
        }
        // With another term at its index, the proposal can never be committed (log matching).
        proposal.Completion.TrySetResult(proposal.Term == entry.Term
            ? new ProposalResult(ProposalOutcome.Committed, entry.Index, _log.Self, answer)
            : Unsuccessful(ProposalOutcome.NotLeader));
    }

    private void NotifyApplied()
    {
        lock (_gate)
        {
            while (_waiting.TryPeek(out TaskCompletionSource? waiting, out LogIndex index) && index <= Applied)
            {
                _waiting.Dequeue();
                waiting.TrySetResult();
            }
        }

        _observer.Applied(Applied);
    }

    private void SaveIfDue()
    {
        if (!_saving.IsCompleted || !_options.Snapshots.IsDue(_replay, _encoding))
            return;
        _replay = default;
        LogMark last = _log.MarkAt(Applied)!.Value;
        SnapshotMetadata metadata = new(last.Index, last.Term, _vacantMembers.Applied, last.Digest);
        IStateCapture capture = _machine.Capture();
        // A large state and a slow disk would occupy a thread of the pool, which heartbeats need.
        _saving = Task.Factory.StartNew(
            () => SaveAsync(metadata, capture), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Unwrap();
    }

    private async Task SaveAsync(SnapshotMetadata metadata, IStateCapture capture)
    {
        try
        {
            TimeSpan begun = ThreadTime();
            Snapshot snapshot = new(metadata, capture.Encode());
            _encoding = ThreadTime() - begun;
            while (!_log.TrySave(snapshot) && !Volatile.Read(ref _stopping))
                await Task.Delay(_options.DiskRetry, _time);
        }
        catch (Exception e)
        {
            _fail($"A snapshot could not be saved: {e.Message}");
        }
    }
}
