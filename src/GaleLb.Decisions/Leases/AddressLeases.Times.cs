using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <content>
/// The length of leases. It comes from the state and never from a file, so that each later leader knows how long it has to wait.
/// </content>
public sealed partial class AddressLeases
{
    /// <summary>How long the file of a silent replica still counts. A restart takes less.</summary>
    private static readonly TimeSpan ConfiguredLifetime = TimeSpan.FromSeconds(30);

    /// <summary>The failover time in the file of each replica that has asked in this term.</summary>
    private readonly SortedDictionary<MemberId, FailoverTime> _configured = [];
    private FailoverTimes _times = FailoverTimes.Default;

    /// <summary>When this replica first saw the last change. No lease from before that change counts from a later moment.</summary>
    private (LogIndex Entry, TimeSpan At) _changeSeen;

    /// <summary>How long the leases of earlier leaders last at most. A time that is raised in this term does not prolong them.</summary>
    private TimeSpan _earlierWait;

    private TimeSpan Silence => _times.Granted.Silence;

    /// <summary>
    /// The change of the failover time to propose now, or null. The longest time of all files applies, since each replica derives its
    /// election timeout from its own, and leases should outlast an election.
    /// </summary>
    public SetFailoverTime? DecideFailoverTime(ClusterState state, Func<Membership> members, TimeSpan now)
    {
        if (_asked.Count == 0)
            return null;
        FailoverTimes times = state.FailoverTimes;
        if (_changeSeen.Entry != times.Since)
            _changeSeen = (times.Since, now);
        FailoverTime wanted = FailoverTime.Shortest;
        foreach ((MemberId member, FailoverTime configured) in _configured)
        {
            if (_answeredAt <= _asked[member].At + ConfiguredLifetime)
                wanted = FailoverTime.Max(wanted, configured);
        }

        if (wanted != times.Granted)
            return wanted.Wait > times.Granted.Wait || KnowsAllFiles(members(), now) ? new SetFailoverTime(wanted) : null;
        return wanted != times.InForce && now > _changeSeen.At + times.InForce.Wait ? new SetFailoverTime(wanted, times.Since) : null;
    }

    /// <summary>A replica that restarts during an election has not told the new leader its time yet.</summary>
    private bool KnowsAllFiles(Membership members, TimeSpan now) =>
        now > _leadsSince + ConfiguredLifetime || members.Voters.All(_configured.ContainsKey);

    private void FollowTimes(ClusterState state)
    {
        _times = state.FailoverTimes;
        if (_times.InForce.Wait < _earlierWait)
            _earlierWait = _times.InForce.Wait;
    }
}
