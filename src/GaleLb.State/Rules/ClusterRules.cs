using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>The founding, state versions, and records of requests about members.</summary>
internal static class ClusterRules
{
    /// <summary>Applies the file to an empty cluster, as a reload would. After a refusal, the caller has to discard the state.</summary>
    public static CommandAnswer Found(Transition t, FoundCluster command)
    {
        if (t.State.IsBootstrapped)
            return t.Conflict($"the cluster is already bootstrapped, with id {t.State.ClusterId}");
        if (command.ClusterId.IsNone)
            return t.Invalid("cluster_id", "a cluster id is not zero");
        t.State = t.State with { StateVersion = command.Version, ClusterId = command.ClusterId, HashSeed = command.HashSeed };
        if (CheckSettings(t, command.Settings) is { } refusal)
            return refusal;
        t.Record(EventKind.ClusterFounded, command.ClusterId.ToString(), new(TextCode.ServiceCount, command.Settings.Services.Length));
        t.Record(EventKind.StateVersionRaised, "", new(TextCode.VersionRaised, command.Version));
        return new BaselinePlan(t, command.Settings, command.Settings, prunes: false).CarryOut(Overrides.IgnoreGuards) ?? t.Ok();
    }

    public static CommandAnswer Apply(Transition t, Command command) => command switch
    {
        RaiseStateVersion raise => Raise(t, raise),
        StageSettings stage => StagingRules.Stage(t, stage),
        UnstageSettings => StagingRules.Unstage(t),
        SwitchSettings change => StagingRules.Switch(t, change),
        ConfirmFile confirm => MemberFileRules.Confirm(t, confirm),
        RecordMemberCommand record => Record(t, record),
        _ => t.Invalid("kind", $"{command.Kind} has no rule"),
    };

    private static CommandAnswer Raise(Transition t, RaiseStateVersion command)
    {
        if (command.Version <= t.State.StateVersion)
            return t.Conflict($"the state already has version {t.State.StateVersion}");
        ServiceCheckRules.NoteAddedChecks(t, t.State.StateVersion, command.Version);
        t.State = t.State with { StateVersion = command.Version };
        t.Record(EventKind.StateVersionRaised, "", new(TextCode.VersionRaised, command.Version));
        return t.Ok();
    }

    private static CommandAnswer Record(Transition t, RecordMemberCommand command)
    {
        uint versionMin = command.Request switch
        {
            MemberRequestKind.None => StateVersions.MemberCommands,
            MemberRequestKind.MoveConsensus => StateVersions.EngineMove,
            _ => StateVersions.MemberRequests,
        };
        if (t.State.StateVersion < versionMin)
        {
            return t.Conflict(
                $"requests about members are recorded from state version {versionMin} on; the current version is {t.State.StateVersion}");
        }

        if (command.Member.Length > NameRules.TextMax || command.Text.Length > NameRules.TextMax)
            return t.Invalid("order", $"at most {NameRules.TextMax} characters expected");
        t.Record(EventKind.MemberOrdered, command.Member, command.Text, command.Request);
        return t.Ok();
    }

    public static CommandAnswer? CheckSettings(Transition t, ClusterSettings settings) =>
        settings.Check(t.State.StateVersion, mayNameOthers: t.State.StateVersion >= StateVersions.AppliedFiles) is { } wrong
            ? t.Invalid(wrong.Field, wrong.Message) : null;

    public static StateText DescribeDifference(ClusterSettings from, ClusterSettings to)
    {
        StateText[] differences = [.. SettingsDigest.Differences(from, to).Take(StateText.DifferencesMax).Select(d =>
            new StateText(TextCode.KeyDiffers, d.Key, d.Ours ?? (StateText)TextCode.Absent, d.Theirs ?? (StateText)TextCode.Absent))];
        return differences.Length == 0 ? TextCode.NoKeyDiffers : new StateText(TextCode.Differences, differences);
    }
}
