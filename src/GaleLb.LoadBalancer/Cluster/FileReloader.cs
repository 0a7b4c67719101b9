using System.Collections.Immutable;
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
/// Watches this replica's configuration file, and applies its new edits at the start and on request. Without auto_reload, it otherwise only
/// records a file whose edits the cluster has had (docs/internals/edits.md).
/// </summary>
internal sealed class FileReloader(
    FileOnDisk onDisk, FileSettings running, StateStore store, IReplica replica, CommandProposer proposer, MemberDigests members,
    PendingChanges pending, IReloadGuard guard, IRunningSecurity security, CatchUp catchUp, TimeProvider time, ILogger<FileReloader> log)
    : PeriodicWork(TimeSpan.FromMilliseconds(500), time, log, Work.Files)
{
    /// <summary>The other replicas often reload at the same time, and one change wins in each attempt.</summary>
    private const int AttemptsMax = 10;

    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(30);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly FileFindings _advice = new(onDisk);
    private volatile Finding[] _findings = [];
    private string? _failure;
    private bool _isStarting = true;
    private bool _isUnapplied;
    private bool _lacksRaisedKeys;
    private long _reloadedAt;

    /// <summary>The settings with which the record of this file was refused. Refused commands are in the log too.</summary>
    private LogIndex? _refusedWith;

    /// <summary>The state of the last comparison; null to compare again.</summary>
    private ClusterState? _compared;

    public IReadOnlyList<Finding> Findings => _findings;

    /// <summary>Occurs after each reload that has succeeded.</summary>
    public event Action? Reloaded;

    /// <summary>Applies what has changed in the file since the cluster last took it.</summary>
    public Task<ReloadResult> ReloadAsync(CancellationToken stop) => ReloadAsync(requiresChecks: false, stop);

    /// <summary>Does the same, but fails and withdraws a changed check or port that no node passes.</summary>
    public Task<ReloadResult> ReloadIfChecksPassAsync(CancellationToken stop) => ReloadAsync(requiresChecks: true, stop);

    private EventOrigin Origin => EventOrigin.OfFile("reload", replica.Self);

    private async Task<ReloadResult> ReloadAsync(bool requiresChecks, CancellationToken stop)
    {
        await Work.Files.Enter();
        await _turn.WaitAsync(stop);
        try
        {
            onDisk.Read();
            _isStarting = false;
            EndFinishedSecurityChange();
            foreach (ConfigurationMessage warning in onDisk.Warnings)
                Log.LogWarning("{Warning}", warning);
            List<string> lines = [];
            string? failure = _failure =
                onDisk.Errors.Count > 0 ? string.Join("; ", onDisk.Errors) : await ApplyAsync(lines, requiresChecks, stop);
            if (failure is null && !onDisk.Options.Programs.IsEmpty && !running.Started.Quorum.IsWitness)
                lines.Add("this machine reads exec, on_hold and on_release again; `galectl addresses` shows whether it passes");
            lines.AddRange(security.CompareKeys().Select(finding => finding.Message));
            foreach (string line in lines)
                Log.LogInformation("Reload of {File}: {Line}", onDisk.Path, line);
            if (failure is not null)
                Log.LogError("Reload of {File} failed: {Reason}", onDisk.Path, failure);
            else
                Reloaded?.Invoke();
            await CompareAsync(stop);
            return failure is null
                ? new(true, [.. lines, .. _findings.Select(finding => finding.Message)])
                : new(false, [$"the reload of {onDisk.Path} failed: {failure}"]);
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
                // A later edit may be half written, so it waits for its reload.
                _isStarting &= onDisk.Errors.Count == 0 && onDisk.Settings.IsSameAs(running.Started.ToClusterSettings());
                (_failure, _isUnapplied, _compared, _refusedWith) = (null, !_isStarting, null, null);
            }

            EndFinishedSecurityChange();
            if (_isStarting)
                await ApplyAtStartAsync(stop);
            if (_compared is null || !HasSameDefinitions(_compared, store.State))
                await CompareAsync(stop);
            else
                _compared = store.State;
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Decides once, as soon as this replica knows the present state.</summary>
    private async Task ApplyAtStartAsync(CancellationToken stop)
    {
        if (!catchUp.IsDone || !replica.Status.LeaderContact || !await ReadBarrier.PassAsync(replica, Time, stop))
            return;
        if (store.State is not { IsBootstrapped: true, IsBootstrapIncomplete: false } state)
            return;
        _isStarting = false;
        if (!running.Started.Quorum.HasSharedSettings || Compare(state) is not { HasNewEdits: true } file)
            return;
        if (running.Started.Quorum.AutoReload)
        {
            _isUnapplied = !file.IsFormer;
            return;
        }

        if (members.IsEnforced || !file.AppliesAtStart())
            return;
        List<string> lines = [];
        (_failure, _compared) = (await ApplyAsync(lines, requiresChecks: false, stop), null);
        foreach (string line in lines)
            Log.LogInformation("Edit of {File}: {Line}", onDisk.Path, line);
        if (_failure is not null)
            Log.LogError("The edits of {File} are not applied: {Reason}", onDisk.Path, _failure);
    }

    /// <summary>Whether a comparison of the file would have the same result in both states.</summary>
    private static bool HasSameDefinitions(ClusterState before, ClusterState now)
    {
        // The guards judge a staged file by the health of nodes.
        if (now.Staged is not null)
            return before.AppliedIndex == now.AppliedIndex;
        if (Marks(before) != Marks(now))
            return false;
        return (before.Services, before.Nodes) == (now.Services, now.Nodes)
            || SettingsMerge.EditsBetween(SettingsInEffect.Of(before), SettingsInEffect.Of(now)).IsEmpty;

        static (LogIndex, LogIndex, uint, EditHistory, bool) Marks(ClusterState state) =>
            (state.SettingsLastChange, state.MemberFilesLastChange, state.StateVersion, state.EditHistory, HasPendingChange(state));
    }

    /// <summary>Returns why the changes were not applied; null if they were.</summary>
    private async Task<string?> ApplyAsync(List<string> lines, bool requiresChecks, CancellationToken stop)
    {
        if (running.Started.Quorum.IsWitness)
        {
            lines.Add("a witness applies no services, nodes, pools or health settings, because its file need not have them");
            return null;
        }

        if (running.Started.Quorum.IsMachineOnly)
        {
            lines.Add("a file with machine_only has no services, nodes, pools or health settings; `galectl apply FILE` changes them");
            return null;
        }

        for (int attempt = 1; ; attempt++)
        {
            if (!await ReadBarrier.PassAsync(replica, Time, stop) || store.State is not { IsBootstrapped: true } state)
                return $"this replica has no leader, or the others refuse it. On a replica that has one: `galectl apply {onDisk.Path}`";
            FileComparison file = Compare(state);
            if (!file.IsEdited)
            {
                lines.Add("its services, nodes, pools and health settings have not changed since the cluster took them");
                return await AwaitChecksAsync(state.AppliedIndex, lines, requiresChecks, stop);
            }

            if (state.IsBelowFloor)
                return CommandProposer.BelowFloor;
            if (state.IsBootstrapIncomplete)
                return $"the cluster has only a part of its first file. To replace it: `galectl config stage {onDisk.Path}`";
            (CommandResult result, string? obstacle) = await ProposeAsync(file, state, stop);
            if (result.Answer is { IsOk: true } answer)
            {
                await ReadBarrier.PassAsync(replica, Time, stop);
                lines.AddRange(Describe(answer.Index));
                return await AwaitChecksAsync(answer.Index, lines, requiresChecks, stop);
            }

            bool mayRepeat = result.Unknown || result.Answer?.Outcome == CommandOutcome.PreconditionFailed;
            if (!mayRepeat || attempt == AttemptsMax)
                return obstacle ?? result.Failure ?? _advice.DescribeRefusal(result.Answer!, "apply");
        }
    }

    private async Task<string?> AwaitChecksAsync(LogIndex index, List<string> lines, bool requiresChecks, CancellationToken stop)
    {
        ChangedServices changed = pending.Of(command: null, index);
        if (requiresChecks)
            return await pending.RequireAsync(changed, replica.Self, Origin, stop);
        lines.AddRange(await pending.AwaitAsync(changed, pending.UsualTimeout, stop));
        return null;
    }

    private async Task<(CommandResult Result, string? Obstacle)> ProposeAsync(
        FileComparison file, ClusterState state, CancellationToken stop)
    {
        ReloadSettings command = file.Reload(members.List());
        string? obstacle = guard.FindObstacle(command.Edited) ?? guard.FindConflict(file.File);
        return obstacle is not null ? (default, obstacle) : (await SubmitAsync(command, state, stop), null);
    }

    internal async Task<CommandResult> SubmitAsync(Command command, ClusterState state, CancellationToken stop)
    {
        if (CommandCodec.FindLaterKey(command, state.StateVersion) is { } key)
            return new CommandResult(null, $"{key} needs a later state version; upgrade all replicas first", Unknown: false);
        if (EntrySize.FindExcess(command) is { } excess)
            return new CommandResult(null, excess, Unknown: false);
        using TimeLimit timeout = new(ProposalTimeout, Time, stop);
        return await proposer.SubmitAsync(
            new CommandEnvelope(command) { Origin = Origin, IfMatch = state.SettingsLastChange }, timeout.Token);
    }

    private void EndFinishedSecurityChange()
    {
        LoadBalancerSecurityOptions remaining = security.NoteFile(onDisk.Options.Security);
        if (remaining == running.Started.Security)
            return;
        running.EndSecurityChange(remaining);
        _compared = null;
    }

    private IEnumerable<string> Describe(LogIndex index) =>
        (store.History.Find(index.Previous()), store.History.Find(index)) is ({ } before, { } after)
            ? SettingsChange.Between(SettingsInEffect.Of(before), SettingsInEffect.Of(after)).Select(change => change.ToString())
                .Concat(ChangeOutcome.Describe(before, after, isDryRun: false))
                .DefaultIfEmpty("the cluster has already had its changes")
            : [$"committed at index {index}"];

    private FileComparison Compare(ClusterState state) => new(
        onDisk.Settings, state, replica.Self, running.Started,
        replica.Status.Membership.Members.Length > 1 ? [.. guard.ReadOwnAddresses()] : []);

    private async Task CompareAsync(CancellationToken stop)
    {
        bool isReplaying = !catchUp.IsDone;
        ClusterState state = store.State;
        // The log may still be on its way to this replica.
        _compared = replica.Status.LeaderContact && !isReplaying ? state : null;
        List<Finding> differences = [];
        if (state.IsBootstrapped && !state.IsBootstrapIncomplete && running.Started.Quorum.HasSharedSettings)
        {
            FileComparison file = Compare(state);
            if (file.IsTaken)
                running.Adopt(onDisk.Settings);
            if (!file.HasNewEdits)
                _failure = null;
            _lacksRaisedKeys = !isReplaying && file.LacksOnlyRaisedKeys;
            if (!isReplaying)
            {
                await AcknowledgeAsync(file, state, stop);
                differences.AddRange(_advice.FindInCluster(file, state));
            }
        }

        bool isMember = replica.Status.Membership.Find(replica.Self) is not null;
        IEnumerable<Finding> found = _advice.FindInProcess(running.Started, _failure, isMember).Concat(differences);
        _findings = [.. found.Select(finding => finding with { Subject = onDisk.Path })];
    }

    /// <summary>Records a file without new edits as this replica's, so that its later edits are found.</summary>
    private async Task AcknowledgeAsync(FileComparison file, ClusterState state, CancellationToken stop)
    {
        if (file.HasNewEdits || state.SettingsLastChange == _refusedWith || !replica.Status.LeaderContact)
            return;
        bool isUnknown = state.StateVersion >= StateVersions.EditsOnce && !state.EditHistory.Knows(replica.Self);
        // A pending change may still be withdrawn. A reload must then find it among the edits of this file.
        bool isDue = file.IsTaken ? isUnknown : !state.IsBelowFloor && !HasPendingChange(state);
        if (!isDue)
            return;
        ImmutableArray<MemberDigest> listed = members.List();
        Command command = file.IsTaken ? new ConfirmFile(listed, replica.Self) : file.Reload(listed);
        CommandResult result = listed.Any(member => member.Member == replica.Self) ? await SubmitAsync(command, state, stop) : default;
        if (result.Answer is null)
            _compared = null;
        else if (result.Answer.IsOk)
            running.Adopt(onDisk.Settings);
        else
            _refusedWith = state.SettingsLastChange;
    }

    private static bool HasPendingChange(ClusterState state) =>
        state.Services.Values.Any(service => service is { Definition.Group: "", Pending.Former: not null });
}
