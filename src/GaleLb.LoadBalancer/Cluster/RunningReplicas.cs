using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Platform;
using GaleLb.Rpc.V1;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Cluster;

/// <param name="Obstacle">Why it does not work together with this replica, as a sentence; null if no reason is known.</param>
internal sealed record RunningReplica(string Address, string? Obstacle);

/// <summary>
/// Finds the other replicas that may still belong to this replica's cluster. One whose port accepts connections is not gone, unless it
/// shows that it is empty or of another cluster. This replica may have missed changes of members, so it does not look only at members.
/// </summary>
internal static class RunningReplicas
{
    public static RunningReplica[] Find(ReplicaStatus status, PeerNetwork network)
    {
        IEnumerable<RunningReplica> unknown = network.UnknownMembers.Ahead(status).Select(address => new RunningReplica(
            address,
            $"{address} says that it is a member with a newer log, but this replica does not know it. If it was added while this replica "
            + "was away, add it to load_balancer_quorum.addresses here and restart this replica"));
        IEnumerable<RunningReplica> known = network.Directory.All.Select(peer => Judge(peer, status, network)).OfType<RunningReplica>();
        return [.. known.Concat(unknown).DistinctBy(r => r.Address).OrderBy(r => r.Address, NaturalOrder.Instance)];
    }

    /// <summary>The known obstacles as sentences that follow another one; empty if there are none.</summary>
    public static string Obstacles(RunningReplica[] running) =>
        string.Concat(running.Where(replica => replica.Obstacle is not null).Select(replica => $". {replica.Obstacle}"));

    private static RunningReplica? Judge(PeerRecord peer, ReplicaStatus status, PeerNetwork network)
    {
        // Each failed call makes a peer unreachable until its own next one.
        bool isHeard = network.IsReachable(peer) || network.IsOneWay(peer);
        if (peer.Introduction is not { } theirs || !isHeard)
            return peer.Obstacle is null ? null : new RunningReplica(peer.Address, peer.Obstacle);
        bool isMember = status.Membership.Find(peer.Id) is not null;
        if (network.HasAnotherLog(theirs))
        {
            // A member keeps its id when it is recovered, and then uses the service addresses.
            return isMember ? new RunningReplica(peer.Address, Recovered(peer.Address, theirs)) : null;
        }
        if (isMember)
        {
            string? cause = peer.Obstacle ?? Removal(peer.Address, theirs, status) ?? Refusal(peer);
            return new RunningReplica(peer.Address, cause ?? network.FindObstacle(peer));
        }
        if (theirs.Empty)
            return null;
        if (theirs.IsAheadOf(status))
        {
            string ahead = $"{peer.Address} has a newer log, so this replica may have missed a change of members";
            return new RunningReplica(peer.Address, Removal(peer.Address, theirs, status) ?? Refusal(peer) ?? ahead);
        }
        return status.Membership.Find(peer.Address) is { Vacant: false } member
            ? new RunningReplica(peer.Address, $"{peer.Address} has a log, but not that of member '{member.Id}'")
            : null;
    }

    private static string Recovered(string address, Introduction theirs) =>
        $"{address} goes on as the new cluster {theirs.NamedCluster():x16}: to let this replica join, {StorageAdvice.SaveFirst}, and "
        + "then empty its data_directory";

    private static string? Removal(string address, Introduction theirs, ReplicaStatus status) =>
        theirs.Members.Count > 0 && theirs.IsAheadOf(status) && !theirs.HasMember(status.Self)
            ? $"{address} has a newer log, by which this replica is no member"
            : null;

    private static string? Refusal(PeerRecord peer) => peer.Refusal is null ? null : $"{peer.Address} is refused: {peer.Refusal}";
}
