using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Binds groups to their controllers.</summary>
/// <remarks>
/// A replica compares a caller with the binding in the state from which it makes a <see cref="ChangeGroup"/> or a
/// <see cref="ChangeClaims"/>. These name the ETags of that state, and a new binding changes both. So no command of the former
/// controller is applied after it.
/// </remarks>
internal static class BindingRules
{
    public static CommandAnswer Apply(Transition t, BindGroup command)
    {
        string name = command.Group, present = t.State.ControllerOf(name) ?? "";
        if (GroupRecord.CheckName(name) is { } wrongName)
            return t.Invalid("name", wrongName);
        if (GroupBinding.CheckController(command.Controller) is { } wrong)
            return t.Invalid("controller", wrong);
        if (present == command.Controller)
            return t.Ok(TextCode.NothingToChange);
        if (present != command.Former)
            return t.Stale($"the controller of group '{name}' has changed meanwhile");
        GroupRecord? group = t.State.Groups.GetValueOrDefault(name);
        if (group is null && t.State.Groups.Count >= GroupRecord.GroupsMax)
            return t.Conflict($"at most {GroupRecord.GroupsMax} groups are possible");

        group = (group ?? new GroupRecord(name, [], t.Index)) with { LastChange = t.Index, AddressesChange = t.Index };
        t.State = t.State with
        {
            Groups = t.State.Groups.SetItem(name, group),
            Bindings = t.State.Bindings.SetItem(name, new GroupBinding(name, command.Controller)),
        };
        t.Record(EventKind.SettingsChanged, $"group {name}", new(TextCode.GroupBound, command.Controller));
        return t.Ok();
    }
}
