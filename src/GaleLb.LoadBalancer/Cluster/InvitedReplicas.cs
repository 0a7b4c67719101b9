using GaleLb.Consensus;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Access;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// Gives <see cref="AutoJoin"/> the list that files with machine_only lack: the members and the invitations of the log. Only its rounds
/// call this class.
/// </summary>
internal sealed class InvitedReplicas(IStateSource store, CommandProposer proposer, ILogger<InvitedReplicas> log)
{
    /// <summary>About ten minutes. A machine that waits for another one may reboot meanwhile.</summary>
    internal const int SilentRoundsMax = 600;

    /// <summary>Outlasts the time in which a new leader takes all members for active.</summary>
    internal const int ReturnedRoundsMax = 5;

    private Dictionary<Invitation, int> _silentRounds = [];
    private Dictionary<Invitation, int> _returnedRounds = [];

    public IReadOnlyList<Invitation> Invitations => store.State.Invitations;

    public string[] List(Membership members) =>
        [.. members.Members.Select(member => member.Address).Union(Invitations.Select(invitation => invitation.Address))];

    /// <summary>Makes sure that an address stays listed once its member has left. Returns false if that is not confirmed.</summary>
    public async Task<bool> KeepListedAsync(Join join, CancellationToken stop)
    {
        ClusterState state = store.State;
        bool isInvited = state.Invitations.Any(invitation => invitation.Address == join.Address);
        if (join.Replaced is null || isInvited || state.StateVersion < StateVersions.JoinTokens)
            return true;
        return await ProposeAsync(new InviteReplica(new(join.Address, join.Replaced.Id, Source: null), Token: null), stop);
    }

    /// <summary>As the leader, ends invitations whose replica has joined or stays silent, or whose replaced member is back.</summary>
    public async Task EndAsync(ReplicaStatus status, IReadOnlyList<PeerRecord> answering, CancellationToken stop)
    {
        IEnumerable<Invitation> invitations = status.Role == RaftRole.Leader ? store.State.Invitations : [];
        _silentRounds = invitations.ToDictionary(one => one, one => Waits(one) ? 0 : _silentRounds.GetValueOrDefault(one) + 1);
        _returnedRounds = invitations.ToDictionary(
            one => one, one => JoinPolicy.Responds(status, one.Replaces) ? _returnedRounds.GetValueOrDefault(one) + 1 : 0);
        foreach ((Invitation invitation, int rounds) in _silentRounds)
        {
            bool isNeedless = _returnedRounds[invitation] > ReturnedRoundsMax;
            if (isNeedless)
                log.LogWarning("Member {Member} responds again, so {Address} does not replace it", invitation.Replaces, invitation.Address);
            if (rounds > SilentRoundsMax)
                log.LogWarning("No empty replica answers at {Address}, so its invitation ends", invitation.Address);
            if (isNeedless || rounds > SilentRoundsMax || IsFulfilled(invitation, status.Membership))
                await ProposeAsync(new EndInvitation(invitation), stop);
        }

        bool Waits(Invitation invitation) => answering.Any(peer => peer.Address == invitation.Address && peer.Introduction?.Empty == true);
    }

    private static bool IsFulfilled(Invitation invitation, Membership members) =>
        members.Find(invitation.Address) is not null && members.Find(invitation.Replaces) is null;

    private async Task<bool> ProposeAsync(Command command, CancellationToken stop) =>
        await proposer.ProposeDecisionAsync(new CommandEnvelope(command), DecisionTexts.General, log, stop) is { IsOk: true };
}
