using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Finds out whether nodes are still in use.</content>
public sealed partial class KernelDataPlane
{
    public IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes)
    {
        NodeRow[] rows;
        NodeActivity[] activity;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            rows = [.. (_table?.Nodes ?? []).Where(row => nodes.Contains(row.Key))];
            activity = [.. rows.Select(row => new NodeActivity
            {
                // Without counters, clients of L2 and L3 services would go unnoticed.
                HasConnections = !_programs.Maps.Traffic.Counts(row.Index.Value),
                Packets = CounterReader.ReadTraffic(_programs.Maps, row.Index).PacketsToNode,
            })];
        }

        if (rows.Length > 0)
            FindFlows(rows, activity);
        return rows.Zip(activity).GroupBy(node => node.First.Key, node => node.Second).ToDictionary(
            node => node.Key,
            node => node.Aggregate((one, other) => new NodeActivity(
                one.HasConnections || other.HasConnections, one.HasDatagramFlows || other.HasDatagramFlows, one.Packets + other.Packets)));
    }

    private void FindFlows(NodeRow[] rows, NodeActivity[] activity)
    {
        Dictionary<(ushort Index, uint Generation), int> positions =
            rows.Index().ToDictionary(row => (row.Item.Index.Value, row.Item.Generation.Value), row => row.Index);
        uint nowMs = MonotonicClock.Milliseconds(_time);
        using FlowTable flows = OpenFlows();
        for (int set = 0; set < flows.Sets; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (!flows.TryRead(set, slot, out _, out GaleFlow flow))
                    continue;
                if (!positions.TryGetValue((flow.NodeIndex, flow.NodeGeneration), out int position))
                    continue;
                // As for max_connections, a half-closed connection that has long been silent is over.
                bool isOpen = flow.State is GaleFlowState.SynReceived or GaleFlowState.Established
                    || (flow.State == GaleFlowState.Fin && (int)(nowMs - flow.LastSeenMs) < _options.Timeouts.Fin.TotalMilliseconds);
                if (isOpen)
                    activity[position] = activity[position] with { HasConnections = true };
                if (flow.State == GaleFlowState.Udp)
                    activity[position] = activity[position] with { HasDatagramFlows = true };
            }
        }
    }
}
