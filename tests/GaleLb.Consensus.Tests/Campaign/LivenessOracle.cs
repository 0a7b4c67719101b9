using GaleLb.State.Log;

namespace GaleLb.Consensus.Tests.Campaign;

/// <summary>
/// Requires that writes are acknowledged again within ten election timeouts, whenever a majority with complete logs and working disks can
/// talk in both directions. In the same time, a leader must notice the later term of a member.
/// </summary>
internal sealed class LivenessOracle(TestCluster cluster, IReadOnlyList<Machine> machines, FaultyNetwork network, PunctualClock clock)
{
    public const int TimeoutsMax = 10;

    private int _acknowledged = -1;
    private long _since;
    private (Term? Term, long Since) _outdated;

    /// <summary>Whether the replicas must have a leader soon.</summary>
    public bool IsDue { get; private set; }

    /// <summary>For how many election timeouts nothing was acknowledged although it was due.</summary>
    public long Waited => clock.Timeouts - _since;

    public string? Violation =>
        Waited > TimeoutsMax ? $"liveness: no write was acknowledged for {Waited} election timeouts, although a majority works"
        : _outdated.Term is { } term && clock.Timeouts - _outdated.Since > TimeoutsMax
            ? $"liveness: the leader of term {term} has ignored the later term of a member for {TimeoutsMax} election timeouts"
            : null;

    /// <summary>Called periodically with the number of acknowledged writes.</summary>
    public void Observe(int acknowledged)
    {
        if (OutdatedTerm() is var term && term != _outdated.Term)
            _outdated = (term, clock.Timeouts);
        IsDue = CanWork();
        if (IsDue && acknowledged == _acknowledged)
            return;
        _acknowledged = acknowledged;
        _since = clock.Timeouts;
    }

    /// <summary>Returns the term of a leader that can talk to a member with a later one; null if there is none.</summary>
    private Term? OutdatedTerm()
    {
        (TestCluster.Node Node, ReplicaStatus Status)[] able =
            [.. cluster.Running.Where(n => network.IsCalm && machines[n.Number].DiskFaults == 0).Select(n => (n, n.Replica.Status))];
        return able.Where(leader => leader.Status.Role == RaftRole.Leader && able.Any(
                m => m.Status.Term > leader.Status.Term && leader.Status.Membership.IsVoter(m.Status.Self) && AreConnected([leader, m])))
            .Select(leader => (Term?)leader.Status.Term).FirstOrDefault();
    }

    private bool CanWork()
    {
        if (!network.IsCalm)
            return false;
        (TestCluster.Node Node, ReplicaStatus Status)[] running = [.. cluster.Running.Select(n => (n, n.Replica.Status))];
        Membership[] memberships = [.. running.Select(r => r.Status.Membership).Where(m => !m.IsEmpty).Distinct()];
        (TestCluster.Node Node, ReplicaStatus Status)[] able = [.. running.Where(
            r => machines[r.Node.Number].DiskFaults == 0 && !r.Node.Replica.Fatal.IsCompleted)];
        // Without a log, replicas wait for one that may have it, and for one whose log is damaged.
        if (memberships.Length == 0)
            return able.Length == machines.Count && Array.TrueForAll(able, r => r.Status.DirectoryEmpty) && AreConnected(able);
        ReplicaStatus newest = running.Select(r => r.Status).MaxBy(status => (status.LastTerm, status.LastIndex))!;
        for (int subset = 1; subset < 1 << able.Length; subset++)
        {
            var group = able.Where((_, position) => (subset & (1 << position)) != 0).ToArray();
            // Empty replicas wait for one that has a log (docs/decisions/0004).
            if (Array.TrueForAll(group, r => r.Status.DirectoryEmpty) || !AreConnected(group))
                continue;
            ReplicaStatus[] statuses = [.. group.Select(r => r.Status)];
            if (Array.TrueForAll(memberships, m => CanElect(m, statuses)) || CanBeElected(newest, statuses))
                return true;
        }

        return false;
    }

    /// <summary>The replica with the newest log gets every vote, whatever members the others know (Raft thesis, section 4.1).</summary>
    private static bool CanBeElected(ReplicaStatus newest, ReplicaStatus[] group) =>
        group.Any(s => s.Self == newest.Self && s.Loss == LogLoss.None && s.Membership.IsVoter(s.Self))
        && CanElect(newest.Membership, group);

    /// <summary>The vote of a member that may have lost entries counts only if all agree (docs/decisions/0009).</summary>
    private static bool CanElect(Membership membership, IEnumerable<ReplicaStatus> group)
    {
        LogLoss[] votes = [.. group.Where(s => membership.IsVoter(s.Self)).Select(s => s.Loss)];
        return votes.Count(loss => loss == LogLoss.None) >= membership.Quorum
            || (votes.Length == membership.Voters.Length && !votes.Contains(LogLoss.Certain));
    }

    private bool AreConnected((TestCluster.Node Node, ReplicaStatus Status)[] group) =>
        Array.TrueForAll(group, a => Array.TrueForAll(group, b => network.IsOpen(a.Node.Number, b.Node.Number)));
}
