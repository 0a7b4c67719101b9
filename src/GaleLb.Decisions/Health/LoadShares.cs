using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Decides, on the leader, which part of its weight each node gets from <c>LeastLoadScheduler</c>. Compares the loads that nodes
/// report with that of the median node, relative to their weights (docs/decisions/0018-least-load-only-lowers-weights.md).
/// </summary>
/// <remarks>
/// <para>A node with more load than the median node is slow. Its share depends only on its present load, so shares settle.</para>
/// <para>
/// A node with less load may be fast, new, or failing fast. It gets no more of the ring than its configured weight gives it: what slow
/// nodes lose goes to the others.
/// </para>
/// </remarks>
internal sealed class LoadShares
{
    /// <summary>
    /// The full share, in hundredths of a percent. Averages need more precision than <see cref="NodeRecord.LoadShare"/> has.
    /// </summary>
    private const int Whole = 10_000;

    /// <summary>The minimum share of a slow node. It still gets some connections, which show when it becomes faster.</summary>
    private const int ShareMin = Whole / 10;

    /// <summary>In one round, at most one of this many slots moves to another node.</summary>
    private const int SlotsPerMove = 50;

    /// <summary>
    /// The fewest nodes whose loads are compared. With two nodes, it is unknown whether one is slow or the other one fails fast.
    /// </summary>
    private const int NodesMin = 3;

    /// <summary>Smaller loads and differences are treated as random.</summary>
    private const long Noise = 5 * ReportedLoad.One;

    private static readonly TimeSpan RoundMin = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, ReportedLoad> _loads = new(StringComparer.Ordinal);
    private TimeSpan _nextAt;

    /// <summary>Forgets all loads. The first round starts after the nodes have reported again.</summary>
    public void BecomeLeader(ClusterState state, TimeSpan now)
    {
        _loads.Clear();
        _nextAt = now + Round(state);
    }

    /// <summary>Records the load in a heartbeat of a node that is in the rings.</summary>
    public void Observe(Heartbeat heartbeat)
    {
        if (heartbeat.Load is not { } load)
        {
            _loads.Remove(heartbeat.Node);
            return;
        }

        if (!_loads.TryGetValue(heartbeat.Node, out ReportedLoad? reported))
            _loads.Add(heartbeat.Node, reported = new ReportedLoad());
        reported.Add(load);
    }

    /// <summary>Forgets a node that left the rings. Its load is not valid after its return.</summary>
    public void Forget(string node) => _loads.Remove(node);

    /// <summary>Appends commands for shares that must change. Does nothing until the next round is due.</summary>
    public void Decide(ClusterState state, ImmutableArray<Command>.Builder commands, TimeSpan now)
    {
        if (now < _nextAt)
            return;
        _nextAt = now + Round(state);
        string[] services = [.. state.Services.Values.Where(s => s.Definition.Scheduler.Implementation().UsesLoad).Select(s => s.Name)];
        if (services.Length == 0)
        {
            foreach (NodeRecord node in state.Nodes.Values.Where(node => node.LoadShare < 100))
                commands.Add(new SetLoadShare(node.Name, 100));
            return;
        }

        // A node reports one load for all of its services, so only nodes with the same services are comparable.
        foreach (IGrouping<string, NodeRecord> alike in state.Nodes.Values
            .Where(node => node.InRing && services.Any(node.Passes))
            .GroupBy(node => string.Join(',', node.Services), StringComparer.Ordinal))
        {
            Adjust([.. alike], commands);
        }
    }

    private static TimeSpan Round(ClusterState state)
    {
        TimeSpan heartbeats = TimeSpan.FromMilliseconds(2 * state.NodeHealth.HeartbeatIntervalMs);
        return heartbeats > RoundMin ? heartbeats : RoundMin;
    }

    private void Adjust(NodeRecord[] nodes, ImmutableArray<Command>.Builder commands)
    {
        long[] changes = [.. nodes.Zip(Targets(nodes), (node, target) => target - (node.LoadShare * Whole / 100))];
        long moved = nodes.Zip(changes, (node, change) => node.EffectiveWeight * Math.Abs(change)).Sum();
        long movedMax = nodes.Sum(node => (long)node.EffectiveWeight * node.LoadShare * Whole / 100) / SlotsPerMove;
        foreach ((NodeRecord node, long change) in nodes.Zip(changes))
        {
            long step = ToPercent(moved > movedMax ? change * movedMax / moved : change);
            if (step == 0 && change >= Whole / 100)
                step = 1; // A rise that the limit makes smaller than one percent must not be lost in each round.
            if (step != 0)
                commands.Add(new SetLoadShare(node.Name, (byte)(node.LoadShare + step)));
        }
    }

    /// <summary>Returns the share of each node for the current loads.</summary>
    private long[] Targets(NodeRecord[] nodes)
    {
        long?[] loads = Array.ConvertAll(nodes, node => _loads.GetValueOrDefault(node.Name)?.Average);
        long[] relative = [.. nodes.Zip(loads, (node, load) => load / node.EffectiveWeight).OfType<long>().Order()];

        // The upper median: if half of the nodes fail fast, the others do not look slow.
        long median = relative.Length < NodesMin ? 0 : relative[relative.Length / 2];
        long[] targets = new long[nodes.Length];
        long weights = 0;
        long weightsGiven = 0;
        List<int> below = [];
        for (int i = 0; i < nodes.Length; i++)
        {
            long usual = median * nodes[i].EffectiveWeight;
            if (loads[i] < (usual * 4 / 5) - Noise)
            {
                below.Add(i);
                continue;
            }

            targets[i] = loads[i] is { } load && usual >= Noise ? ShareOf(nodes[i], load, usual) : Whole;
            weights += nodes[i].EffectiveWeight;
            weightsGiven += nodes[i].EffectiveWeight * targets[i];
        }

        // With the average share of the other nodes, a node gets the part of the ring that its configured weight gives it.
        foreach (int i in below)
            targets[i] = weightsGiven / weights;
        return targets;
    }

    /// <summary>
    /// Returns the share of a node whose load is at least about the usual one. Twice the usual load results in about 40 %.
    /// </summary>
    private static long ShareOf(NodeRecord node, long load, long usual)
    {
        long present = node.LoadShare * Whole / 100;
        long usualMax = (usual * 5 / 4) + Noise;
        if (load <= usualMax)
            return load <= usual ? Whole : present;
        long part = Whole * usualMax / load;
        long share = Math.Max(ShareMin, part * part / Whole);

        // Small differences are ignored, because loads vary randomly.
        return Math.Abs(share - present) < present / 5 ? present : share;
    }

    /// <summary>Converts a share to percent. It rounds down, so that no node gets more than it should.</summary>
    private static long ToPercent(long share) => (share >= 0 ? share : share - (Whole / 100) + 1) / (Whole / 100);
}
