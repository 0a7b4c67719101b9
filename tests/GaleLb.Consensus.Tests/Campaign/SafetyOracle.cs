using System.Collections.Concurrent;
using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>Checks Raft's safety properties in what replicas send and apply.</summary>
internal sealed class SafetyOracle
{
    private readonly ConcurrentDictionary<Term, MemberId> _leaders = [];
    private readonly ConcurrentDictionary<(MemberId Voter, Term Term), MemberId> _votes = [];
    private readonly ConcurrentDictionary<(LogIndex Index, Term Term), ulong> _sent = [];
    private readonly ConcurrentDictionary<LogIndex, ulong> _applied = [];
    private readonly ConcurrentQueue<string> _violations = [];

    public IReadOnlyCollection<string> Violations => _violations;

    /// <summary>The number of terms in which a leader was elected.</summary>
    public int Leaders => _leaders.Count;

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

    private static bool Differs<TKey, TValue>(ConcurrentDictionary<TKey, TValue> known, TKey key, TValue value)
        where TKey : notnull => !EqualityComparer<TValue>.Default.Equals(known.GetOrAdd(key, value), value);

    private static ulong HashOf(Entry entry, Term term)
    {
        ulong hash = (14695981039346656037 ^ term.Value ^ ((ulong)entry.Kind << 56)) * 1099511628211;
        foreach (byte next in entry.Payload.Span)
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
