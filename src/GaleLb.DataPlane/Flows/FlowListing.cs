using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>Lists flows for the REST API.</summary>
internal static class FlowListing
{
    public static ImmutableArray<FlowRow> Read(FlowTable table, FlowFilter filter, int limit, uint nowMs)
    {
        ImmutableArray<FlowRow>.Builder rows = ImmutableArray.CreateBuilder<FlowRow>();
        for (int set = 0; set < table.Sets && rows.Count < limit; set++)
        {
            for (int slot = 0; slot < GaleLimit.FlowSlots && rows.Count < limit; slot++)
            {
                if (table.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow) && flow.Direction == GaleFlowDirection.Forward
                    && filter.Matches(key, flow))
                {
                    rows.Add(Describe(key, flow, nowMs));
                }
            }
        }

        return rows.ToImmutable();
    }

    public static FlowRow? Find(FlowTable table, Protocol protocol, IPEndPoint client, IPEndPoint service, uint nowMs)
    {
        GaleFlowKey key = new()
        {
            Source = GaleAddress.From(client.Address),
            Destination = GaleAddress.From(service.Address),
            SourcePort = new Be16((ushort)client.Port),
            DestinationPort = new Be16((ushort)service.Port),
            Protocol = (byte)protocol,
        };
        return table.TryLookUp(key, out GaleFlow flow) ? Describe(key, flow, nowMs) : null;
    }

    private static FlowRow Describe(in GaleFlowKey key, in GaleFlow flow, uint nowMs) => new(
        (Protocol)key.Protocol,
        new IPEndPoint(key.Source.ToIPAddress(), key.SourcePort.Host),
        new IPEndPoint(key.Destination.ToIPAddress(), key.DestinationPort.Host),
        new IPEndPoint(flow.Source.ToIPAddress(), flow.SourcePort.Host),
        new IPEndPoint(flow.Destination.ToIPAddress(), flow.DestinationPort.Host),
        new NodeIndex(flow.NodeIndex),
        new ServiceId(flow.ServiceId),
        SnakeCase.Of(flow.ShownState),
        KnownAge(MonotonicClock.MsSince(flow.CreatedMs, nowMs)),
        TimeSpan.FromMilliseconds(MonotonicClock.IdleMs(flow.LastSeenMs, nowMs)))
    { WasEnded = flow.NodeGeneration == GaleLimit.GenerationEnded };

    private static TimeSpan? KnownAge(uint ageMs) => ageMs < MonotonicClock.AgeMaxMs ? TimeSpan.FromMilliseconds(ageMs) : null;
}
