using System.Collections.Immutable;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Log;

/// <summary>
/// The log in the form that DotNext's cluster uses. Only DotNext can implement <see cref="IPersistentState"/> from scratch, because one of
/// its setters is internal. So this class derives from DotNext's log and implements the interfaces again. The inherited log stays empty.
/// </summary>
/// <remarks>
/// Differences from the inherited log: An entry is on disk before a follower accepts it or the leader commits it. A late request cannot
/// remove entries. Followers receive entries and snapshots through <see cref="ClusterPeer"/>, which reads them itself.
/// </remarks>
internal sealed class ConsensusLog : WriteAheadLog, IPersistentState, IAuditTrail<IRaftLogEntry>, IAuditTrail
{
    /// <summary>
    /// What DotNext gets for an entry that this log does not have: a term with which nobody is up to date. DotNext asks for the term of the
    /// last entry after it has read its index, so the entry may have been replaced in between.
    /// </summary>
    private static readonly Term Unknown = new(long.MaxValue);

    private readonly DurableLog _log;
    private readonly Applier _applier;

    /// <param name="unused">A directory for the files of the inherited log.</param>
    public ConsensusLog(DurableLog log, Applier applier, string unused)
        : base(new Options { Location = unused, ChunkSize = Environment.SystemPageSize }, IStateMachine.CreateNoOp())
    {
        _log = log;
        _applier = applier;
        log.Committable = index => applier.Commit(index);
    }

    /// <summary>Called when this member becomes a candidate. Returns the latest term that it has heard of.</summary>
    public required Func<Term> Campaigning { get; init; }

    /// <summary>The candidate whose request DotNext handles. DotNext may get the id of another member for it.</summary>
    public AsyncLocal<MemberId> Candidate { get; } = new();

    long IPersistentState.Term => (long)_log.HardState.Term.Value;

    long IAuditTrail.LastEntryIndex => (long)_log.LastIndex.Value;

    long IAuditTrail.LastCommittedEntryIndex => (long)_applier.Committed.Value;

    bool IAuditTrail.IsLogEntryLengthAlwaysPresented => true;

    int IPersistentState.Version => 0;

    Task IAuditTrail.InitializeAsync(CancellationToken token) => Task.CompletedTask;

    bool IPersistentState.IsVotedFor(in ClusterMemberId id)
    {
        MemberId vote = _log.HardState.Vote;
        return vote.IsNone || vote == Candidate.Value;
    }

    /// <summary>
    /// Begins a candidacy. The term and this member's own vote are on disk before the others are asked. Otherwise, a member that forgets
    /// them in a crash could vote twice, or lead a second time in the same term.
    /// </summary>
    async ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token)
    {
        Term present = _log.HardState.Term, heard = Campaigning();
        HardState next = new((heard > present ? heard : present).Next(), member.ToMemberId());
        await _log.WriteAsync(next).WaitAsync(token).ConfigureAwait(false);
        return (long)next.Term.Value;
    }

    ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token)
    {
        _log.Adopt(new Term((ulong)term));
        return ValueTask.CompletedTask;
    }

    async ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token) =>
        await _log.WriteAsync(_log.HardState with { Vote = Candidate.Value }).WaitAsync(token).ConfigureAwait(false);

    ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, CancellationToken token)
    {
        entry.TryGetMemory(out ReadOnlyMemory<byte> payload);
        ProposedEntry? proposed = entry as ProposedEntry;
        EntryKind kind = EntryKind.Empty;
        if (proposed is not null)
            kind = EntryKind.Command;
        else if (entry.IsConfiguration)
            kind = EntryKind.Membership;
        Entry? appended = _log.TryAppend(new Term((ulong)entry.Term), kind, payload, proposed is null ? null : next =>
        {
            proposed.IsAppended = true;
            _applier.Expect(next, proposed.Completion);
        });
        return appended is null
            ? ValueTask.FromException<long>(new OperationCanceledException($"This replica no longer leads in term {entry.Term}."))
            : ValueTask.FromResult((long)appended.Index.Value);
    }

    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries, long startIndex, bool skipCommitted, CancellationToken token)
    {
        var received = ImmutableArray.CreateBuilder<Entry>((int)entries.RemainingCount);
        while (await entries.MoveNextAsync().ConfigureAwait(false))
        {
            received.Add(
                entries.Current is StoredEntry { Entry: { } entry }
                    ? entry
                    : throw new InvalidDataException("A leader sent an invalid entry."));
        }

        await _log.AppendAsync(received.ToImmutable(), _applier.Committed).WaitAsync(token).ConfigureAwait(false);
    }

    /// <summary>
    /// Processes a received snapshot. If the log contains its last entry, the log is kept, because later entries may have been
    /// acknowledged.
    /// </summary>
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, long startIndex, CancellationToken token)
    {
        if (entry is not StoredEntry { Snapshot: { } snapshot })
            throw new NotSupportedException("Only snapshots are appended at an index.");
        if (_log.Has(snapshot.Metadata.Mark))
        {
            await _log.DurableAsync(snapshot.Metadata.Index).WaitAsync(token).ConfigureAwait(false);
            _applier.Commit(_log.Agree(snapshot.Metadata.Index));
            return;
        }

        await _applier.RestoreAsync(snapshot).WaitAsync(token).ConfigureAwait(false);
    }

    /// <summary>
    /// Commits what is on this disk, and the rest later. A leader sends no heartbeats before this method returns, so it must not wait for
    /// the disk.
    /// </summary>
    ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token)
    {
        LogIndex end = new((ulong)endIndex);
        return ValueTask.FromResult(end <= _applier.Committed ? 0 : _applier.Commit(_log.Agree(end)));
    }

    ValueTask IAuditTrail.WaitForApplyAsync(long index, CancellationToken token) =>
        new(_applier.AppliedAsync(new LogIndex((ulong)index), token));

    ValueTask IAuditTrail.WaitForApplyAsync(CancellationToken token) => new(_applier.AppliedAsync(_applier.Applied.Next(), token));

    ValueTask<TResult> IAuditTrail.ReadAsync<TResult>(
        ILogEntryConsumer<ILogEntry, TResult> reader, long startIndex, long endIndex, CancellationToken token) =>
        ReadAsync(reader, startIndex, endIndex, token);

    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader, long startIndex, long endIndex, CancellationToken token)
    {
        if (reader.LogEntryMetadataOnly && startIndex == endIndex)
        {
            return reader.ReadAsync<StoredEntry, StoredEntry[]>(
                [new StoredEntry(_log.TermOf(new LogIndex((ulong)startIndex)) ?? Unknown)], null, token);
        }

        return reader.ReadAsync<StoredEntry, EntryCount>(new EntryCount((int)Math.Max(0, endIndex - startIndex + 1)), null, token);
    }
}
