using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Lists the members with the files that they run with, so that a new baseline locks none of them out.</summary>
internal sealed class MemberDigests(
    IReplica replica, StateStore store, FileSettings file, PeerDirectory directory, PeerHandshake introductions)
{
    /// <summary>A file that the cluster does not accept now does not become acceptable.</summary>
    public ImmutableArray<MemberDigest> List()
    {
        ClusterSettingsStatus? agreed = introductions.Agreed;
        if (agreed is not null && introductions.IsEnforced)
            agreed = introductions.WithMajority(agreed);
        return [.. replica.Status.Membership.Members.Where(member => !member.Vacant).Select(member => AcceptedDigest(member, agreed))];
    }

    /// <inheritdoc cref="PeerHandshake.IsEnforced"/>
    public bool IsEnforced => introductions.IsEnforced;

    /// <summary>Whether the file of a member is accepted only because a majority runs with it at present.</summary>
    public bool DependOnMajority => introductions is { IsEnforced: true, Agreed: { } logged }
        && List().Any(running => running.Digest.Length > 0 && !logged.Takes(running.Member, running.Digest));

    private MemberDigest AcceptedDigest(Member member, ClusterSettingsStatus? agreed)
    {
        string? digest = member.Id == replica.Self ? file.Digest : FindNewDigest(member.Id);
        return digest is not null && agreed?.Takes(member.Id, digest) == true
            ? new MemberDigest(member.Id, digest)
            : new MemberDigest(member.Id, "");
    }

    /// <summary>
    /// Returns the digest in another member's last introduction; null to keep what the log has. The member may have reloaded since, and an
    /// outdated digest would replace the one that it runs with, so that it would refuse its clients.
    /// </summary>
    private string? FindNewDigest(MemberId member)
    {
        if (directory.Find(member)?.Introduction is not { } theirs || introductions.Agreed is not { } logged)
            return null;
        MemberFile? known = store.State.MemberFiles.GetValueOrDefault(member);
        bool isRecorded = known?.Running == theirs.ConfigDigest;
        bool isTaken = known is not null && ListedSettings.DigestOf(known.Taken) == theirs.ConfigDigest;
        // A member that is accepted only by the baseline or the staged file needs its record before these change.
        bool needsRecord = logged.Takes(theirs) && !isTaken;
        bool isOutdated = theirs.MemberFilesIndex < logged.MemberFilesSince.Value && !needsRecord;
        return isRecorded || isOutdated ? null : theirs.ConfigDigest;
    }
}
