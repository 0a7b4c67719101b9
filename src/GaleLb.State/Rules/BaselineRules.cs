using System.Collections.Immutable;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>
/// Applies and reloads configuration files. What the baseline names belongs to the files, and leaves with them. Other services and
/// defined nodes belong to groups or were added by commands, and stay.
/// </summary>
internal static class BaselineRules
{
    public static CommandAnswer Apply(Transition t, BaselineChange command) => t.Attempt(() =>
    {
        if (command.Settings.Check(t.State.StateVersion, mayNameOthers: true) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        if (GroupRules.CheckFile(t, command.Settings) is { } owned)
            return owned;
        ClusterSettings old = t.State.Baseline;
        DefinitionChange change = FindChange(t.State, command) with { FormerFile = old };
        ClusterSettings wanted = (command as ReloadSettings)?.Edited ?? command.Settings;
        bool prunes = command is ApplySettings { Prune: true };
        ImmutableArray<AddressPool> pools = PoolRules.After(t.State, command.Settings, wanted.Pools, prunes);
        ImmutableArray<FloatingDefinition> floating = FloatingRules.After(t.State, command.Settings, wanted.Floating, prunes);
        bool changes = !change.IsEmpty || !old.IsSameAs(command.Settings) || !pools.SequenceEqual(t.State.Pools.Defined);
        changes |= floating != t.State.Floating;
        // A service of this file can take an address that has floated so far.
        t.State = t.State with { Floating = floating };
        if (changes && (PoolRules.Check(t, pools) ?? Change(t, command, change, pools)) is { } refusal)
            return refusal;
        if (changes || command is ReloadSettings)
            KeepFiles(t, command, old);
        if (changes)
            return t.Ok();
        // A script that keeps forcing the present file must not withdraw a staged one, with which some replicas may run already.
        bool unstages = t.Overrides.HasFlag(Overrides.Unstage) && t.Overrides != Overrides.Force;
        return unstages && t.State.Staged is not null ? ClusterRules.Apply(t, new UnstageSettings()) : t.Ok(TextCode.NothingToChange);
    });

    private static DefinitionChange FindChange(ClusterState state, BaselineChange command)
    {
        ClusterSettings old = state.Baseline, next = command.Settings, wanted = (command as ReloadSettings)?.Edited ?? next;
        bool prunes = command is ApplySettings { Prune: true };
        HashSet<string> oldServices = [.. old.Services.Select(s => s.Name)], oldNodes = [.. old.Nodes.Select(n => n.Name)];
        HashSet<string> services = [.. next.Services.Concat(wanted.Services).Select(s => s.Name)];
        HashSet<string> nodes = [.. next.Nodes.Concat(wanted.Nodes).Select(n => n.Name)];
        IEnumerable<string> leavingServices = state.Services.Values.Where(s => s.Definition.Group.Length == 0).Select(s => s.Name)
            .Where(name => !services.Contains(name) && (prunes || oldServices.Contains(name)));
        IEnumerable<NodeDefinition> defined = state.Nodes.Values.Select(n => n.Definition).OfType<NodeDefinition>();
        IEnumerable<string> leavingNodes = defined.Where(Leaves).Select(n => n.Name);
        return new DefinitionChange(
            [.. wanted.Services.Where(s => state.FindService(s.Name) is not { } present || !s.Describes(present.Definition))],
            [.. wanted.Nodes.Where(n => !n.Equals(state.FindNode(n.Name)?.Definition))], [.. leavingServices],
            [.. leavingNodes]);

        bool Leaves(NodeDefinition node)
        {
            bool isStillOwned = node.Group.Length > 0 || nodes.Contains(node.Name) || next.Sources.AnyOwns(node);
            if (isStillOwned)
                return false;
            return prunes || oldNodes.Contains(node.Name) || old.Sources.AnyOwns(node);
        }
    }

    /// <summary>Returns the refusal; null if there is none.</summary>
    private static CommandAnswer? Change(Transition t, BaselineChange command, DefinitionChange change, ImmutableArray<AddressPool> pools)
    {
        Overrides overrides = (command as ApplySettings)?.Overrides ?? Overrides.None;
        ClusterSettings old = t.State.Baseline, next = command.Settings;
        if (t.State.Staged is { } staged && !staged.Settings.IsSameAs(next))
        {
            if (!overrides.HasFlag(Overrides.Unstage))
            {
                return CommandGuard.Conflict(
                    t, $"other settings were staged at index {staged.Index}, and would replace these; withdraw them first "
                    + "(galectl config unstage), or", Overrides.Unstage);
            }

            t.Record(EventKind.SettingsChanged, "staged", TextCode.Withdrawn);
        }

        if (change.FindMisfits(t).Select(misfit => misfit.Refusal).FirstOrDefault() is { } refusal)
            return refusal;
        t.Record(EventKind.SettingsChanged, "baseline", ClusterRules.DescribeDifference(old, next));
        t.State = t.State with
        {
            // The leader goes on with the last answer of a source as long as it is the same object.
            Baseline = next with { Sources = [.. next.Sources.Select(s => old.Sources.FirstOrDefault(s.Equals) ?? s)] },
            Staged = null,
            Pools = t.State.Pools with { Defined = pools },
            NodeHealth = next.NodeHealth,
            SettingsLastChange = t.Index,
        };
        return change.CarryOut(t, overrides) ?? FloatingRules.Check(t, t.State);
    }

    /// <summary>Records the files of all members. One without a record has had the baseline so far.</summary>
    private static void KeepFiles(Transition t, BaselineChange command, ClusterSettings old)
    {
        ImmutableSortedDictionary<MemberId, MemberFile> files = t.State.MemberFiles.Clear();
        foreach ((MemberId member, string digest) in command.Members)
        {
            MemberFile file = t.State.MemberFiles.GetValueOrDefault(member) ?? new MemberFile(member, "", old);
            if (command is ReloadSettings reload && reload.Member == member)
            {
                t.State = FormerFiles.Add(t.State, file.Taken);
                file = file with { Taken = reload.File };
            }
            files = files.SetItem(member, digest.Length > 0 ? file with { Running = digest } : file);
        }

        t.State = t.State with { MemberFiles = files, MemberFilesLastChange = t.Index };
    }
}
