using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Flows;

/// <summary>Finds the oldest open flows of several nodes, in one pass over the table.</summary>
internal static class OldestFlows
{
    /// <summary>Returns the requests that end them, for each quota.</summary>
    public static GaleEndRequest[][] Find(FlowTable table, FlowFilter filter, IReadOnlyList<FlowQuota> quotas, OwnFlows own, uint nowMs)
    {
        PriorityQueue<GaleEndRequest, uint>[] byAge = [.. quotas.Select(_ => new PriorityQueue<GaleEndRequest, uint>())];
        Dictionary<uint, int> quotaOf = quotas.Index()
            .SelectMany(quota => quota.Item.Places, (quota, place) => ((uint)place.Value, quota.Index)).ToDictionary();
        for (int set = 0; set < table.Sets; set++)
        {
            ref GaleFlowSet bucket = ref table.At(set);
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (bucket.Tag[slot] == 0)
                    continue;
                // The version is read first, so that the program leaves a flow alone that has taken the slot since.
                uint version = Volatile.Read(ref bucket.Slot[slot].Version);
                if (!table.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow) || !quotaOf.TryGetValue(flow.NodeIndex, out int n))
                    continue;
                if (!flow.StaysWithNode(key) || !filter.Matches(key, flow) || !own.Contains(table, set, slot, flow))
                    continue;
                GaleEndRequest request = new() { Slot = (uint)((set * FlowEnder.SlotsInSet) + slot), Version = version };
                byAge[n].Enqueue(request, MonotonicClock.MsSince(flow.CreatedMs, nowMs));
                if (byAge[n].Count > quotas[n].Count)
                    byAge[n].Dequeue();
            }
        }

        return [.. byAge.Select(oldest => oldest.UnorderedItems.Select(item => item.Element).ToArray())];
    }
}
