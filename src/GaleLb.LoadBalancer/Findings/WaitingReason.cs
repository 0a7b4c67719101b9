using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Explains why a replica waits for others, and what helps.</summary>
internal static class WaitingReason
{
    /// <summary>
    /// The consensus engine only knows that it hears no other replica, and recommends to add this one to a cluster. That does not help if
    /// they refuse each other, if they are too old, or if this machine is a copy.
    /// </summary>
    public static BootstrapStatus Of(ReplicaParts parts)
    {
        ReplicaStatus status = parts.Replica.Status;
        if (status.LeaderContact)
            return status.Bootstrap;
        string own = parts.Identity.Address;
        if (status.Membership.Find(status.Self)?.Address is { } original && original != own)
            return Copy(own, original);
        PeerRecord[] refusing = [.. parts.Network.Directory.All.Where(
            peer => peer.Refusal is not null && parts.Network.IsReachable(peer))];
        if (refusing.FirstOrDefault(peer => peer.Id == status.Self) is { } twin)
            return Copy(own, twin.Address);
        if (refusing.Select(peer => peer.Introduction is { } theirs ? PeerHandshake.FloorObstacle(theirs) : null)
            .FirstOrDefault(obstacle => obstacle is not null) is { } tooOld)
        {
            return new BootstrapStatus(true, tooOld);
        }

        return status.Bootstrap.Waiting && refusing.Length > 0
            ? new BootstrapStatus(true, refusing[0].Refusal!)
            : parts.Network.ExplainBootstrap(status);
    }

    private static BootstrapStatus Copy(string own, string other) => new(
        true,
        $"{own} and {other} have the same member id: one is a copy of the other machine. To make the copy a new replica, "
        + $"{StorageAdvice.SaveFirst}, empty data_directory and start it again");
}
