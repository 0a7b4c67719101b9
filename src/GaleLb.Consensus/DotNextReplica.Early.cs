using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>
/// The early election, which replaces a silent leader before the leases of addresses end. Only its start is early. Requests, votes, disks
/// and all further attempts keep the times of the election timeout.
/// </content>
public sealed partial class DotNextReplica
{
    private volatile int _leaderTimeoutMs;

    /// <summary>How long this replica neither campaigns nor votes after it has heard a leader.</summary>
    private TimeSpan LeaderTimeout => TimeSpan.FromMilliseconds(_leaderTimeoutMs);

    /// <summary>How much sooner than after an election timeout DotNext misses a leader.</summary>
    private TimeSpan Earliness => _options.ElectionTimeoutMin - LeaderTimeout;

    private void FollowEarlyTimeout()
    {
        // Reads under a lease rely on the whole election timeout.
        TimeSpan? early = _options.LeaseReads ? null : _options.EarlyTimeout();
        _leaderTimeoutMs = (int)(early < _options.ElectionTimeoutMin ? early.Value : _options.ElectionTimeoutMin).TotalMilliseconds;
        if (_options.LibraryTimeout is null)
            _cluster.MissLeaderAfter(_leaderTimeoutMs);
    }

    /// <summary>Returns when the pre-vote that begins now asks the others, by <see cref="Now"/>.</summary>
    internal long FindCampaignTime()
    {
        // DotNext's timer has not seen every heartbeat.
        (long now, long heardAt) = (Now, Volatile.Read(ref _heardAt));
        (int timeout, int early) = ((int)_options.ElectionTimeoutMin.TotalMilliseconds, _leaderTimeoutMs);
        ClusterPeer? leader = _cluster.Followed;
        // If this process was held up, the leader's heartbeats may only be waiting for it.
        bool isEarly = early < timeout && now <= heardAt + early + (early / 4) && !_log.DiskFull;
        // The eighth lets the others miss the leader too. Fixed turns split no votes, as random ones in so short a time often would.
        if (isEarly && leader is not null)
            return Math.Max(now, heardAt + early) + (early / 8) + (TurnAfter(leader.Member.Id) * early / 4);
        // An election may be under way, and its disks need the whole timeout.
        long expiredAt = leader is null ? now + timeout - early : now;
        // Replicas that can write come first.
        return Math.Max(expiredAt, heardAt + timeout) + _jitter.Next(timeout) + (_log.DiskFull ? timeout : 0);
    }

    /// <summary>Returns the number of voters that campaign before this one. Witnesses come last, because they would hand over.</summary>
    internal int TurnAfter(MemberId leader)
    {
        return _inForce.Voters.Count(voter => voter != leader && RankOf(voter).CompareTo(RankOf(Self)) < 0);

        (bool, ulong) RankOf(MemberId voter) => (Calls.Transport.HandicapsOf(voter).HasFlag(Handicaps.Witness), voter.Value);
    }
}
