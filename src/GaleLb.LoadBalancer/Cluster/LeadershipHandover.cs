using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Transfers leadership from a replica with <see cref="Handicaps"/>, once another voter has ranked better for some time. Such a replica
/// must be able to lead, since after a failure it may be the only one with all committed entries. The engine itself makes way for better
/// disks.
/// </summary>
internal sealed class LeadershipHandover(
    ILeadership replica, IStateSource store, LatestFitness fitness, TimeProvider time, ILogger<LeadershipHandover> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(250), time, log, Work.Nodes)
{
    /// <summary>Until then, the service addresses of a failed replica have moved. A transfer in between would delay that.</summary>
    private static readonly TimeSpan DelayMin = TimeSpan.FromSeconds(5);

    /// <summary>Each attempt can interrupt leadership, and a voter that cannot lead may stay so for long.</summary>
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(10);

    /// <summary>The same while clients fail because the leader misses their only server. Other clients may still be served.</summary>
    private static readonly TimeSpan OutageDelayMax = TimeSpan.FromSeconds(20);

    /// <summary>After this time without an attempt, the next one is about a new fault.</summary>
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromHours(1);

    /// <summary>An outage has a delay of its own, because it must not wait for the back-off of lesser faults.</summary>
    private TimeSpan _delay = DelayMin, _outageDelay = DelayMin;
    private long _triedAt;

    /// <summary>Since when another voter ranks better; null if none does.</summary>
    private long? _since;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (!replica.IsLeading || FindBetter(replica.Status) is not var (own, successor))
        {
            _since = null;
            return;
        }

        _since ??= Time.GetTimestamp();
        if (Time.GetElapsedTime(_triedAt) >= ForgetAfter)
            _delay = _outageDelay = DelayMin;
        // The state of a new cluster comes from the file of a balancer.
        bool isUrgent = own.HasFlag(Handicaps.Witness) && !store.State.IsBootstrapped;
        TimeSpan delay = own.HasFlag(Handicaps.MissesOnlyServer) ? _outageDelay : _delay;
        // Replicas that have just met lack reports of each other, so only a handicap that has lasted is a cause.
        if (Time.GetElapsedTime(_since.Value) >= delay)
            await TransferAsync(own, successor, stop);
        else if (isUrgent)
            await TransferAsync(Handicaps.Witness, successor, stop);
    }

    private static (Handicaps Own, MemberProgress Successor)? FindBetter(ReplicaStatus status)
    {
        Handicaps own = status.Progress.FirstOrDefault(member => member.Id == status.Self)?.Handicaps ?? Handicaps.None;
        if (own is Handicaps.None or Handicaps.FullDisk)
            return null;
        return status.FindSuccessor() is { } best && best.Handicaps < own ? (own, best) : null;
    }

    private void BackOff(Handicaps own, bool isTransferred)
    {
        // Calls also fail under a load that moves with the leadership, so a transfer does not prove that they are cured.
        bool isCured = isTransferred && (own & (Handicaps.FailingCalls | Handicaps.MissesBalancer)) == Handicaps.None;
        if (own.HasFlag(Handicaps.MissesOnlyServer))
            _outageDelay = isCured ? DelayMin : Doubled(_outageDelay, OutageDelayMax);
        else
            _delay = isCured ? DelayMin : Doubled(_delay, DelayMax);

        static TimeSpan Doubled(TimeSpan delay, TimeSpan max) => 2 * delay < max ? 2 * delay : max;
    }

    private async Task TransferAsync(Handicaps own, MemberProgress successor, CancellationToken stop)
    {
        (_since, _triedAt) = (null, Time.GetTimestamp());
        string? reason = own == Handicaps.Witness ? null : fitness.Decision.RankReason;
        bool isTransferred = await replica.TransferLeadershipAsync(successor.Id, stop);
        BackOff(own, isTransferred);
        string result = isTransferred ? "transferred" : "could not transfer";
        if (own.HasFlag(Handicaps.FailingCalls))
        {
            Log.LogWarning(
                "This replica {Result} leadership to {Member}: its heartbeats reach the others, but calls between them fail. Check the MTU "
                + "and firewalls of its private network, and its load", result, successor.Id);
        }
        else if (reason is not null)
        {
            Log.LogWarning("This replica {Result} leadership to {Member}, because {Reason}", result, successor.Id, reason);
        }
        else
        {
            Log.LogInformation("This witness {Result} leadership to the balancer {Member}", result, successor.Id);
        }
    }
}
