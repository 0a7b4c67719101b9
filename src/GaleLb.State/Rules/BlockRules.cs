using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Blocks and unblocks ranges of client addresses.</summary>
internal static class BlockRules
{
    public const int BlocksMax = 65_536;

    public static CommandAnswer Apply(Transition t, Command command) => command switch
    {
        BlockClients block => Block(t, block),
        UnblockClients unblock => Unblock(t, unblock.Prefix, TextCode.Unblocked),
        BlockExpired expired => Expire(t, expired),
        _ => t.Invalid("kind", $"{command.Kind} has no rule"),
    };

    private static CommandAnswer Block(Transition t, BlockClients command)
    {
        if (command.Prefix.Check() is { } wrong)
            return t.Invalid("prefix", wrong);
        if (command.DurationMs is < 1 or > NodeHealthSettings.DurationMsMax)
            return t.Invalid("duration", $"from 1 ms to 10 years expected, not {command.DurationMs} ms");
        if (command.Reason.Length > NameRules.TextMax)
            return t.Invalid("reason", $"at most {NameRules.TextMax} characters expected, not {command.Reason.Length}");
        if (t.State.Blocks.Count >= BlocksMax && !t.State.Blocks.ContainsKey(command.Prefix))
            return t.Conflict($"{BlocksMax} ranges are blocked already");
        LogTime? until = command.DurationMs is { } duration ? t.Now.Plus(duration) : null;
        BlockRecord block = new(command.Prefix, until, command.Reason, t.Index);
        t.State = t.State with { Blocks = t.State.Blocks.SetItem(command.Prefix, block) };
        t.Record(EventKind.ClientsBlocked, command.Prefix.ToString(), command.Reason);
        return t.Ok();
    }

    private static CommandAnswer Unblock(Transition t, ClientPrefix prefix, StateText cause)
    {
        if (!t.State.Blocks.ContainsKey(prefix))
            return t.NotFound($"{prefix} is not blocked");
        t.State = t.State with { Blocks = t.State.Blocks.Remove(prefix) };
        t.Record(EventKind.ClientsUnblocked, prefix.ToString(), cause);
        return t.Ok();
    }

    private static CommandAnswer Expire(Transition t, BlockExpired command)
    {
        BlockRecord? block = t.State.Blocks.GetValueOrDefault(command.Prefix);
        if (block is not null && block.LastChange != command.Seen)
            return t.Stale($"the block of {command.Prefix} changed at index {block.LastChange}");
        if (block is not null && (block.Until is not { } until || t.Now < until))
            return t.Conflict($"the block of {command.Prefix} has time left");
        return Unblock(t, command.Prefix, TextCode.BlockExpired);
    }
}
