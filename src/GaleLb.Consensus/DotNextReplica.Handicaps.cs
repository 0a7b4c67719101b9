using GaleLb.Consensus.Wire;
using GaleLb.State.Log;

namespace GaleLb.Consensus;

/// <content>Finds the <see cref="Handicaps"/> of members, by which <see cref="ReplicaStatus.FindSuccessor"/> ranks them.</content>
public sealed partial class DotNextReplica
{
    private Handicaps OwnHandicaps => HandicapsOf(Self, OwnState);

    private bool HasFailingCalls
    {
        get
        {
            Membership members = _inForce;
            int reached = 0;
            foreach (MemberId voter in members.Voters)
            {
                if (voter == Self || Calls.Transport.ExchangesCalls(voter))
                    reached++;
            }

            return reached < members.Quorum;
        }
    }

    private Handicaps HandicapsOf(ClusterPeer member)
    {
        bool keepsUp = member.Applied.CurrentAt is { } at && IsFresh(at);
        return HandicapsOf(member.Member.Id, member.Reported) | (keepsUp ? Handicaps.None : Handicaps.Behind);
    }

    private Handicaps HandicapsOf(MemberId member, SenderState reported)
    {
        Handicaps handicaps = Calls.Transport.HandicapsOf(member);
        if (reported.IsDiskFull)
            handicaps |= Handicaps.FullDisk;
        if (reported.HasFailingCalls)
            handicaps |= Handicaps.FailingCalls;
        return handicaps;
    }
}
