using GaleLb.State.Commands;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Applies and reloads configuration files.</summary>
internal static class BaselineRules
{
    public static CommandAnswer Apply(Transition t, BaselineChange command) => t.Attempt(() =>
    {
        if (command.Settings.Check(t.State.StateVersion, mayNameOthers: true) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        ClusterSettings old = t.State.Baseline, wanted = (command as ReloadSettings)?.Edited ?? command.Settings;
        BaselinePlan plan = new(t, command.Settings, wanted, prunes: command is ApplySettings { Prune: true });
        Overrides overrides = (command as ApplySettings)?.Overrides ?? Overrides.None;
        if ((plan.IsEmpty ? GroupRules.CheckFile(t, command.Settings) : plan.CarryOut(overrides)) is { } refusal)
            return refusal;
        MemberFileRules.Follow(t, command, old, hasChanged: !plan.IsEmpty);
        if (!plan.IsEmpty)
            return t.Ok();
        // A script that keeps forcing the present file must not withdraw a staged one, with which some replicas may run already.
        bool unstages = t.Overrides.HasFlag(Overrides.Unstage) && t.Overrides != Overrides.Force;
        return unstages && t.State.Staged is not null ? StagingRules.Unstage(t) : t.Ok(TextCode.NothingToChange);
    });
}
