using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.Consensus;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>Runs the checks of static nodes on the network of this machine.</summary>
internal sealed class CheckEnvironment(
    CheckSecrets secrets, IStatusSource replica, PeerNetwork network, IMachineSource machine, TimeProvider time) : ICheckEnvironment
{
    private readonly CheckRunner _runner = new(secrets, time);

    public CheckSecrets Secrets => _runner.Secrets;

    public WorkDelay? OwnDelay { get; } = WorkThread.Follows(time) ? Work.Checks.Delay : null;

    public double Turn
    {
        get
        {
            ReplicaStatus status = replica.Status;
            ImmutableArray<Member> members = status.Membership.Members;
            return members.IsEmpty ? 0 : (double)members.Count(member => member.Id.Value < status.Self.Value) / members.Length;
        }
    }

    public bool ReachesQuorum
    {
        get
        {
            ReplicaStatus status = replica.Status;
            // With a long failover_time, the engine itself notices an outage late.
            bool followsLeader = status is { LeaderContact: true, Role: not RaftRole.Leader } && IsReached(status.Leader);
            return followsLeader || status.Membership.Voters.Count(IsReached) >= status.Membership.Quorum;

            bool IsReached(MemberId voter) => voter == status.Self || network.IsAvailable(network.Directory.Find(voter));
        }
    }

    public bool IsOwn(IPAddress address) => machine.View.Own.Contains(address) || machine.View.Further.Contains(address);

    public Task<CheckResult> RunAsync(CheckTarget target, CancellationToken timeout) => _runner.RunAsync(target, timeout);

    public Task<MachineSigns> ListenAsync(IPAddress address, bool confirms, Task check) =>
        LifeSignListener.ListenAsync(address, confirms, check);
}
