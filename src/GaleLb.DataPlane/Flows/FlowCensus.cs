using System.Collections.Immutable;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>The flows of one service to one port of a node. Flows to the same port compete for source ports.</summary>
public readonly record struct FlowTarget(ServiceId Service, NodeIndex Node, Generation Generation, Protocol Protocol, ushort NodePort);

/// <param name="Open">Flows that keep their slot and their port. With a filter by state: the flows in that state.</param>
/// <param name="All">These, and the half-open and ended ones.</param>
public readonly record struct FlowCount(long Open, long All)
{
    /// <summary>Answered UDP flows that are still half-open. They stay with their node, but others may take their slots.</summary>
    public long Brief { get; init; }

    /// <summary>The flows that count as open connections for users.</summary>
    public long Connections => Open + Brief;
}

/// <summary>The flows of this replica, counted in one pass over the table.</summary>
/// <param name="Clients">Open flows by IPv4 address or IPv6 /64, the largest first.</param>
/// <param name="Copies">Open flows of other replicas. The other counts lack them.</param>
public sealed record FlowCensus(
    IReadOnlyDictionary<FlowTarget, FlowCount> Targets, ImmutableArray<(IPNetwork Client, long Open)> Clients, long Copies)
{
    public static FlowCensus Empty { get; } = new(ImmutableDictionary<FlowTarget, FlowCount>.Empty, [], 0);

    /// <summary>Half-open and ended flows by client, the largest first. They show who opens many short connections.</summary>
    public ImmutableArray<(IPNetwork Client, long Flows)> RecentClients { get; init; } = [];

    /// <param name="clientsMax">The number of clients to return in each list.</param>
    internal static FlowCensus Take(FlowTable table, FlowFilter filter, int clientsMax, OwnFlows own)
    {
        Dictionary<FlowTarget, FlowCount> targets = [];
        Dictionary<GaleAddress, long> clients = [], recent = [];
        long copies = 0;
        for (int set = 0; set < table.Sets; set++)
        {
            if (!((ReadOnlySpan<ushort>)table.At(set).Tag).ContainsAnyExcept((ushort)0))
                continue;
            for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
            {
                if (!table.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow) || flow.Direction != GaleFlowDirection.Forward
                    || !filter.Matches(key, flow))
                {
                    continue;
                }

                int open = filter.State is not null || flow.IsOpen ? 1 : 0;
                if (!own.Contains(table, set, slot, flow))
                {
                    copies += open;
                    continue;
                }

                FlowTarget target = new(
                    new ServiceId(flow.ServiceId), new NodeIndex(flow.NodeIndex), new Generation(flow.NodeGeneration),
                    (Protocol)key.Protocol, flow.DestinationPort.Host);
                ref FlowCount count = ref CollectionsMarshal.GetValueRefOrAddDefault(targets, target, out _);
                int brief = open == 0 && flow.StaysWithNode(key) ? 1 : 0;
                count = new FlowCount(count.Open + open, count.All + 1) { Brief = count.Brief + brief };
                if (clientsMax > 0)
                    CollectionsMarshal.GetValueRefOrAddDefault(open + brief > 0 ? clients : recent, ClientOf(key.Source), out _)++;
            }
        }

        return new FlowCensus(targets, Largest(clients, clientsMax), copies) { RecentClients = Largest(recent, clientsMax) };
    }

    private static ImmutableArray<(IPNetwork, long)> Largest(Dictionary<GaleAddress, long> clients, int most) =>
    [
        .. clients.OrderByDescending(client => client.Value).Take(most)
            .Select(client => (new IPNetwork(client.Key.ToIPAddress(), client.Key.IsIPv4 ? 32 : 64), client.Value)),
    ];

    /// <summary>One IPv6 host can use all addresses of its /64.</summary>
    private static GaleAddress ClientOf(GaleAddress address)
    {
        if (!address.IsIPv4)
            address.Word[2] = address.Word[3] = default;
        return address;
    }
}
