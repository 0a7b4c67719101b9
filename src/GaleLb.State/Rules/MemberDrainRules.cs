using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Records which replicas are out of service.</summary>
internal static class MemberDrainRules
{
    public static CommandAnswer Apply(Transition t, SetMemberDrain command)
    {
        ImmutableArray<MemberId> drained = t.State.DrainedMembers;
        if (drained.Contains(command.Member) == command.IsDrained)
            return t.Ok(TextCode.NothingToChange);
        if (command.IsDrained && drained.Length == SetMemberDrain.MembersMax)
            return t.Conflict($"at most {SetMemberDrain.MembersMax} replicas can be drained");
        t.State = t.State with { DrainedMembers = command.IsDrained ? drained.Add(command.Member) : drained.Remove(command.Member) };
        t.Record(command.IsDrained ? EventKind.MemberDrained : EventKind.MemberUndrained, $"{command.Member}", TextCode.Ordered);
        return t.Ok();
    }
}
