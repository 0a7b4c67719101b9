using System.Text;
using GaleLb.LoadBalancer.Rest.Prometheus;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Rest.Prometheus;

public sealed class NodeMetricsTests
{
    [Fact]
    public async Task Metrics_OneOfThreeNodesIsDrained_NameItAndCountTheOthers()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(3);
        api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await api.SendAsync("POST", "nodes/node-2/drain")).Being(200);

        (await api.GetMetricsAsync()).Split('\n').Should().Contain(
        [
            "galelb_node_state{node=\"node-1\",state=\"routable\"} 1", "galelb_node_state{node=\"node-2\",state=\"draining\"} 1",
            "galelb_node_states_omitted 0", "galelb_service_nodes{service=\"default\"} 3",
            "galelb_service_routable_nodes{service=\"default\"} 2",
        ]);
    }

    [Fact]
    public async Task WriteStates_MoreNodesThanSeries_LeavesOutOnlyRoutableOnes()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(1);
        NodeRecord node = api.State.Nodes["node-1"];
        IEnumerable<NodeRecord> many = Enumerable.Range(2, NodeMetrics.StateSeriesMax).Select(n => node with { Name = $"node-{n}" })
            .Append(node with { Name = "zz", SuspectSince = api.State.LogTime });
        StringBuilder text = new();

        NodeMetrics.WriteStates(text, api.State with { Nodes = api.State.Nodes.AddRange(many.ToDictionary(one => one.Name)) });

        string[] lines = text.ToString().Split('\n');
        lines.Count(line => line.StartsWith("galelb_node_state{", StringComparison.Ordinal)).Should().Be(NodeMetrics.StateSeriesMax);
        lines.Should().Contain(["galelb_node_state{node=\"zz\",state=\"suspect\"} 1", "galelb_node_states_omitted 2"]);
    }
}
