using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Lists the members with the files that they run with, so that a new baseline locks none of them out.</summary>
internal sealed class MemberDigests(IReplica replica, FileSettings file, PeerDirectory directory, PeerHandshake introductions)
{
    /// <summary>A file that the cluster does not accept now does not become acceptable.</summary>
    public ImmutableArray<MemberDigest> List()
    {
        ClusterSettingsStatus? agreed = introductions.Agreed;
        if (agreed is not null && introductions.IsEnforced)
            agreed = introductions.WithMajority(agreed);
        return [.. replica.Status.Membership.Members.Where(member => !member.Vacant).Select(member => AcceptedDigest(member, agreed))];
    }

    /// <summary>Whether the file of a member is accepted only because a majority runs with it at present.</summary>
    public bool DependOnMajority => introductions is { IsEnforced: true, Agreed: { } logged }
        && List().Any(running => running.Digest.Length > 0 && !logged.Takes(running.Member, running.Digest));

    private MemberDigest AcceptedDigest(Member member, ClusterSettingsStatus? agreed)
    {
        string? digest = member.Id == replica.Self ? file.Digest : directory.Find(member.Id)?.Introduction?.ConfigDigest;
        return digest is not null && agreed?.Takes(member.Id, digest) == true
            ? new MemberDigest(member.Id, digest)
            : new MemberDigest(member.Id, "");
    }
}
