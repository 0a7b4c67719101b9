using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Blacklists nodes after repeated failures or for an operator, and ends their blacklisting.</summary>
/// <remarks>
/// An entry of the blacklist is of one of two kinds:
/// <list type="bullet">
/// <item>Automatic: <see cref="HealthRules"/> has counted black_list_after_fails failures. <see cref="LastNodeRules"/> spares a node that a
/// service needs, and can end its blacklisting early.</item>
/// <item>Ordered: an operator has banned the node. Its open connections are refused at once.</item>
/// </list>
/// Both end when they expire or an operator lifts them. The failures are then reset, and the node must pass its checks again.
/// </remarks>
internal static class BlacklistRules
{
    /// <summary>Blacklists a node that has reached the limit of failures, for the configured time.</summary>
    public static void BlacklistForFails(Transition t, NodeRecord before, NodeRecord after, StateText cause)
    {
        t.PutNode(before, after with { Phase = NodePhase.Blacklisted });
        Put(t, before.Name, t.State.NodeHealth.BlackListExpiryMs, ordered: false, cause);
    }

    /// <summary>Blacklists a node for an operator and ends its connections, unless a guard refuses that.</summary>
    public static CommandAnswer Ban(Transition t, NodeRecord node, BanNode command)
    {
        if (command.DurationMs is < 1 or > NodeHealthSettings.DurationMsMax)
            return t.Invalid("duration", $"from 1 ms to 10 years expected, not {command.DurationMs} ms");
        if (command.Reason.Length > NameRules.TextMax)
            return t.Invalid("reason", $"at most {NameRules.TextMax} characters expected, not {command.Reason.Length}");
        if (CommandGuard.Refuse(t, node, command.Force) is { } refusal)
            return refusal;
        t.PutNode(node, node with
        {
            Phase = NodePhase.Blacklisted,
            PhaseSince = t.Now,
            DownReason = DownReason.None,
            SuspectSince = null,
            Refusal = FlowRefusal.All,
        });
        Put(t, node.Name, command.DurationMs ?? t.State.NodeHealth.BlackListExpiryMs, ordered: true, command.Reason);
        LingeringRules.End(t, node);
        return t.Ok();
    }

    /// <summary>Ends a blacklisting of either kind for an operator.</summary>
    public static CommandAnswer Unban(Transition t, UnbanNode command)
    {
        if (t.State.Blacklist.ContainsKey(command.Node))
            return End(t, command.Node, TextCode.Unbanned);
        return t.State.FindNode(command.Node) is null
            ? t.UnknownNode(command.Node)
            : t.NotFound($"node '{command.Node}' is not blacklisted");
    }

    /// <summary>Ends a blacklisting whose time is over, unless it has changed since the leader saw it.</summary>
    public static CommandAnswer Expire(Transition t, BlacklistExpired command)
    {
        if (t.State.Blacklist.GetValueOrDefault(command.Node) is not { } entry)
            return t.NotFound($"node '{command.Node}' is not blacklisted");
        if (entry.LastChange != command.Seen)
            return t.Stale($"the blacklisting of '{command.Node}' changed at index {entry.LastChange}");
        return t.Now < entry.Until
            ? t.Conflict($"node '{command.Node}' is blacklisted for {entry.Until.Since(t.Now)} ms more")
            : End(t, command.Node, TextCode.BanExpired);
    }

    /// <summary>
    /// Ends an automatic blacklisting. The node is then down, as after its last failure. Its failures are not reset, so that the next one
    /// blacklists it again if other nodes serve by then.
    /// </summary>
    public static void EndEarly(Transition t, NodeRecord node, StateText cause)
    {
        t.State = t.State with { Blacklist = t.State.Blacklist.Remove(node.Name) };
        t.PutNode(node, node with
        {
            Phase = NodePhase.Down,
            DownReason = node.DownReason == DownReason.None ? DownReason.Silent : node.DownReason,
        });
        t.Record(EventKind.NodeBlacklistEnded, node.Name, cause);
    }

    /// <summary>Removes the entry and resets the failures. The node is then probing, or down if it has lost its address.</summary>
    private static CommandAnswer End(Transition t, string name, StateText cause)
    {
        t.State = t.State with { Blacklist = t.State.Blacklist.Remove(name) };
        if (t.State.FindNode(name) is { Phase: NodePhase.Blacklisted } node)
        {
            bool lostPlace = node.Place is null;
            t.PutNode(node, node with
            {
                Phase = lostPlace ? NodePhase.Down : NodePhase.Probing,
                PhaseSince = t.Now,
                DownReason = lostPlace ? DownReason.AddressLost : DownReason.None,
                Fails = 0,
                Refusal = FlowRefusal.None,
            });
        }

        t.Record(EventKind.NodeBlacklistEnded, name, cause);
        return t.Ok();
    }

    private static void Put(Transition t, string name, long durationMs, bool ordered, StateText reason)
    {
        BlacklistEntry entry = new(name, t.Now, t.Now.Plus(durationMs), ordered, reason.For(t.State.StateVersion), t.Index);
        t.State = t.State with { Blacklist = t.State.Blacklist.SetItem(name, entry) };
        t.Record(EventKind.NodeBlacklisted, name, new(TextCode.BannedFor, durationMs, reason));
    }
}
