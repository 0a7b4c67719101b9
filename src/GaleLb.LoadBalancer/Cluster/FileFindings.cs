using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Rules;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Says how this replica's file differs from its process and from the cluster, and what to do about it.</summary>
internal sealed class FileFindings(FileOnDisk onDisk)
{
    private const int KeysShownMax = 12;
    private const int RemovalsShownMax = 5;

    private static readonly string Update = $"To update the file: {ReplicaAdvice.Here.UpdateFile}";

    /// <summary>They only say how a replica becomes a member. The log has the members afterwards.</summary>
    private static readonly string[] KeysForJoining = ["load_balancer_quorum.addresses", "load_balancer_quorum.join_only"];

    /// <param name="failure">Why the last reload has failed; null if it has not, or if the cluster has got its edits since.</param>
    public IEnumerable<Finding> FindInProcess(LoadBalancerOptions started, string? failure, bool isMember)
    {
        if (onDisk.Errors.Count > 0)
        {
            string message = $"the configuration file has errors, so a reload or a restart fails: {onDisk.Errors[0].WithoutValues()}";
            yield return new(FindingCode.FileInvalid, message);
        }
        else if (failure is not null)
        {
            yield return new(FindingCode.FileInvalid, $"the last reload of {onDisk.Path} failed: {failure}");
        }

        ImmutableArray<string> own = OwnSections.Differences(started, onDisk.Options).RemoveRange(isMember ? KeysForJoining : []);
        if (!own.IsEmpty)
        {
            string message = $"{onDisk.Path} has changes that need a restart (`{ReplicaAdvice.Here.Restart}`): {List(own)}";
            yield return new(FindingCode.FileNotApplied, message) { Severity = Severity.Risk };
        }
    }

    public IEnumerable<Finding> FindInCluster(FileComparison file, ClusterState state)
    {
        if (state.Staged is not { } staged || ListedSettings.DigestOf(staged.Settings) != ListedSettings.DigestOf(onDisk.Settings))
            return FindDifferences(file);
        CommandAnswer trial = CommandRules.Apply(state, state.AppliedIndex.Next(), new(new SwitchSettings(staged.Index))).Answer;
        return Finding.Each(
            FindingCode.FileNotApplied,
            trial.IsOk ? null : $"{onDisk.Path} is staged, but cannot take effect: {DescribeRefusal(trial, "config stage")}");
    }

    /// <param name="command">The command of galectl that has the option which overrides the refusal.</param>
    public string DescribeRefusal(CommandAnswer refusal, string command) =>
        OverrideNames.Find(refusal.Field) is not Overrides.None and var needed
            ? $"{refusal.Message} (`galectl {command} {needed.Option()} {onDisk.Path}`)"
            : $"{refusal.Field}: {refusal.Message}";

    private IEnumerable<Finding> FindDifferences(FileComparison file)
    {
        HashSet<string> edited = [.. file.Edits.SelectMany(change => change.Paths)];
        ILookup<bool, string> keys = file.FindDifferences().ToLookup(edited.Contains);
        if (keys[true].Any())
        {
            string apply = $"`{ReplicaAdvice.Here.Reload}`";
            if (Finding.Some(file.FindRemovals().Select(edit => $"{edit.Kind} {edit.Entry.Name}"), RemovalsShownMax) is [_, ..] removed)
                apply += $" (this removes {removed} from the whole cluster)";
            string former =
                $"{onDisk.Path} is an earlier file, as after a rollback of this machine. {Update}. Only if you want the earlier "
                + $"settings back: {apply}. It differs in {List(keys[true])}";
            yield return file.IsFormer
                ? new(FindingCode.FileOutdated, former) { Severity = Severity.Risk }
                : new(
                    FindingCode.FileNotApplied,
                    $"{onDisk.Path} has changes that are not in effect: {List(keys[true])}. To apply them: {apply}");
        }

        if (keys[false].Any())
        {
            yield return new(
                FindingCode.FileOutdated,
                $"the cluster has changed since it read {onDisk.Path}, and differs from it in {List(keys[false])}. {Update}. "
                + $"To undo the changes: `galectl apply {onDisk.Path}`");
        }
    }

    private static string List(IEnumerable<string> keys) => Finding.Some(keys, KeysShownMax);
}
