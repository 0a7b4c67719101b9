using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Local;

/// <summary>
/// The digests of the configurations that the cluster accepts: the baseline and, during a rolling change, the staged one.
/// </summary>
/// <param name="Since">The log index of the last change. The newer of two values is valid.</param>
/// <param name="Staged">Empty if nothing is staged.</param>
internal sealed record ClusterSettingsStatus(LogIndex Since, string Baseline, string Staged)
{
    public bool Takes(string digest) => digest == Baseline || (Staged.Length > 0 && digest == Staged);

    /// <summary>Null before the cluster is bootstrapped, and while it has only a part of the first file's settings.</summary>
    public static ClusterSettingsStatus? Of(ClusterState state) => state.IsBootstrapped && !state.IsBootstrapIncomplete
        ? new ClusterSettingsStatus(
            state.SettingsLastChange, SettingsDigest.Of(state.Baseline),
            state.Staged is { } staged ? SettingsDigest.Of(staged.Settings) : "")
        : null;

    /// <summary>The digests that another replica reports; null if it has no cluster yet.</summary>
    public static ClusterSettingsStatus? Of(Introduction theirs) => theirs.BaselineDigest.Length > 0
        ? new ClusterSettingsStatus(new LogIndex(theirs.SettingsIndex), theirs.BaselineDigest, theirs.StagedDigest)
        : null;

    public static ClusterSettingsStatus? Later(ClusterSettingsStatus? one, ClusterSettingsStatus? other) =>
        one is null || (other is not null && other.Since > one.Since) ? other : one;
}
