using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Transfers leadership from a witness to a balancer. A witness must be able to lead, since after a failure it may be the only member with
/// all committed entries. But while a balancer leads, the loss of the witness disturbs nobody.
/// </summary>
internal sealed class WitnessLeadership(
    IReplica replica, PeerDirectory directory, ClusterMachine machine, TimeProvider time, ILogger<WitnessLeadership> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(250), time, log, Work.Nodes)
{
    /// <summary>Until then, the service addresses of a failed replica have moved. A transfer in between would delay that.</summary>
    private static readonly TimeSpan DelayMin = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Each attempt can interrupt leadership, and a balancer that cannot lead, for instance with a full disk, may stay so for long.
    /// </summary>
    private static readonly TimeSpan DelayMax = TimeSpan.FromMinutes(10);

    private TimeSpan _delay = DelayMin;
    private long? _since;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        if (status.Role != RaftRole.Leader)
        {
            _since = null;
            return;
        }
        _since ??= Time.GetTimestamp();
        // The state of a new cluster comes from the file of a balancer.
        if (machine.State.IsBootstrapped && Time.GetElapsedTime(_since.Value) < _delay)
            return;
        if (MembershipService.Successor(status, directory) is not { IsNone: false } successor || directory.IsWitness(successor))
            return;

        _since = null;
        bool isTransferred = await replica.TransferLeadershipAsync(successor, stop);
        TimeSpan backoff = 2 * _delay < DelayMax ? 2 * _delay : DelayMax;
        _delay = isTransferred ? DelayMin : backoff;
        Log.LogInformation(
            "This witness {Result} leadership to the balancer {Member}", isTransferred ? "transferred" : "could not transfer", successor);
    }
}
