using System.Collections.Immutable;
using GaleLb.Decisions.Health;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <content>
/// The results of this replica's checks. Each one stands until another replaces it, however late the next check is. The leader gets
/// changes at once, and a digest of all results in each interval. If it has others, as after an election or a gap, it gets them all.
/// </content>
internal sealed partial class HeartbeatRegistry
{
    /// <summary>After so long without a round of checks, the results count only if no other balancer has better ones.</summary>
    private static readonly TimeSpan StuckTime = TimeSpan.FromSeconds(10);

    private readonly Lock _reporting = new();
    private readonly Dictionary<string, Heartbeat> _standing = new(StringComparer.Ordinal);

    /// <summary>The XOR of the serials of <see cref="_standing"/>.</summary>
    private ulong _digest;
    private long? _confirmedAt, _roundAt;
    private bool _isStuck;

    public void NoteRoundOfChecks()
    {
        lock (_reporting)
            _roundAt = time.GetTimestamp();
    }

    public void Report(Heartbeat result)
    {
        lock (_reporting)
        {
            if (_standing.TryGetValue(result.Node, out Heartbeat? known) && AreEqual(known, result))
                return;
            if (known?.Description.Instance != result.Description.Instance)
                Withdraw(result.Node);
            else if (_standing.Remove(result.Node))
                _digest ^= known!.Serial;
            // Results of logins contain ages, so they differ each time.
            if (result.Logins.IsEmpty)
                _standing[result.Node] = result = result with { Serial = (ulong)Random.Shared.NextInt64(1, long.MaxValue) };
            _digest ^= result.Serial;
            Hear(result);
        }
    }

    /// <summary>Records that this replica has no result for a node any more.</summary>
    public void Withdraw(string node)
    {
        lock (_reporting)
        {
            if (!_standing.Remove(node, out Heartbeat? former))
                return;
            _digest ^= former.Serial;
            _heard.TryRemove(ReceivedHeartbeat.KeyOf(former), out _);
            _latest.TryRemove(new KeyValuePair<string, ulong>(node, former.Description.Instance));
        }
    }

    /// <summary>As the leader: confirms the own results, if that is due.</summary>
    public void ConfirmChecks()
    {
        lock (_reporting)
        {
            if (TakeDigest() is not 0 and var digest && !health.ObserveUnchanged(identity.Address, digest))
                RepeatChecks();
        }
    }

    /// <summary>As a follower: takes all unsent heartbeats, and the digest to send after them; 0 if none is due.</summary>
    public (List<ReceivedHeartbeat> Unsent, ulong Digest) TakeUnsentWithDigest()
    {
        lock (_reporting)
        {
            ulong digest = TakeDigest();
            return (TakeUnsent(ForwardingTable.NodesMax), digest);
        }
    }

    /// <summary>Gives all results to the leader again.</summary>
    public void RepeatChecks()
    {
        lock (_reporting)
        {
            foreach (Heartbeat result in _standing.Values)
                Hear(_isStuck ? result with { ForwardsNothing = true } : result);
        }
    }

    /// <summary>A standing result holds now.</summary>
    public TimeSpan AgeOf(ReceivedHeartbeat heard) => heard.Heartbeat.Serial == 0 ? time.GetElapsedTime(heard.HeardAt) : TimeSpan.Zero;

    private ulong TakeDigest()
    {
        if (_confirmedAt is { } last && time.GetElapsedTime(last).TotalMilliseconds < store.State.NodeHealth.HeartbeatIntervalMs)
            return 0;
        _confirmedAt = time.GetTimestamp();
        if (_roundAt is { } round && _isStuck != time.GetElapsedTime(round) >= StuckTime)
        {
            _isStuck = !_isStuck;
            RepeatChecks();
        }
        return _digest;
    }

    /// <summary>Records compare arrays by reference. One that is missing here only makes a result count as changed.</summary>
    private static bool AreEqual(Heartbeat known, Heartbeat next)
    {
        return known == next with
        {
            Serial = known.Serial,
            NotServing = Shared(known.NotServing, next.NotServing),
            Draining = Shared(known.Draining, next.Draining),
            Unreached = Shared(known.Unreached, next.Unreached),
            Silent = Shared(known.Silent, next.Silent),
            SecondSilent = Shared(known.SecondSilent, next.SecondSilent),
            PassedTrials = next.PassedTrials is { } trials ? Shared(known.PassedTrials ?? [], trials) : null,
            Logins = next.Logins.IsEmpty ? known.Logins : next.Logins,
        };

        static ImmutableArray<string> Shared(ImmutableArray<string> old, ImmutableArray<string> now) => old.SequenceEqual(now) ? old : now;
    }
}
