using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.Consensus;
using GaleLb.Decisions.Preview;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>The result of a reload, with the lines that the log has about it.</summary>
internal sealed record ReloadResult(bool IsOk, IReadOnlyList<string> Lines);

/// <summary>
/// Watches this replica's configuration file. It warns of differences from the cluster, and applies the file's changes on request.
/// Without auto_reload, it otherwise only records that the cluster already has them, so that a later reload does not repeat them.
/// </summary>
internal sealed class FileReloader(
    FileOnDisk onDisk, FileSettings running, StateStore store, IReplica replica, CommandProposer proposer, MemberDigests members,
    PendingChanges pending, IReloadGuard guard, IRunningSecurity security, CatchUp catchUp, TimeProvider time, ILogger<FileReloader> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log, Work.Files)
{
    /// <summary>The other replicas often reload at the same time, and one change wins in each attempt.</summary>
    private const int AttemptsMax = 10;
    private const int KeysShownMax = 12;
    private const int RemovalsShownMax = 5;

    private static readonly string Update = $"To update the file: {ReplicaAdvice.Here.UpdateFile}";
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _turn = new(1);
    private volatile Finding[] _findings = [];
    private string? _failure;
    private bool _isUnapplied;
    private bool _lacksRaisedKeys;
    private long _reloadedAt;

    /// <summary>The state of the last comparison; null to compare again.</summary>
    private ClusterState? _compared;

    public IReadOnlyList<Finding> Findings => _findings;

    /// <summary>Occurs after each reload that has succeeded.</summary>
    public event Action? Reloaded;

    /// <summary>Applies what has changed in the file since the cluster last took it.</summary>
    public Task<ReloadResult> ReloadAsync(CancellationToken stop) => ReloadAsync(requiresChecks: false, stop);

    /// <summary>Does the same, but fails and withdraws a changed check or port that no node passes.</summary>
    public Task<ReloadResult> ReloadIfChecksPassAsync(CancellationToken stop) => ReloadAsync(requiresChecks: true, stop);

    private async Task<ReloadResult> ReloadAsync(bool requiresChecks, CancellationToken stop)
    {
        await Work.Files.Enter();
        await _turn.WaitAsync(stop);
        try
        {
            onDisk.Read();
            EndFinishedSecurityChange();
            foreach (ConfigurationMessage warning in onDisk.Warnings)
                Log.LogWarning("{Warning}", warning);
            List<string> lines = [];
            _failure = onDisk.Errors.Count > 0 ? string.Join("; ", onDisk.Errors) : await ApplyAsync(lines, requiresChecks, stop);
            if (_failure is null && !onDisk.Options.Programs.IsEmpty && !running.Started.Quorum.IsWitness)
                lines.Add("this machine reads exec, on_hold and on_release again; galectl addresses shows whether it passes");
            lines.AddRange(security.CompareKeys().Select(finding => finding.Message));
            foreach (string line in lines)
                Log.LogInformation("Reload of {File}: {Line}", onDisk.Path, line);
            if (_failure is not null)
                Log.LogError("Reload of {File} failed: {Reason}", onDisk.Path, _failure);
            else
                Reloaded?.Invoke();
            await CompareAsync(stop);
            return _failure is null
                ? new(true, [.. lines, .. _findings.Select(finding => finding.Message)])
                : new(false, [$"the reload of {onDisk.Path} failed: {_failure}"]);
        }
        finally
        {
            _turn.Release();
        }
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _turn.Dispose();
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        await WatchAsync(stop);
        bool isDue = _isUnapplied || (_failure is not null && Time.GetElapsedTime(_reloadedAt) >= RetryInterval);
        bool isWanted = running.Started.Quorum.AutoReload && isDue, completesUpgrade = _lacksRaisedKeys && _failure is null;
        if (!(isWanted || completesUpgrade) || !replica.Status.LeaderContact)
            return;
        (_isUnapplied, _reloadedAt) = (false, Time.GetTimestamp());
        await ReloadAsync(stop);
    }

    private async Task WatchAsync(CancellationToken stop)
    {
        await _turn.WaitAsync(stop);
        try
        {
            if (onDisk.HasChanged)
            {
                onDisk.Read();
                (_failure, _isUnapplied, _compared) = (null, true, null);
            }

            EndFinishedSecurityChange();
            if (!HasSameDefinitions(_compared, store.State))
                await CompareAsync(stop);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Every change of a definition has an event, and few other entries have one of these kinds.</summary>
    private static bool HasSameDefinitions(ClusterState? before, ClusterState now)
    {
        if (before is null || before.MemberFilesLastChange != now.MemberFilesLastChange || before.StateVersion != now.StateVersion)
            return false;
        return now.HasAllEventsAfter(before.AppliedIndex) && !now.EventsAfter(before.AppliedIndex).Any(MayChangeDefinition);

        static bool MayChangeDefinition(StateEvent e) => e.Kind
            is EventKind.ClusterFounded or EventKind.SettingsChanged
            or EventKind.ServiceAdded or EventKind.ServiceChanged or EventKind.ServiceRemoved
            or EventKind.NodeRegistered or EventKind.NodeChanged or EventKind.NodeRemoved;
    }

    /// <summary>Returns why the changes were not applied; null if they were.</summary>
    private async Task<string?> ApplyAsync(List<string> lines, bool requiresChecks, CancellationToken stop)
    {
        if (running.Started.Quorum.IsWitness)
        {
            lines.Add("a witness applies no services, nodes, pools or health settings, because its file need not have them");
            return null;
        }

        for (int attempt = 1; ; attempt++)
        {
            if (!await ReadBarrier.PassAsync(replica, Time, stop) || store.State is not { IsBootstrapped: true } state)
                return $"this replica has no leader, or the others refuse it. On a replica that has one: galectl apply {onDisk.Path}";
            FileComparison file = Compare(state);
            if (file.Edits.IsEmpty)
            {
                lines.Add("its services, nodes, pools and health settings have not changed since the cluster took them");
                return await AwaitChecksAsync(state.AppliedIndex, lines, requiresChecks, stop);
            }

            if (state.StateVersion < StateVersions.AppliedFiles || state.IsBootstrapIncomplete)
                return $"a reload needs state version {StateVersions.AppliedFiles}. Until then: galectl config stage {onDisk.Path}";
            if (requiresChecks && state.StateVersion < StateVersions.HeldChanges)
                return $"--require-checks needs state version {StateVersions.HeldChanges}; upgrade all replicas first";
            (CommandResult result, string? obstacle) = await ProposeAsync(file, state, stop);
            if (result.Answer is { IsOk: true } answer)
            {
                await ReadBarrier.PassAsync(replica, Time, stop);
                lines.AddRange(Describe(answer.Index));
                return await AwaitChecksAsync(answer.Index, lines, requiresChecks, stop);
            }

            bool mayRepeat = result.Unknown || result.Answer?.Outcome == CommandOutcome.PreconditionFailed;
            if (!mayRepeat || attempt == AttemptsMax)
                return obstacle ?? result.Failure ?? Describe(result.Answer!);
        }
    }

    private async Task<string?> AwaitChecksAsync(LogIndex index, List<string> lines, bool requiresChecks, CancellationToken stop)
    {
        ChangedServices changed = pending.Of(command: null, index);
        if (requiresChecks)
            return await pending.RequireAsync(changed, replica.Self, $"reload {replica.Self}", stop);
        lines.AddRange(await pending.AwaitAsync(changed, pending.UsualTimeout, stop));
        return null;
    }

    private async Task<(CommandResult Result, string? Obstacle)> ProposeAsync(
        FileComparison file, ClusterState state, CancellationToken stop)
    {
        try
        {
            ReloadSettings command = file.Reload(members.List());
            string? obstacle = guard.FindObstacle(command.Edited) ?? guard.FindConflict(file.File);
            return obstacle is not null ? (default, obstacle) : (await SubmitAsync(command, state, stop), null);
        }
        catch (InvalidDataException error)
        {
            return (default, $"{error.Message} (with the keys that the cluster and this process have now)");
        }
    }

    internal async Task<CommandResult> SubmitAsync(ReloadSettings command, ClusterState state, CancellationToken stop)
    {
        if (CommandCodec.FindLaterKey(command, state.StateVersion) is { } key)
            return new CommandResult(null, $"{key} needs a later state version; upgrade all replicas first", Unknown: false);
        if (EntrySize.FindExcess(command, state.StateVersion) is { } excess)
            return new CommandResult(null, excess, Unknown: false);
        using TimeLimit timeout = new(ProposalTimeout, Time, stop);
        return await proposer.SubmitAsync(
            new CommandEnvelope(command) { Origin = $"reload {replica.Self}", IfMatch = state.SettingsLastChange }, timeout.Token);
    }

    private void EndFinishedSecurityChange()
    {
        LoadBalancerSecurityOptions remaining = security.NoteFile(onDisk.Options.Security);
        if (remaining == running.Started.Security)
            return;
        running.EndSecurityChange(remaining);
        _compared = null;
    }

    private string Describe(CommandAnswer refusal) => OverrideNames.Find(refusal.Field) is not Overrides.None and var needed
        ? $"{refusal.Message} (galectl apply {needed.Option()} {onDisk.Path})"
        : $"{refusal.Field}: {refusal.Message}";

    private IEnumerable<string> Describe(LogIndex index) =>
        (store.History.Find(index.Previous()), store.History.Find(index)) is ({ } before, { } after)
            ? SettingsChange.Between(SettingsInEffect.Of(before), SettingsInEffect.Of(after)).Select(change => change.ToString())
                .Concat(ChangeOutcome.Describe(before, after, isDryRun: false))
                .DefaultIfEmpty("the cluster already has its changes")
            : [$"committed at index {index}"];

    private FileComparison Compare(ClusterState state) => new(
        onDisk.Settings, state, replica.Self, running.Started,
        replica.Status.Membership.Members.Length > 1 ? [.. guard.ReadOwnAddresses()] : []);

    private async Task CompareAsync(CancellationToken stop)
    {
        bool isReplaying = !catchUp.IsDone;
        ClusterState state = _compared = store.State;
        List<Finding> found = [];
        if (onDisk.Errors.Count > 0)
        {
            string message = $"the configuration file has errors, so a reload or a restart fails: {onDisk.Errors[0].WithoutValues()}";
            found.Add(new(FindingCode.FileInvalid, message));
        }
        else if (_failure is not null)
        {
            found.Add(new(FindingCode.FileInvalid, $"the last reload of {onDisk.Path} failed: {_failure}"));
        }
        if (OwnSections.Differences(running.Started, onDisk.Options) is { IsEmpty: false } own)
        {
            string message = $"{onDisk.Path} has changes that need a restart ({ReplicaAdvice.Here.Restart}): {List(own)}";
            found.Add(new(FindingCode.FileNotApplied, message)
            {
                // The log has the members, so a list that follows an added replica can wait.
                Severity = own is ["load_balancer_quorum.addresses"] ? Severity.Note : Severity.Risk,
            });
        }
        // The log may still be on its way to this replica.
        if (!replica.Status.LeaderContact || isReplaying)
            _compared = null;
        if (state.IsBootstrapped && !state.IsBootstrapIncomplete && !running.Started.Quorum.IsWitness)
        {
            FileComparison file = Compare(state);
            if (file.IsTaken)
                running.Adopt(onDisk.Settings);
            _lacksRaisedKeys = !isReplaying && file.LacksOnlyRaisedKeys;
            if (!isReplaying && (file.IsTaken || !await AcknowledgeAsync(file, state, stop)))
                found.AddRange(FindDifferences(file, state));
        }

        _findings = [.. found.Select(finding => finding with { Subject = onDisk.Path })];
    }

    /// <summary>Returns whether the log now has the file as this replica's.</summary>
    private async Task<bool> AcknowledgeAsync(FileComparison file, ClusterState state, CancellationToken stop)
    {
        // The change may still be withdrawn. A reload must then find it among the edits of this file.
        if (state.Services.Values.Any(service => service is { Definition.Group: "", Pending.Former: not null }))
            return false;
        if (state.StateVersion < StateVersions.AppliedFiles || !replica.Status.LeaderContact
            || file.Acknowledge(members.List()) is not { } command)
        {
            return false;
        }

        _compared = null;
        return command.Members.Any(member => member.Member == replica.Self)
            && (await SubmitAsync(command, state, stop)).Answer is { IsOk: true };
    }

    private IEnumerable<Finding> FindDifferences(FileComparison file, ClusterState state)
    {
        if (state.Staged is { } staged && ListedSettings.DigestOf(staged.Settings) == ListedSettings.DigestOf(onDisk.Settings))
            yield break;
        HashSet<string> edited = [.. file.Edits.SelectMany(change => change.Paths)];
        ILookup<bool, string> keys = file.FindDifferences().ToLookup(edited.Contains);
        bool canApply = state.StateVersion >= StateVersions.AppliedFiles;
        if (keys[true].Any())
        {
            string apply = canApply ? ReplicaAdvice.Here.Reload : $"galectl config stage {onDisk.Path}";
            if (Finding.Some(file.FindRemovals(), RemovalsShownMax) is [_, ..] removed)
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
                $"the cluster has changed since it read {onDisk.Path}, and differs from it in {List(keys[false])}. {Update}"
                + (canApply ? $". To undo the changes: galectl apply {onDisk.Path}" : ""));
        }
    }

    private static string List(IEnumerable<string> keys) => Finding.Some(keys, KeysShownMax);
}
