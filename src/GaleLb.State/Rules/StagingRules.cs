using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Released;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Stages the next baseline, and puts it into effect as a reload would.</summary>
internal static class StagingRules
{
    public static CommandAnswer Stage(Transition t, StageSettings command)
    {
        if (ClusterRules.CheckSettings(t, command.Settings) is { } invalid)
            return invalid;
        ClusterState staged = t.State with
        {
            Staged = new StagedSettings(command.Settings, t.Index) { IgnoresGuards = command.IgnoresGuards },
            SettingsLastChange = t.Index,
        };
        if ((IsReleased(t) ? ReleasedOverlayRules.Check(t, command.Settings) : Try(t, staged)) is { } refusal)
            return refusal;
        t.State = WithoutStaged(t.State) with { Staged = staged.Staged, SettingsLastChange = t.Index };
        t.Record(EventKind.SettingsChanged, "staged", ClusterRules.DescribeDifference(t.State.Baseline, command.Settings));
        return t.Ok();
    }

    public static CommandAnswer Unstage(Transition t)
    {
        if (t.State.Staged is null)
            return t.NotFound("no settings are staged");
        t.State = WithoutStaged(t.State) with { SettingsLastChange = t.Index };
        t.Record(EventKind.SettingsChanged, "staged", TextCode.Withdrawn);
        return t.Ok();
    }

    public static CommandAnswer Switch(Transition t, SwitchSettings command)
    {
        if (t.State.Staged is not { } staged)
            return t.NotFound("no settings are staged");
        if (staged.Index != command.Staged)
            return t.Stale($"the settings were staged at index {staged.Index}, not at {command.Staged}");
        if (!IsReleased(t))
            return t.Attempt(() => Activate(t, staged) ?? t.Ok());
        if (ReleasedOverlayRules.Check(t, staged.Settings) is { } refusal)
            return refusal;
        ReleasedOverlayRules.Activate(t, staged.Settings);
        return t.Ok();
    }

    /// <summary>Some replicas may have the withdrawn file already. As a former one, it is not applied by their next start.</summary>
    public static ClusterState WithoutStaged(ClusterState state) =>
        state is { Staged: { } staged, StateVersion: >= StateVersions.EditsOnce }
            ? FormerFiles.Add(state, staged.Settings) with { Staged = null }
            : state with { Staged = null };

    private static bool IsReleased(Transition t) => t.State.StateVersion < StateVersions.EditsOnce;

    /// <summary>Returns the refusal that a switch would get now; null if there is none.</summary>
    private static CommandAnswer? Try(Transition t, ClusterState staged)
    {
        Transition.Savepoint before = t.Save();
        t.State = staged;
        CommandAnswer answer = CommandRules.Run(t, new SwitchSettings(t.Index));
        t.GoBackTo(before);
        return answer.IsOk ? null : answer;
    }

    private static CommandAnswer? Activate(Transition t, StagedSettings staged)
    {
        ClusterSettings old = t.State.Baseline, next = staged.Settings;
        ClusterSettings edited = SettingsMerge.Of(SettingsMerge.EditsBetween(old, next), next, SettingsInEffect.Of(t.State)).Edited;
        // All voters have the new file.
        t.State = FormerFiles.Add(t.State, old) with { MemberFiles = t.State.MemberFiles.Clear(), EditHistory = EditHistory.Empty };
        return new BaselinePlan(t, next, edited, prunes: false).CarryOut(staged.IgnoresGuards ? Overrides.IgnoreGuards : Overrides.None);
    }
}
