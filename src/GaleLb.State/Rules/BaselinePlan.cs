using System.Collections.Immutable;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Settings;

namespace GaleLb.State.Rules;

/// <summary>
/// What a new baseline changes, whether a file is applied, reloaded or staged. What the baseline names belongs to the files, and leaves
/// with them. Other services and defined nodes belong to groups or were added by commands, and stay.
/// </summary>
internal sealed class BaselinePlan
{
    private readonly Transition _t;
    private readonly ClusterSettings _next;
    private readonly DefinitionChange _change;
    private readonly ImmutableArray<AddressPool> _pools;
    private readonly ImmutableArray<FloatingDefinition> _floating;

    /// <param name="wanted">The sections that get these definitions. The other ones of <paramref name="next"/> stay as they are.</param>
    /// <param name="prunes">Whether to remove what commands have added.</param>
    public BaselinePlan(Transition t, ClusterSettings next, ClusterSettings wanted, bool prunes)
    {
        (_t, _next) = (t, next);
        _change = FindChange(t.State, next, wanted, prunes) with { FormerFile = t.State.Baseline };
        _pools = PoolRules.After(t.State, next, wanted.Pools, prunes);
        _floating = FloatingRules.After(t.State, next, wanted.Floating, prunes);
        bool hasSameSections = _pools.SequenceEqual(t.State.Pools.Defined) && _floating == t.State.Floating;
        IsEmpty = _change.IsEmpty && hasSameSections && t.State.Baseline.IsSameAs(next);
    }

    public bool IsEmpty { get; }

    /// <summary>After a refusal, the caller has to discard the state.</summary>
    /// <returns>The refusal; null if there is none.</returns>
    public CommandAnswer? CarryOut(Overrides overrides)
    {
        Transition t = _t;
        ClusterSettings old = t.State.Baseline;
        // A service of this file can take an address that has floated so far.
        t.State = t.State with { Floating = _floating };
        if ((GroupRules.CheckFile(t, _next) ?? PoolRules.Check(t, _pools) ?? Unstage(overrides)) is { } obstacle)
            return obstacle;
        if (_change.FindMisfits(t).Select(misfit => misfit.Refusal).FirstOrDefault() is { } refusal)
            return refusal;
        t.Record(EventKind.SettingsChanged, "baseline", ClusterRules.DescribeDifference(old, _next));
        t.State = t.State with
        {
            // The leader goes on with the last answer of a source as long as it is the same object.
            Baseline = _next with { Sources = [.. _next.Sources.Select(s => old.Sources.FirstOrDefault(s.Equals) ?? s)] },
            Staged = null,
            Pools = t.State.Pools with { Defined = _pools },
            NodeHealth = _next.NodeHealth,
            SettingsLastChange = t.Index,
        };
        return _change.CarryOut(t, overrides) ?? FloatingRules.Check(t, t.State);
    }

    private static DefinitionChange FindChange(ClusterState state, ClusterSettings next, ClusterSettings wanted, bool prunes)
    {
        ClusterSettings old = state.Baseline;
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

    /// <summary>Withdraws other staged settings. Returns the refusal if that is not allowed.</summary>
    private CommandAnswer? Unstage(Overrides overrides)
    {
        if (_t.State.Staged is not { } staged || staged.Settings.IsSameAs(_next))
            return null;
        if (!overrides.HasFlag(Overrides.Unstage))
        {
            return CommandGuard.Conflict(
                _t, $"other settings were staged at index {staged.Index}, and would replace these; withdraw them first "
                + "(`galectl config unstage`), or", Overrides.Unstage);
        }

        StagingRules.Unstage(_t);
        return null;
    }
}
