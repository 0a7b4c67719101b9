using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.Consensus.Log;

/// <summary>
/// The log, term and vote of one member, in memory and in its data directory. Appended entries can be read at once, and are durable when
/// the returned task completes. <see cref="LogWriter"/> writes them on one thread. Thread-safe.
/// </summary>
internal sealed partial class DurableLog : IDisposable
{
    private const int EntryOverheadBytes = 32;

    private readonly Lock _gate = new();
    private readonly LogWriter _writer;
    private readonly RaftLog _log;
    private readonly MembershipHistory _memberships;
    private readonly SnapshotPolicy _policy;
    private HardState _hardState;

    /// <summary>The term and vote that the writer has, and the task that completes when they are on disk.</summary>
    private (HardState State, Task Written) _posted;

    /// <summary>The last entry that a quorum has. This disk may not have it yet.</summary>
    private (LogIndex Index, Term Term) _agreed;
    private Snapshot? _snapshot;

    private DurableLog(ReplicaStore store, IDisk disk, ReplicaOptions options, TimeProvider time, Action<string> note, Action<string> fail)
    {
        _policy = options.Snapshots;
        Self = store.Self;
        Report = store.Report;
        Loss = store.Recovery.Loss;
        _hardState = store.Recovery.HardState;
        _posted = (_hardState, Task.CompletedTask);
        _snapshot = store.Snapshot;
        SnapshotMetadata covered = _snapshot?.Metadata ?? new SnapshotMetadata(LogIndex.Zero, Term.Zero, Membership.Empty);
        _log = new RaftLog(covered.Index, covered.Term, [], covered.Digest);
        _memberships = new MembershipHistory(covered.Index, covered.Membership);
        Add(store.Recovery.Entries);
        _log.AdvanceStable(_log.LastIndex);
        _committed = _recorded = _log.Has(store.Committed) ? store.Committed.Index : LogIndex.Zero;
        store.ForgetRecovery();
        _writer = new LogWriter(store, disk, time, options.DiskRetry, Written, note, fail);
    }

    public MemberId Self { get; }

    public RecoveryReport Report { get; }

    /// <summary>Whether acknowledged entries are missing, or may be. <see cref="Complete"/> resets it.</summary>
    public LogLoss Loss { get; private set; }

    /// <inheritdoc cref="LogWriter.Failure"/>
    public string? DiskFailure => _writer.Failure;

    public bool DiskFull => DiskFailure is not null;

    /// <inheritdoc cref="LogWriter.IsBlocked"/>
    public bool DiskBlocked => _writer.IsBlocked;

    /// <summary>How long the disk has been working on the current operation.</summary>
    public TimeSpan DiskBusy => _writer.Busy;

    /// <summary>Called on the writer's thread when entries that a quorum has are on this disk too.</summary>
    public Action<LogIndex> Committable { get; set; } = static _ => { };

    public HardState HardState
    {
        get
        {
            lock (_gate)
                return _hardState;
        }
    }

    /// <summary>The newest durable snapshot.</summary>
    public Snapshot? Snapshot
    {
        get
        {
            lock (_gate)
                return _snapshot;
        }
    }

    public LogIndex FirstIndex
    {
        get
        {
            lock (_gate)
                return _log.FirstIndex;
        }
    }

    public LogIndex LastIndex
    {
        get
        {
            lock (_gate)
                return _log.LastIndex;
        }
    }

    /// <summary>The position by which voters compare logs.</summary>
    public (LogIndex Index, Term Term) LastEntry
    {
        get
        {
            lock (_gate)
                return (_log.LastIndex, _log.LastTerm);
        }
    }

    /// <summary>The newest membership in the log, committed or not, and the index of its entry.</summary>
    public (Membership Membership, LogIndex Index) Members
    {
        get
        {
            lock (_gate)
                return (_memberships.Current, _memberships.CurrentIndex);
        }
    }

