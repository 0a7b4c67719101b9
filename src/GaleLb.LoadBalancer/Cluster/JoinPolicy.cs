using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Access;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>A change of the membership that adds an empty replica.</summary>
/// <param name="Replaced">The member that leaves first; null if the cluster grows.</param>
internal sealed record Join(string Address, MemberId Newcomer, Member? Replaced);

/// <summary>Decides who joins with auto_join. It has no state, so the next leader completes a replacement (docs/decisions/0004).</summary>
internal static class JoinPolicy
{
    /// <summary>Returns the next change of a leader; null if there is none.</summary>
    /// <param name="listed">The addresses in its file.</param>
    /// <param name="answering">The replicas that answer its calls, with a certificate for their address.</param>
    /// <param name="invitations">Null if a file has the list. Otherwise it grows by one address at a time.</param>
    public static Join? Next(
        ReplicaStatus status, IReadOnlyList<string> listed, IEnumerable<PeerRecord> answering,
        IReadOnlyList<Invitation>? invitations = null)
    {
        Membership members = status.Membership;
        if (status.Role != RaftRole.Leader || members.Find(status.Self) is not { } own || !listed.Contains(own.Address))
            return null;
        PeerRecord[] newcomers =
            [.. answering.Where(p => p.Introduction is { Empty: true } && listed.Contains(p.Address) && members.Find(p.Id) is null)];
        // Two voters fail sooner than one, so a single one waits for both others.
        int awaited = invitations is null ? Math.Min(2, listed.Count - 1) : 2;
        if (members.Members.Length == 1 && newcomers.Count(peer => peer.Refusal is null) < awaited)
            return null;
        List<Join> possible = [];
        foreach (PeerRecord newcomer in newcomers)
        {
            if (Plan(newcomer, status, listed, invitations) is { } planned && IsOnlyChange(planned))
                possible.Add(planned);
        }

        return possible.MinBy(join => join.Replaced is not null);

        bool IsOnlyChange(Join join) => members.Members.All(member => member.Role != MemberRole.Learner || member == join.Replaced);
    }

    /// <summary>Whether the leader of this replica's cluster says that it is no member any more.</summary>
    /// <param name="heard">The introductions of the replicas with the same log.</param>
    public static bool IsRemoved(ReplicaStatus status, IEnumerable<Introduction> heard)
    {
        return !status.DirectoryEmpty && heard.Where(IsPresentLeader).Any(leader => !leader.HasMember(status.Self));

        bool IsPresentLeader(Introduction theirs) =>
            theirs.LeaderId == theirs.MemberId && theirs.Members.Count > 0 && !status.End.IsNewerThan(theirs.End());
    }

    public static bool Responds(ReplicaStatus leader, MemberId member) =>
        member == leader.Self || leader.Progress.Any(progress => progress.Id == member && progress.RecentlyActive);

    /// <summary>
    /// Returns how an empty replica can join; null if it cannot. It replaces a silent member at its own address, takes a free place, or
    /// replaces a silent member that the file does not list, or that its invitation names.
    /// </summary>
    private static Join? Plan(PeerRecord peer, ReplicaStatus status, IReadOnlyList<string> listed, IReadOnlyList<Invitation>? invitations)
    {
        Join join = new(peer.Address, peer.Id, status.Membership.Find(peer.Address));
        // The engine replaces placeholders itself, and an observer must not come back as a voter.
        if (join.Replaced is { } former)
            return former is { Vacant: false, Role: not MemberRole.Observer } && IsSilent(former) ? join : null;
        if (peer.Refusal is not null)
            return null;
        if (invitations is not null)
        {
            if (invitations.FirstOrDefault(one => one.Address == peer.Address) is not { } invitation)
                return null;
            Member? named = status.Membership.Find(invitation.Replaces);
            return named is null || IsSilent(named) ? join with { Replaced = named } : null;
        }

        Member[] counted = [.. status.Membership.Members.Where(m => m.Role != MemberRole.Observer || listed.Contains(m.Address))];
        if (counted.Length < listed.Count)
            return join;
        return Array.Find(counted, m => !listed.Contains(m.Address) && IsSilent(m)) is { } gone ? join with { Replaced = gone } : null;

        bool IsSilent(Member member) => !Responds(status, member.Id);
    }
}
