using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Reads the table of L4 flows. A pass over it holds no lock, so it does not delay a forwarding table.</summary>
internal sealed class FlowReader(KernelSetup setup, DataPlaneState state, LeasedAddresses leased, FlowCopier? copier)
{
    /// <summary>PORT_REUSE_DELAY_MS in bpf/flows/flow_table.h.</summary>
    private const int ResetSilenceMs = 3_000;

    /// <summary>Maps the flow table. The caller disposes of it soon, because mapped pages count as memory of this process.</summary>
    public FlowTable OpenFlows()
    {
        lock (state.Gate)
        {
            state.ThrowIfDisposed();
            return FlowTable.OpenPinned(setup.Pins.Root, setup.FlowSeed);
        }
    }

    public ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit)
    {
        using FlowTable flows = OpenFlows();
        return FlowListing.Read(flows, filter, limit, MonotonicClock.Milliseconds(setup.Time));
    }

    public FlowCensus CountFlows(FlowFilter filter, int clientsMax)
    {
        using FlowTable flows = OpenFlows();
        return FlowCensus.Take(flows, filter, clientsMax, ReadOwn());
    }

    /// <inheritdoc cref="OldestFlows.Find"/>
    public GaleEndRequest[][] FindOldest(FlowFilter filter, IReadOnlyList<FlowQuota> quotas)
    {
        using FlowTable flows = OpenFlows();
        return OldestFlows.Find(flows, filter, quotas, ReadOwn(), MonotonicClock.Milliseconds(setup.Time));
    }

    private OwnFlows ReadOwn() => new(leased.Held, copier?.AllSources ?? []);

    public FlowRow? FindFlow(Protocol protocol, IPEndPoint client, IPEndPoint service)
    {
        using FlowTable flows = OpenFlows();
        return FlowListing.Find(flows, protocol, client, service, MonotonicClock.Milliseconds(setup.Time));
    }

    /// <inheritdoc cref="IFlowAccess.ReadActivity"/>
    public IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes)
    {
        NodeRow[] rows;
        NodeActivity[] activity;
        lock (state.Gate)
        {
            state.ThrowIfDisposed();
            rows = [.. (state.Table?.Nodes ?? []).Where(row => nodes.Contains(row.Key))];
            activity = [.. rows.Select(row => new NodeActivity
            {
                // Without counters, clients of L2 and L3 services would go unnoticed.
                HasConnections = !setup.Maps.Traffic.Counts(row.Index.Value),
                Packets = CounterReader.ReadTraffic(setup.Maps, row.Index).PacketsToNode,
            })];
        }

        if (rows.Length > 0)
            FindFlows(rows, activity);
        return rows.Zip(activity).GroupBy(node => node.First.Key, node => node.Second).ToDictionary(
            node => node.Key,
            node => node.Aggregate((one, other) => new NodeActivity(
                one.HasConnections || other.HasConnections, one.HasDatagramFlows || other.HasDatagramFlows, one.Packets + other.Packets)));
    }

    /// <inheritdoc cref="IFlowAccess.FindUsedSources"/>
    public IReadOnlySet<IPAddress> FindUsedSources()
    {
        HashSet<GaleAddress> used = [];
        uint nowMs = MonotonicClock.Milliseconds(setup.Time);
        using FlowTable flows = OpenFlows();
        for (int set = 0; set < flows.Sets; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (!flows.TryRead(set, slot, out _, out GaleFlow flow) || flow.Direction != GaleFlowDirection.Forward)
                    continue;
                // A silent flow counts until it expires, because a copy does not know its last packet.
                if (flow.State is not (GaleFlowState.TimeWait or GaleFlowState.Closed) || MayBeConnected(flow, nowMs))
                    used.Add(flow.Source);
            }
        }

        return used.Select(source => source.ToIPAddress()).ToHashSet();
    }

    /// <summary>Notes in the activity of each row whether its node has open connections or UDP flows.</summary>
    private void FindFlows(NodeRow[] rows, NodeActivity[] activity)
    {
        Dictionary<(ushort Index, uint Generation), int> positions =
            rows.Index().ToDictionary(row => (row.Item.Index.Value, row.Item.Generation.Value), row => row.Index);
        uint nowMs = MonotonicClock.Milliseconds(setup.Time);
        using FlowTable flows = OpenFlows();
        for (int set = 0; set < flows.Sets; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (!flows.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow))
                    continue;
                if (!positions.TryGetValue((flow.NodeIndex, flow.NodeGeneration), out int position))
                    continue;
                if (MayBeConnected(flow, nowMs))
                    activity[position] = activity[position] with { HasConnections = true };
                if (key.Protocol == (byte)Protocol.Udp && flow.StaysWithNode(key))
                    activity[position] = activity[position] with { HasDatagramFlows = true };
            }
        }
    }

    /// <summary>
    /// As for max_connections, a half-closed connection that has long been silent is over. A reset may be a stray one, so it counts only
    /// after a short silence.
    /// </summary>
    private bool MayBeConnected(in GaleFlow flow, uint nowMs) => flow.State switch
    {
        GaleFlowState.SynReceived or GaleFlowState.Established => true,
        GaleFlowState.Fin => (int)(nowMs - flow.LastSeenMs) < setup.Options.Timeouts.Fin.TotalMilliseconds,
        GaleFlowState.Closed => (int)(nowMs - flow.LastSeenMs) < ResetSilenceMs,
        _ => false,
    };
}
