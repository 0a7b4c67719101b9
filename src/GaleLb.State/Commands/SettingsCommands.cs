using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.State.Commands;

/// <summary>A member of the cluster, and the digest of the accepted file that it runs with; empty if that is not known.</summary>
public sealed record MemberDigest(MemberId Member, string Digest);

/// <summary>
/// Replaces the baseline at once, although the files of the members stay as they are. Requires state version
/// <see cref="StateVersions.AppliedFiles"/>.
/// </summary>
/// <param name="Members">All members. Their files stay acceptable for them.</param>
public abstract record BaselineChange(CommandKind Kind, ClusterSettings Settings, ImmutableArray<MemberDigest> Members) : Command(Kind);

/// <summary>Makes the services, nodes, sources and health settings those of a file, or changes nothing.</summary>
/// <param name="Prune">Whether to remove what commands have added.</param>
public sealed record ApplySettings(ClusterSettings Settings, ImmutableArray<MemberDigest> Members, bool Prune, Overrides Overrides)
    : BaselineChange(CommandKind.ApplySettings, Settings, Members)
{
    internal override Command WithoutCircumstances() => this with { Members = [] };
}

/// <summary>Takes the changes of a member's own file. The member has merged them with the cluster's settings.</summary>
/// <param name="Settings">The baseline with the changes. What it no longer has is removed.</param>
/// <param name="File">The member's file. Its next reload is compared with it.</param>
/// <param name="Edited">The services and nodes that the file adds or changes, with what commands have changed in their other keys.</param>
public sealed record ReloadSettings(
    ClusterSettings Settings, ImmutableArray<MemberDigest> Members, MemberId Member, ClusterSettings File, ClusterSettings Edited)
    : BaselineChange(CommandKind.ReloadSettings, Settings, Members)
{
    /// <summary>Whether it takes back a pending change. Requires state version <see cref="StateVersions.EditsOnce"/>.</summary>
    public bool IsWithdrawal { get; init; }

    public override CommandKind Kind => IsWithdrawal ? CommandKind.WithdrawSettings : CommandKind.ReloadSettings;
}

/// <summary>
/// Says that a member's file is as the cluster last took it, so that a start may apply later edits. Requires state version
/// <see cref="StateVersions.EditsOnce"/>.
/// </summary>
public sealed record ConfirmFile(ImmutableArray<MemberDigest> Members, MemberId Member) : Command(CommandKind.ConfirmFile);
