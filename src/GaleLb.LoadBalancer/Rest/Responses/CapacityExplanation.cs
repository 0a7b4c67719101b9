using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Rest.Responses;

/// <summary>
/// Adds a lack of slots or source ports to the explanation of a new connection. A test run of the packet programs cannot find it, because
/// it reserves neither.
/// </summary>
internal static class CapacityExplanation
{
    /// <returns>The explanation, and the reason for which the packet would be dropped; null if there is room.</returns>
    public static (PacketExplanation Explanation, string? Reason) Add(PacketExplanation found, Capacity capacity, ForwardingTable table)
    {
        if (found is not { Verdict: "forward", KnownFlow: false, Node: { } node }
            || table.Services.FirstOrDefault(row => row.Name == found.Service) is not { Forwarding: ForwardingMode.L4 } service)
        {
            return (found, null);
        }

        if (capacity is { LacksSlots: true, IsTableNearlyFull: true })
        {
            return Refuse(
                found, "drop_table_full",
                $"But the flow table is full: it has {capacity.Flows} open connections, and established_flows is {capacity.FlowsMax}. "
                + "This replica refuses those new ones that find no slot.");
        }

        ILookup<NodeIndex, PortUse> uses = capacity.Ports
            .Where(use => use.Protocol == service.Protocol)
            .Where(use => use.Port == (service.Definition.MapsEachPort ? found.NodePort : service.PortAt(use.Node, 0)))
            .Where(use => use.Node.Address.AddressFamily == node.Address.AddressFamily)
            .ToLookup(use => use.Node.SecondOf ?? use.Node.Index);
        if (uses[node.SecondOf ?? node.Index].FirstOrDefault() is not { Share: >= Capacity.WarningShare } own)
            return (found, null);
        string used = $"{own.Used} of the {own.Ports} source ports towards {node.Name} are in use.";
        if (!own.IsExhausted)
            return (found with { Why = found.Why.Add(used) }, null);
        IEnumerable<NodeIndex> ring = (table.Rings.FirstOrDefault(row => row.Id == service.Ring)?.Slots ?? []).Distinct();
        if (!ring.All(other => uses[other].Any(use => use.IsExhausted)))
            return (found with { Why = found.Why.Add($"{used} Without a free one, the connection goes to another node.") }, null);
        return capacity.LacksPorts || own.Used >= own.Ports
            ? Refuse(found, "drop_ports", $"But {used} No other node of the ring has free ones, so this replica refuses new connections.")
            : (found with { Why = found.Why.Add($"{used} Without a free one, the connection is refused.") }, null);
    }

    private static (PacketExplanation, string) Refuse(PacketExplanation found, string reason, string why) =>
        (found with { Verdict = "refuse", Why = found.Why.Add(why) }, reason);
}
