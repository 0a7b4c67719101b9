using System.Collections.Immutable;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Local;

/// <summary>
/// The digests of the configurations that the cluster accepts: the baseline, the staged one during a rolling change, and for each member
/// the file that it had when the baseline changed without it.
/// </summary>
/// <param name="Since">The log index of the last change of the first two. The newer of two values is valid.</param>
/// <param name="Staged">Empty if nothing is staged.</param>
internal sealed record ClusterSettingsStatus(LogIndex Since, string Baseline, string Staged)
{
    public ImmutableArray<MemberDigest> MemberFiles { get; init; } = [];

    /// <summary>The log index of the last change of <see cref="MemberFiles"/>.</summary>
    public LogIndex MemberFilesSince { get; init; }

    public bool Takes(MemberId member, string digest)
    {
        bool isStaged = Staged.Length > 0 && digest == Staged;
        return digest == Baseline || isStaged || MemberFiles.Contains(new MemberDigest(member, digest));
    }

    public bool Takes(Introduction theirs) => Takes(new MemberId(theirs.MemberId), theirs.ConfigDigest);

    /// <summary>Null before the cluster is bootstrapped, and while it has only a part of the first file's settings.</summary>
    public static ClusterSettingsStatus? Of(ClusterState state)
    {
        if (!state.IsBootstrapped || state.IsBootstrapIncomplete)
            return null;
        return new ClusterSettingsStatus(
            state.SettingsLastChange, ListedSettings.DigestOf(state.Baseline),
            state.Staged is { } staged ? ListedSettings.DigestOf(staged.Settings) : "")
        {
            MemberFiles =
            [
                .. state.MemberFiles.Values.SelectMany(file => new[] { file.Running, ListedSettings.DigestOf(file.Taken) }
                    .Where(digest => digest.Length > 0).Distinct().Select(digest => new MemberDigest(file.Member, digest))),
            ],
            MemberFilesSince = state.MemberFilesLastChange,
        };
    }

    /// <summary>The digests that another replica reports; null if it has no cluster yet.</summary>
    public static ClusterSettingsStatus? Of(Introduction theirs) => theirs.BaselineDigest.Length > 0
        ? new ClusterSettingsStatus(new LogIndex(theirs.SettingsIndex), theirs.BaselineDigest, theirs.StagedDigest)
        {
            MemberFiles = [.. theirs.MemberFiles.Select(file => new MemberDigest(new MemberId(file.MemberId), file.Digest))],
            MemberFilesSince = new LogIndex(theirs.MemberFilesIndex),
        }
        : null;

    public static ClusterSettingsStatus? Later(ClusterSettingsStatus? one, ClusterSettingsStatus? other)
    {
        if (one is null || other is null)
            return one ?? other;
        bool isOtherLater = other.Since == one.Since ? other.MemberFilesSince > one.MemberFilesSince : other.Since > one.Since;
        return isOtherLater ? other : one;
    }

    public void WriteTo(Introduction own)
    {
        (own.BaselineDigest, own.StagedDigest, own.SettingsIndex) = (Baseline, Staged, Since.Value);
        own.MemberFiles.AddRange(MemberFiles.Select(file => new MemberFileDigest { MemberId = file.Member.Value, Digest = file.Digest }));
        own.MemberFilesIndex = MemberFilesSince.Value;
    }
}