    /// <exception cref="StorageException">The directory cannot be used; the message is for the operator.</exception>
    public static DurableLog Open(
        IDisk disk, ReplicaOptions options, TimeProvider time, Func<MemberId> newId, Action<string> note, Action<string> fail) =>
        new(ReplicaStore.Open(disk, options.Store, newId), disk, options, time, note, fail);

    /// <summary>Starts the thread that writes to the disk.</summary>
    public void Start() => _writer.Start();

    /// <summary>Changes term and vote. The returned task completes when they are on disk.</summary>
    /// <exception cref="InvalidOperationException">The term would decrease, or an existing vote would change.</exception>
    public Task WriteAsync(HardState state)
    {
        lock (_gate)
        {
            bool changesVote = state.Term == _hardState.Term && !_hardState.Vote.IsNone && state.Vote != _hardState.Vote;
            if (state.Term < _hardState.Term || changesVote)
                throw new InvalidOperationException($"Term and vote would go backward, from {_hardState} to {state}.");
            _hardState = state;
            return HardStateDurableUnlocked();
        }
    }

    /// <summary>
    /// Changes the term without a vote. The disk gets it together with the vote or the entries that follow, because each change takes two
    /// syncs. Call <see cref="HardStateDurableAsync"/> before another member learns of the term.
    /// </summary>
    public void Adopt(Term term)
    {
        lock (_gate)
        {
            if (term > _hardState.Term)
                _hardState = new HardState(term, MemberId.None);
        }
    }

    /// <summary>Completes when the present term and vote are on disk.</summary>
    public Task HardStateDurableAsync()
    {
        lock (_gate)
            return HardStateDurableUnlocked();
    }

    /// <summary>
    /// Sets the first membership of a cluster without a log. It stays in memory until the first leader writes it as the first entry.
    /// </summary>
    public void Bootstrap(Membership membership)
    {
        lock (_gate)
        {
            if (_log.LastIndex > LogIndex.Zero)
                return;
            _memberships.Reset(LogIndex.Zero, membership);
        }
    }

    /// <summary>
    /// Appends an entry as the leader. Returns null if this member no longer leads; the entry is then not in the log. Only the leader of a
    /// term creates entries of that term, and it uses each index once.
    /// </summary>
    /// <param name="appended">Called before others can see the entry.</param>
    public Entry? TryAppend(Term term, EntryKind kind, ReadOnlyMemory<byte> payload, Action<Entry>? appended = null)
    {
        lock (_gate)
        {
            if (term != _hardState.Term || _hardState.Vote != Self)
                return null;
            // This replica may have given up its bootstrap since it won the votes.
            if (_log.LastIndex == LogIndex.Zero && !_memberships.Current.IsVoter(Self))
                return null;
            if (_log.LastIndex == LogIndex.Zero && kind != EntryKind.Membership)
                _ = AppendUnlocked([new Entry(new LogIndex(1), term, EntryKind.Membership, MembershipCodec.Encode(_memberships.Current))]);
            Entry entry = new(_log.LastIndex.Next(), term, kind, payload);
            appended?.Invoke(entry);
            _ = AppendUnlocked([entry]);
            return entry;
        }
    }

    /// <summary>
    /// Appends entries from a leader, which must be contiguous and follow the log. Existing equal entries are kept, so that a late request
    /// cannot remove newer ones. From the first difference on, the leader's entries replace those of this log.
    /// </summary>
    /// <exception cref="InvalidDataException">The entries do not follow the log, or contradict committed entries.</exception>
    public Task AppendAsync(ImmutableArray<Entry> entries, LogIndex committed)
    {
        lock (_gate)
        {
            int known = 0;
            while (known < entries.Length && IsKnown(entries[known]))
                known++;

            if (known == entries.Length)
                return DurableUnlocked(entries.IsEmpty ? LogIndex.Zero : entries[^1].Index);
            LogIndex first = entries[known].Index;
            if (first <= committed || first <= _committed)
            {
                throw new InvalidDataException(
                    $"Entry {first} of term {entries[known].Term} contradicts the committed entry of term {TermOf(first)}.");
            }

            if (first > _log.LastIndex.Next())
                throw new InvalidDataException($"Entry {first} does not follow the last one, {_log.LastIndex}.");
            _log.TruncateAfter(first.Previous());
            _memberships.TruncateAfter(first.Previous());
            return AppendUnlocked(entries[known..]);
        }
    }

