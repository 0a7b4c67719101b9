using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>Proposes the end of everything that lasts for a fixed time. Each leader begins with a new one.</summary>
internal sealed class Expirations
{
    /// <summary>Above this many nodes, records whose address was taken over are removed without waiting for forget_after.</summary>
    private const int CrowdedFrom = ForwardingTable.NodesMax / 4 * 3;

    private readonly ExpirySweep<NodeRecord> _displaced = new();
    private readonly ExpirySweep<NodeRecord> _departures = new();
    private readonly ExpirySweep<BlacklistEntry> _blacklist = new();
    private readonly ExpirySweep<RetiredPlace> _retired = new();
    private readonly ExpirySweep<BlockRecord> _blocks = new();
    private readonly ExpirySweep<ServiceRecord> _starts = new();

    /// <summary>
    /// Ends blacklistings, retired slots, departures and blocks whose time is over, raises the weights of starting nodes, and removes
    /// replaced nodes if the cluster is nearly full.
    /// </summary>
    public void Propose(ClusterState state, ImmutableArray<Command>.Builder commands, LogTime logTimeNow, TimeSpan now)
    {
        // Machines that return at their old addresses under new names could otherwise fill the cluster within forget_after.
        if (state.Nodes.Count >= CrowdedFrom)
        {
            _displaced.Collect(
                state.Nodes, state.Nodes.Values,
                n => n is { Place: null, Phase: NodePhase.Down, Draining: false, WeightOverride: not 0 } ? n.PhaseSince : null,
                n => new RemoveNode(n.Name, Force: true), commands, logTimeNow, now);
        }

        _blacklist.Collect(
            state.Blacklist, state.Blacklist.Values, e => e.Until, e => new BlacklistExpired(e.Node, e.LastChange), commands, logTimeNow,
            now);
        long grace = state.NodeHealth.FlowGraceMs;
        _retired.Collect(
            state.Retired, state.Retired.Values, r => r.Since.Plus(grace), r => new PlaceReleased(r.Place.Index, r.Place.Generation),
            commands, logTimeNow, now);
        _departures.Collect(
            state.Nodes, state.Nodes.Values, n => DepartureRules.NextExpiry(state, n), n => new DeparturesExpired(n.Name), commands,
            logTimeNow, now);
        _blocks.Collect(
            state.Blocks, state.Blocks.Values, b => b.Until, b => new BlockExpired(b.Prefix, b.LastChange), commands, logTimeNow, now);
        _starts.Collect(
            state.Services, state.Services.Values, s => s.SlowStart.NextStepAt(s.Definition.SlowStartMs), s => new AdvanceSlowStart(s.Name),
            commands, logTimeNow, now);
    }
}
