using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// Explains a replica that was restored with its file from the time when it was alone. It refuses the others and leads itself. Nothing
/// proves their claims, so only the operator can end that.
/// </summary>
internal static class OldImageAdvice
{
    /// <summary>Returns cause and remedy if this replica seems to be the restored one; otherwise null.</summary>
    public static string? OfThisReplica(ReplicaStatus status, PeerNetwork network) =>
        network.UnknownMembers.BesideSingleVoter(status) is [_, ..] others
            ? $"this replica leads alone, but it is a member by the log of {Finding.Some(others)}. If it was restored from an image from "
                + "before the cluster grew, copy the present lb.toml here and restart gale-lb. If you removed the others, stop them"
            : null;

    /// <summary>Returns cause and remedy if another member seems to be the restored one; otherwise null.</summary>
    public static string? OfAnotherReplica(PeerDirectory directory) =>
        directory.All.FirstOrDefault(peer => peer is { Obstacle: not null, DeniesMembership: true }) is { } other
            ? $"the member {other.Address} does not know this replica. If it was restored from an image from before the cluster grew, it "
                + "leads alone: copy the present lb.toml there and restart gale-lb"
            : null;
}