    /// <summary>
    /// Replaces the whole log with a received snapshot. If the log contains the snapshot's last entry by now, it is kept, because later
    /// entries may have been acknowledged.
    /// </summary>
    public Task ReplaceAsync(Snapshot snapshot)
    {
        lock (_gate)
        {
            SnapshotMetadata metadata = snapshot.Metadata;
            if (_log.Has(metadata.Mark))
                return DurableUnlocked(metadata.Index);
            _log.Restore(metadata.Index, metadata.Term, metadata.Digest);
            _committed = LogIndex.Zero;
            _memberships.Reset(metadata.Index, metadata.Membership);
            _snapshot = snapshot;
            _ = HardStateDurableUnlocked();
            return _writer.Post(pending => pending.Replace(snapshot));
        }
    }

    /// <summary>
    /// Records that a quorum has all entries up to an index. Returns the last one that is committed, because it is on this disk too.
    /// <see cref="Committable"/> reports the others.
    /// </summary>
    public LogIndex Agree(LogIndex index)
    {
        lock (_gate)
        {
            _agreed = _log.TryTermAt(index, out Term term) ? (index, term) : default;
            return CommittableUnlocked();
        }
    }

    /// <summary>Completes when everything up to an index is on disk.</summary>
    public Task DurableAsync(LogIndex index)
    {
        lock (_gate)
            return DurableUnlocked(index);
    }

    /// <summary>Whether <paramref name="present"/> is the present term, and both it and an entry are on disk.</summary>
    public bool IsOnDisk(Term present, LogIndex index, Term term)
    {
        lock (_gate)
        {
            bool isTermOnDisk = _hardState.Term == present && _posted.State == _hardState && _posted.Written.IsCompletedSuccessfully;
            if (!isTermOnDisk)
                return false;
            return index == LogIndex.Zero || (index <= _log.Stable && _log.Matches(index, term));
        }
    }

    /// <summary>Returns the term at an index; null if it is not in memory.</summary>
    public Term? TermOf(LogIndex index)
    {
        lock (_gate)
            return _log.TryTermAt(index, out Term term) ? term : null;
    }

    /// <summary>
    /// Returns the entries after <paramref name="previous"/> up to <paramref name="last"/>, and the term of the previous one. Returns null
    /// if they are no longer in memory; the snapshot then covers them.
    /// </summary>
    /// <param name="bytesMax">Ends after the entry with which this size is reached.</param>
    public (Term PreviousTerm, ImmutableArray<Entry> Entries)? ReadAfter(LogIndex previous, LogIndex last, long bytesMax = long.MaxValue)
    {
        lock (_gate)
        {
            if (!_log.TryTermAt(previous, out Term previousTerm))
                return null;
            LogIndex end = previous;
            for (long bytes = 0; end < last && end < _log.LastIndex && bytes < bytesMax; end = end.Next())
                bytes += _log[end.Next()].Payload.Length + EntryOverheadBytes;
            return (previousTerm, _log.Slice(previous.Next(), end));
        }
    }

    /// <summary>
    /// Returns the last entry at which this log may match another one that has, or had, an entry with this index and term. Each step
    /// between two logs skips a whole term (thesis §3.5, p. 24).
    /// </summary>
    public (LogIndex Index, Term Term) LastCommonWith(LogIndex index, Term term)
    {
        lock (_gate)
        {
            LogIndex common = _log.LastAtMost(index, term);
            return (common, _log.TryTermAt(common, out Term found) ? found : Term.Zero);
        }
    }

