using System.Text;
using GaleLb.Api;
using GaleLb.LoadBalancer.Documents;
using GaleLb.State;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Rest.Prometheus.Metrics;

namespace GaleLb.LoadBalancer.Rest.Prometheus;

/// <summary>Writes the nodes of each service, and the state of each node. No metric has a series for each pair of the two.</summary>
internal static class NodeMetrics
{
    public const int StateSeriesMax = 1000;

    public static void WriteServices(StringBuilder text, IReadOnlyList<ServiceSummaryDocument> services)
    {
        Write("galelb_service_nodes", "Nodes of a service, in any state.", service => service.Nodes);
        Write(
            "galelb_service_routable_nodes", "Nodes that get new connections of a service, without suspects and others that fail.",
            service => service.Active);

        void Write(string name, string help, Func<ServiceSummaryDocument, int> value)
        {
            Header(text, name, "gauge", help);
            foreach (ServiceSummaryDocument service in services)
                Sample(text, name, $"service=\"{Escape(service.Name)}\"", value(service));
        }
    }

    /// <summary>Nodes with a fault come first, and routable ones last. Replicas with the same state name the same nodes.</summary>
    public static void WriteStates(StringBuilder text, ClusterState state)
    {
        const string Name = "galelb_node_state";
        Header(text, Name, "gauge", $"1 for the state of a node; at most {StateSeriesMax} series, those of routable nodes last.");
        foreach (NodeRecord node in state.Nodes.Values.OrderBy(RankOf).Take(StateSeriesMax))
            Sample(text, Name, $"node=\"{Escape(node.Name)}\",state=\"{WordOf(node, state)}\"", 1);
        Gauge(
            text, "galelb_node_states_omitted", $"Nodes that {Name} leaves out because of its limit.",
            Math.Max(0, state.Nodes.Count - StateSeriesMax));
    }

    private static int RankOf(NodeRecord node) => node switch
    {
        { HasStopped: true } => 1,
        { IsSuspect: true } or { IsFailing: true } or { State: NodeState.Down or NodeState.Blacklisted } => 0,
        { State: NodeState.Routable } => 2,
        _ => 1,
    };

    private static string WordOf(NodeRecord node, ClusterState state) => node switch
    {
        { State: not NodeState.Routable } => StateDocuments.Word(node.State),
        { IsSuspect: true } => "suspect",
        { IsFailing: true } => "failing",
        _ when !state.ServicesOf(node).Any() => "unused",
        _ => "routable",
    };
}
