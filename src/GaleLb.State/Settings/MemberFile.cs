using GaleLb.State.Log;

namespace GaleLb.State.Settings;

/// <summary>
/// The configuration file of a member, once the baseline has changed without it. With enforce_single_configuration, this member may use
/// the file of <paramref name="Running"/> or that of <paramref name="Taken"/>, besides the baseline.
/// </summary>
/// <param name="Running">The digest of the file that the member ran with at the last change; empty if it is not known.</param>
/// <param name="Taken">The member's file as the cluster last took it. A reload applies the differences from it.</param>
public sealed record MemberFile(MemberId Member, string Running, ClusterSettings Taken)
{
    /// <summary>Far more than a cluster has.</summary>
    public const int MembersMax = 256;
}