    /// <summary>
    /// Writes a snapshot of this member's own state, in parallel with the log. Returns false if the disk is full; try again later.
    /// </summary>
    public bool TrySave(Snapshot snapshot)
    {
        snapshot = snapshot with { EarlierDigests = DigestsBefore(snapshot.Metadata.Index) };
        if (!_writer.TryWriteSnapshot(snapshot))
            return false;
        LogIndex newest;
        lock (_gate)
        {
            newest = _snapshot?.Metadata.Index ?? LogIndex.Zero;
            if (newest < snapshot.Metadata.Index)
            {
                _snapshot = snapshot;
                _log.Compact(LastToDrop(snapshot.Metadata.Index));
                _memberships.Compact(_log.BaseIndex);
                _ = _writer.Post(pending => pending.Covered = snapshot.Metadata);
            }
        }

        // A later snapshot was received in the meantime.
        if (newest > snapshot.Metadata.Index)
            _writer.RemoveOvertaken(snapshot.Metadata);
        return true;
    }

    /// <summary>Records that the log lacks no committed entry that this member has acknowledged.</summary>
    public void Complete()
    {
        lock (_gate)
        {
            Loss = LogLoss.None;
            _ = _writer.Post(static pending => pending.Recovered = true);
        }
    }

    public void Dispose() => _writer.Dispose();

    /// <summary>Returns the last entry that leaves the memory after a snapshot. The trailing entries follow it.</summary>
    private LogIndex LastToDrop(LogIndex covered)
    {
        LogIndex last = covered;
        long bytes = 0;
        for (int kept = 0; kept < _policy.TrailingEntries && last > _log.BaseIndex; kept++)
        {
            bytes += _log[last].Payload.Length;
            if (bytes > _policy.TrailingBytes)
                break;
            last = last.Previous();
        }

        return last;
    }

    private Task HardStateDurableUnlocked()
    {
        if (_posted.State != _hardState)
        {
            HardState state = _hardState;
            _posted = (state, _writer.Post(pending => pending.HardState = state));
        }

        return _posted.Written;
    }

    /// <summary>Entries that another leader has replaced since are not committable.</summary>
    private LogIndex CommittableUnlocked()
    {
        if (!_log.Matches(_agreed.Index, _agreed.Term))
            return LogIndex.Zero;
        LogIndex committable = _agreed.Index < _log.Stable ? _agreed.Index : _log.Stable;
        if (committable > _committed)
            _committed = committable;
        return committable;
    }

    private Task AppendUnlocked(ImmutableArray<Entry> entries)
    {
        _ = HardStateDurableUnlocked();
        Add(entries);
        return _writer.Post(pending => pending.Append(entries));
    }

    private void Add(ImmutableArray<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            _log.Append(entry);
            if (entry.Kind == EntryKind.Membership)
                _memberships.Append(entry.Index, MembershipCodec.Decode(entry.Payload.Span));
        }
    }

    private Task DurableUnlocked(LogIndex index) => index <= _log.Stable ? Task.CompletedTask : WaitAsync(index);

    private async Task WaitAsync(LogIndex index)
    {
        while (true)
        {
            Task written;
            lock (_gate)
            {
                if (index <= _log.Stable)
                    return;
                if (index > _log.LastIndex)
                    throw new OperationCanceledException($"Entry {index} was replaced by another leader's before it was durable.");
                written = _writer.NextWritten;
            }

            await written.ConfigureAwait(false);
        }
    }

    /// <summary>Called on the writer's thread after each batch.</summary>
    private void Written(PendingWrite batch)
    {
        LogIndex committable;
        lock (_gate)
        {
            // Ignore a batch whose last entry was replaced: the new entry at this index is still waiting to be written.
            if (_log.Matches(batch.Last.Index, batch.Last.Term))
                _log.AdvanceStable(batch.Last.Index);
            committable = CommittableUnlocked();
        }

        Committable(committable);
    }
}
