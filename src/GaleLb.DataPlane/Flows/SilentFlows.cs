using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Finds the connections on which a node with <see cref="NodeFlows.RefuseSilent"/> sends no data. A node's packets go to the source address
/// of their flow, so only the holder of that address decides, and only after it has watched for the whole time. Thread-safe.
/// </summary>
/// <param name="heldSources">The source addresses that this replica has a lease for; null if they do not move.</param>
internal sealed class SilentFlows(Func<ImmutableHashSet<GaleAddress>?> heldSources, TimeProvider time)
{
    /// <summary>The first tick may have been nearly over, and the last one may just have begun.</summary>
    private const uint SilentTicks = (uint)(ActiveConnections.SilenceMs / GaleTickLimit.Ms) + 2;

    /// <summary>A little less than flow_grace, so that the first pass ends the connections of a dead node.</summary>
    private static readonly TimeSpan WatchTime = TimeSpan.FromMilliseconds(ActiveConnections.SilenceMs - 1_000);

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(GaleTickLimit.Ms);

    private readonly Lock _gate = new();
    private Dictionary<Generation, (NodeRow Row, long Since)> _watched = [];
    private Dictionary<GaleAddress, long> _heldSince = [];
    private (ForwardingTable Table, LocalBinding Binding)? _applied;

    /// <summary>When the last pass began; null if something has changed since then.</summary>
    private long? _passAt;
    private bool _hasFlowsLeft;

    /// <summary>Takes a table that is in the maps.</summary>
    public void Follow(ForwardingTable table, LocalBinding binding)
    {
        lock (_gate)
        {
            Dictionary<Generation, (NodeRow Row, long Since)> watched = [];
            foreach (NodeRow node in table.Nodes.Where(node => !node.WatchedServices.IsEmpty))
            {
                bool isKnown = _watched.TryGetValue(node.Generation, out (NodeRow Row, long Since) known);
                watched[node.Generation] = (node, isKnown ? known.Since : time.GetTimestamp());
                if (node.Flows == NodeFlows.RefuseSilent && node != known.Row)
                    _passAt = null;
            }

            if (watched.Count == 0)
                _heldSince = [];
            _watched = watched;
            _applied = watched.Values.Any(node => node.Row.Flows == NodeFlows.RefuseSilent) ? (table, binding) : null;
        }
    }

    /// <summary>Whether a pass is due. It also notes which source addresses this replica holds.</summary>
    public bool IsDue()
    {
        lock (_gate)
        {
            if (_watched.Count == 0)
                return false;
            ImmutableHashSet<GaleAddress> held = heldSources() ?? [];
            if (!held.SetEquals(_heldSince.Keys))
            {
                _heldSince = held.ToDictionary(source => source, source => _heldSince.GetValueOrDefault(source, time.GetTimestamp()));
                _passAt = null;
            }

            if (_applied is null)
                return false;
            return _passAt is not { } last || (_hasFlowsLeft && time.GetElapsedTime(last) >= Interval);
        }
    }

    /// <summary>Returns null if no pass is due.</summary>
    /// <param name="allSources">The source addresses of all replicas.</param>
    public Pass? BeginPass(Func<ImmutableHashSet<GaleAddress>> allSources)
    {
        if (!IsDue())
            return null;
        ImmutableHashSet<GaleAddress> all = allSources();
        lock (_gate)
        {
            if (_applied is not var (table, binding))
                return null;
            (_passAt, _hasFlowsLeft) = (time.GetTimestamp(), true);
            return new Pass(new UnservedFlows(table, binding), time)
            {
                Nodes = _watched.Where(node => node.Value.Row.Flows == NodeFlows.RefuseSilent)
                    .ToDictionary(node => node.Key.Value, node => (node.Value.Row, IsLongAgo(node.Value.Since))),
                HeldSources = _heldSince.ToDictionary(source => source.Key, source => IsLongAgo(source.Value)),
                AllSources = all,
            };
        }

        bool IsLongAgo(long timestamp) => time.GetElapsedTime(timestamp) >= WatchTime;
    }

    /// <summary>Passes are repeated while such nodes have connections.</summary>
    public void EndPass(Pass pass)
    {
        lock (_gate)
            _hasFlowsLeft = pass.HasKeptFlows;
    }

    /// <summary>Decides about each flow in one pass over the table. Not thread-safe.</summary>
    internal sealed class Pass(UnservedFlows services, TimeProvider time)
    {
        /// <summary>By generation, each with whether it has been watched for long enough.</summary>
        public required Dictionary<uint, (NodeRow Row, bool IsKnown)> Nodes { get; init; }

        /// <summary>Each with whether it has been held for long enough.</summary>
        public required Dictionary<GaleAddress, bool> HeldSources { get; init; }

        public required ImmutableHashSet<GaleAddress> AllSources { get; init; }

        public bool HasKeptFlows { get; private set; }

        public bool Selects(in GaleFlowKey key, in GaleFlow flow, in GaleFlowSlot slot)
        {
            if (!Nodes.TryGetValue(flow.NodeGeneration, out (NodeRow Row, bool IsKnown) node))
                return false;
            if (services.ServiceOf(key, services.IsOfAnotherReplica(flow)) is not { } service)
                return false;
            if (!node.Row.WatchedServices.Contains(service.Id))
                return false;
            bool isSilent = node.IsKnown && SeesNode(flow, slot) && !HasRecentData(slot);
            HasKeptFlows |= !isSilent;
            return isSilent;
        }

        private bool SeesNode(in GaleFlow flow, in GaleFlowSlot slot) => HeldSources.TryGetValue(flow.Source, out bool isKnown)
            ? isKnown
            : slot.Copied == 0 && !AllSources.Contains(flow.Source);

        /// <summary>The next tick counts as recent too. So may one from an earlier failure, which only delays the end.</summary>
        private bool HasRecentData(in GaleFlowSlot slot)
        {
            uint tick = (uint)slot.Traits >> GaleTickLimit.Shift;
            uint next = (((MonotonicClock.Milliseconds(time) / GaleTickLimit.Ms) + 1) % GaleTickLimit.Count) + 1;
            return tick != 0 && (next + GaleTickLimit.Count - tick) % GaleTickLimit.Count <= SilentTicks;
        }
    }
}
