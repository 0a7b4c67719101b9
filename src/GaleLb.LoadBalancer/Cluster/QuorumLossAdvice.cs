using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Why a replica has no leader, and how its operator goes on.</summary>
/// <param name="LacksQuorum">Whether the replica is a member that reaches too few voters.</param>
/// <param name="IsAlone">Whether no other replica of its cluster seems to run. Only then may the text advise a recovery.</param>
internal sealed record QuorumLossAdvice(string Text, bool LacksQuorum, bool IsAlone)
{
    private const string Contradicted = "this replica has another history than the leader, as after replicas were restored from images. "
        + "It sets its log aside and follows when a leader with a quorum orders that";

    private const string Disputed = "they have different histories, as after restores from images. Start all replicas. If no majority "
        + "has one history, stop all but the replica whose state you want, which then says how to go on";

    /// <summary>Longer than an election, and than the first introductions after a start.</summary>
    public static readonly TimeSpan After = TimeSpan.FromSeconds(3);

    /// <summary>
    /// The advice for a replica that cannot join; null if there is a quorum. It is part of a refusal, so it repeats no refusal.
    /// </summary>
    public string? ForOthers => this switch
    {
        { LacksQuorum: false } => null,
        { IsAlone: true } => Text,
        _ => "the cluster has no quorum here, and `galectl cluster` says why",
    };

    /// <summary>Returns null if this replica has a leader, had one a moment ago, or has no cluster yet.</summary>
    public static QuorumLossAdvice? Of(ReplicaStatus status, PeerNetwork network, LeaderContact contact, IMachineSource machine)
    {
        if (status.LeaderContact || status.DirectoryEmpty)
            return null;
        if (FindOwnCause(status, network, machine) is { } own)
            return new($"no leader: {own}", LacksQuorum: false, IsAlone: false);
        if (contact.Age < After)
            return null;
        RunningReplica[] running = RunningReplicas.Find(status, network);
        string obstacles = RunningReplicas.Obstacles(running);
        bool isAlone = running.Length == 0;
        Membership members = status.Membership;
        if (members.Find(status.Self) is not { } self)
            return new($"no leader: by its log, this replica is no member of a cluster{obstacles}", LacksQuorum: false, isAlone);
        int reached = members.Voters.Count(voter => voter == status.Self || Answers(voter, network));
        string reaches = $"{self.Address} reaches {reached} of {members.Voters.Length} voters";
        if (status.History != LogHistory.Common && reached >= members.Quorum)
            return new($"no leader: {reaches}, but {Disputed}", LacksQuorum: false, isAlone);
        if (reached >= members.Quorum)
        {
            string cause = obstacles.Length > 0 ? obstacles : ExplainSilentLeader(self, network);
            return new($"no leader: {reaches}, but hears no leader{cause}", LacksQuorum: false, isAlone);
        }
        string remedy = obstacles.Length > 0
            ? obstacles
            : $". Start the others; if they or their data are lost for good, {LastStep(isAlone)}";
        return new($"no quorum: {reaches}, and {members.Quorum} are needed{remedy}", LacksQuorum: true, isAlone);
    }

    /// <summary>Returns a cause on this machine, for which a recovery would only do harm; null if there is none.</summary>
    public static string? FindOwnCause(ReplicaStatus status, PeerNetwork network, IMachineSource machine)
    {
        if (status.IsContradicted && network.Accepted.Any(theirs => theirs.LeaderId == theirs.MemberId))
            return Contradicted;
        if (status is { DiskFailure: { } disk, UsesReserve: false })
            return $"an election needs the disks, so repair or thaw this one. {disk.TrimEnd('.')}";
        return machine.HasReplicaAddress()
            ? null
            : $"this machine no longer has the IP address of {status.Membership.Find(status.Self)?.Address ?? "this replica"}, as after a "
                + "lost DHCP lease. Give it that address again, and make it static";
    }

    private static string ExplainSilentLeader(Member self, PeerNetwork network) =>
        network.Accepted.FirstOrDefault(theirs => theirs.LeaderId == theirs.MemberId) is { } leader
            ? $". {leader.Address} leads; check that firewalls admit its connections to {self.Address}"
            : "";

    private static string LastStep(bool isAlone) => isAlone
        ? "run on the last one: `galectl cluster recover`"
        : "stop all replicas but the one with the highest raft.last_index in its status, which then says how to go on";

    /// <summary>Whether a member answers, also if it is refused.</summary>
    private static bool Answers(MemberId member, PeerNetwork network) =>
        network.Directory.Find(member) is { } peer && network.IsReachable(peer) && !network.IsOneWay(peer);
}
