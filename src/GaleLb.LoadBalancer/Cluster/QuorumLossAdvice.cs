using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Tells the operator of a replica without a quorum how to go on.</summary>
internal static class QuorumLossAdvice
{
    /// <summary>Longer than an election, and than the first introductions after a start.</summary>
    private static readonly TimeSpan After = TimeSpan.FromSeconds(3);

    /// <summary>Returns null unless this replica is a member that reaches too few voters.</summary>
    public static string? Of(ReplicaStatus status, PeerNetwork network, LeaderContact contact)
    {
        if (status.LeaderContact || status.DirectoryEmpty || contact.Age < After || status.Membership.Find(status.Self) is not { } self)
            return null;
        Membership members = status.Membership;
        int reached = members.Voters.Count(voter => voter == status.Self || IsRunning(voter, network));
        return reached >= members.Quorum ? null
            : $"no quorum: {self.Address} reaches {reached} of {members.Voters.Length} voters, and {members.Quorum} are needed. Start the "
            + "others; if they or their data are lost for good, run there: galectl cluster recover";
    }

    /// <summary>Whether a member answers, also if it is refused.</summary>
    public static bool IsRunning(MemberId member, PeerNetwork network) =>
        network.Directory.Find(member) is { } peer && network.IsReachable(peer);
}
