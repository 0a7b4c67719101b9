using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Checks Raft's safety properties in what replicas send, apply and recover.</summary>
internal sealed class SafetyOracle
{
    private readonly ConcurrentDictionary<Term, MemberId> _leaders = [];
    private readonly ConcurrentDictionary<(MemberId Voter, Term Term), MemberId> _votes = [];
    private readonly ConcurrentDictionary<(LogIndex Index, Term Term), ulong> _sent = [];
    private readonly ConcurrentDictionary<LogIndex, ulong> _applied = [];
    private readonly ConcurrentDictionary<(LogIndex Index, string What), ulong> _digests = [];
    private readonly ConcurrentDictionary<MemberId, (Term Term, LogIndex Index)> _acknowledged = [];
    private readonly ConcurrentQueue<string> _violations = [];
    private int _computed;

    public IReadOnlyCollection<string> Violations => _violations;

    /// <summary>The number of terms in which a leader was elected.</summary>
    public int Leaders => _leaders.Count;

    /// <summary>How often a state or a table was compared with an earlier one.</summary>
    public int Compared => Volatile.Read(ref _computed) - _digests.Count;

    public void Sent(Message message)
    {
        switch (message)
        {
            case CalledMessage call:
                Sent(call.Body);
                break;
            case AppendRequest append:
                Led(append);
                Term previous = append.PreviousTerm;
                foreach (Entry entry in append.Entries)
                {
                    if (Differs(_sent, (entry.Index, entry.Term), HashOf(entry, previous)))
                    {
                        _violations.Enqueue(
                            $"log matching: entry {entry.Index} of term {entry.Term} was sent with different contents or predecessors");
                    }

                    previous = entry.Term;
                }

                break;
            case AppendResponse { Accepted: true } accepted:
                (Term, LogIndex) stored = (accepted.Term, accepted.Index);
                _acknowledged.AddOrUpdate(message.From, stored, (_, before) => before.CompareTo(stored) > 0 ? before : stored);
                break;
            case Contradiction verdict when _leaders.Keys.Max() == verdict.Term:
                _violations.Enqueue($"one history: the leader of term {verdict.Term} lacks {verdict.Committed} of {verdict.To}");
                break;
            case SnapshotChunk:
                Led(message);
                break;
            case VoteRequest { PreVote: false }:
                Voted(message.From, message.Term, message.From);
                break;
            case VoteResponse { PreVote: false, Granted: true }:
                Voted(message.From, message.Term, message.To);
                break;
        }
    }

    /// <summary>Called before a replica applies an entry.</summary>
    public void Applying(Entry entry)
    {
        if (Differs(_applied, entry.Index, HashOf(entry, entry.Term)))
            _violations.Enqueue($"state machine safety: replicas applied different entries at index {entry.Index}");
    }

    /// <summary>Called with something that all replicas must compute alike from the log up to an index.</summary>
    public void Computed(LogIndex index, string what, ReadOnlySpan<byte> encoded)
    {
        Interlocked.Increment(ref _computed);
        if (Differs(_digests, (index, what), HashOf(encoded, 0)))
            _violations.Enqueue($"equal state: replicas have different {what} at index {index}");
    }

    /// <summary>
    /// Called with what a member has recovered, before it starts. It must know its vote. It must have what it last acknowledged, or know
    /// that it may not. Only the leader of a later term can have removed such entries.
    /// </summary>
    public void Recovered(MemberId member, HardState state, LogIndex last, LogLoss loss)
    {
        if (_votes.TryGetValue((member, state.Term), out MemberId vote) && vote != state.Vote)
            _violations.Enqueue($"one vote: {member} has forgotten its vote for {vote} in term {state.Term}");
        if (_acknowledged.TryGetValue(member, out (Term Term, LogIndex Index) stored)
            && loss == LogLoss.None && state.Term <= stored.Term && last < stored.Index)
        {
            _violations.Enqueue(
                $"no silent loss: {member} acknowledged entry {stored.Index} in term {stored.Term}, and starts with a log up to {last} "
                + "that it takes for complete");
        }
    }

    private static bool Differs<TKey, TValue>(ConcurrentDictionary<TKey, TValue> known, TKey key, TValue value)
        where TKey : notnull => !EqualityComparer<TValue>.Default.Equals(known.GetOrAdd(key, value), value);

    private static ulong HashOf(Entry entry, Term term) => HashOf(entry.Payload.Span, term.Value ^ ((ulong)entry.Kind << 56));

    private static ulong HashOf(ReadOnlySpan<byte> bytes, ulong salt)
    {
        ulong hash = (14695981039346656037 ^ salt) * 1099511628211;
        foreach (byte next in bytes)
            hash = (hash ^ next) * 1099511628211;
        return hash;
    }

    private void Led(Message message)
    {
        if (Differs(_leaders, message.Term, message.From))
            _violations.Enqueue($"one leader: {_leaders[message.Term]} and {message.From} lead in term {message.Term}");
    }

    private void Voted(MemberId voter, Term term, MemberId candidate)
    {
        if (Differs(_votes, (voter, term), candidate))
            _violations.Enqueue($"one vote: {voter} votes for {_votes[(voter, term)]} and {candidate} in term {term}");
    }
}
