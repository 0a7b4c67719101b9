using GaleLb.State.Log;

namespace GaleLb.Consensus.Bootstrapping;

/// <summary>
/// Finds the replicas that the leader adds without an operator (docs/decisions/0004): those with an empty data directory at the address of
/// a placeholder member. Pure: takes introductions and applied memberships.
/// </summary>
public sealed class VacantMembers
{
    private readonly SortedDictionary<string, PeerIntroduction> _introduced = new(StringComparer.Ordinal);

    /// <summary>
    /// Addresses whose placeholder member was removed, so that the replica there can join. Every member derives them from the log, so that
    /// a new leader can complete the change.
    /// </summary>
    private readonly SortedSet<string> _open = new(StringComparer.Ordinal);

    /// <summary>The newest membership that is committed.</summary>
    public Membership Applied { get; private set; } = Membership.Empty;

    /// <summary>Records the introduction of a replica. It replaces an earlier one from the same address.</summary>
    public void Introduced(PeerIntroduction peer) => _introduced[peer.Address] = peer;

    public void Apply(Membership membership)
    {
        foreach (Member before in Applied.Members)
        {
            if (before.Vacant && membership.Find(before.Id) is null)
                _open.Add(before.Address);
        }

        foreach (Member member in membership.Members)
            _open.Remove(member.Address);
        Applied = membership;
    }

    /// <summary>
    /// Returns the next membership: without a placeholder member, or with the replica that takes its place. Null if there is nothing to do.
    /// </summary>
    public Membership? Next(Membership present)
    {
        foreach (Member member in present.Members)
        {
            if (member.Vacant && ReplicaAt(member.Address, present) is not null)
                return present.Without(member.Id);
        }

        foreach (string address in _open)
        {
            if (ReplicaAt(address, present) is { } peer)
                return present.With(new Member(peer.Id, address, MemberRole.Learner));
        }

        return null;
    }

    private PeerIntroduction? ReplicaAt(string address, Membership present)
    {
        if (_introduced.GetValueOrDefault(address) is not { Empty: true, Id.IsNone: false } peer)
            return null;
        bool isMember = present.Find(peer.Id) is not null;
        return isMember ? null : peer;
    }
}
