using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>Finds, counts and ends the flows through this replica, and counts the source ports for them. Thread-safe.</summary>
public interface IFlowAccess
{
    /// <summary>The NAT source addresses with their ports. Empty without source NAT.</summary>
    ImmutableArray<SourceAddressPorts> SourcePorts { get; }

    /// <summary>Counts the source ports towards one port of a node; 0 for an unknown node, and without source NAT.</summary>
    int CountSourcePorts(NodeIndex node);

    /// <summary>Lists current flows in no particular order. Flows that begin or end meanwhile may be missing.</summary>
    /// <param name="limit">The maximum number of flows.</param>
    ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit);

    /// <summary>Counts current flows. This takes some milliseconds for each 100,000 flows.</summary>
    /// <param name="clientsMax">The number of clients with most flows to name.</param>
    FlowCensus CountFlows(FlowFilter filter, int clientsMax);

    /// <summary>Counts the open TCP connections of L2 and L3 by the name of their node. This takes some milliseconds.</summary>
    IReadOnlyDictionary<string, long> CountDirectConnections();

    /// <summary>Finds what is still forwarded to the named nodes; unused ones may be missing. Reads the whole flow table.</summary>
    IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes);

    /// <summary>Returns the NAT source addresses of all flows and copies that have not ended. Reads the whole flow table.</summary>
    IReadOnlySet<IPAddress> FindUsedSources();

    /// <summary>Finds the flow of a client's packet; null if there is none.</summary>
    FlowRow? FindFlow(Protocol protocol, IPEndPoint client, IPEndPoint service);

    /// <summary>Returns what persistence remembers of a client; null for nothing.</summary>
    KeptClient? FindClient(string service, IPAddress client);

    /// <summary>
    /// Ends the matching L4 flows, also those that are copies. Both ends of TCP connections are told as on_node_failure says. Returns how
    /// many flows were open.
    /// </summary>
    /// <exception cref="DataPlaneException">The kernel cannot run the program for it.</exception>
    long EndFlows(FlowFilter filter);

    /// <summary>
    /// Ends the oldest matching flows of each node, among those that <see cref="CountFlows"/> counts as open. Their copies at other
    /// replicas follow. Returns how many have ended for each quota.
    /// </summary>
    /// <exception cref="DataPlaneException">The kernel cannot run the program for it.</exception>
    ImmutableArray<long> EndOldestFlows(FlowFilter filter, IReadOnlyList<FlowQuota> quotas);
}
