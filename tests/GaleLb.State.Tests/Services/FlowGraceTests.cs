using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Tests.Health;

namespace GaleLb.State.Tests.Services;

/// <summary>How long TCP connections last on a node that fails or is drained. The cluster's flow_grace is 30 s.</summary>
[Trait("Category", "Extended")]
public sealed class FlowGraceTests
{
    private const string Lasting = "none", Web = "web", Read = "read", Both = "read web";

    private CheckedNodes _nodes = null!;

    [Theory]
    [InlineData(null, Lasting, Lasting)]
    [InlineData(0L, Web, Web)]
    [InlineData(10_000L, Lasting, Web)]
    [InlineData(ServiceDefinition.Forever, Lasting, Lasting)]
    public void Table_NodeFailsOneOfTwoServices_EndsItsConnectionsAfterThatGrace(long? grace, string atOnce, string later)
    {
        Start(grace);

        Fail(Finding.Refused, Web, seconds: 1).Should().Be(atOnce);
        Fail(Finding.Refused, Web, seconds: 40).Should().Be(later);
        Fail(Finding.Passes, Web, seconds: 5).Should().Be(Lasting);
    }

    [Theory]
    [InlineData(null, Lasting, Both, Both)]
    [InlineData(0L, Web, Both, Both)]
    [InlineData(50_000L, Lasting, Read, Both)]
    [InlineData(ServiceDefinition.Forever, Lasting, Read, Read)]
    public void Table_NodeFailsAltogether_EachServiceHasItsOwnGrace(long? grace, string atOnce, string after35s, string after55s)
    {
        Start(grace);

        Fail(Finding.WrongAnswer, Both, seconds: 1).Should().Be(atOnce);
        Fail(Finding.WrongAnswer, Both, seconds: 34).Should().Be(after35s);
        Fail(Finding.WrongAnswer, Both, seconds: 20).Should().Be(after55s);
    }

    [Fact]
    public void Table_Ban_IsNotDelayedByTheGraceOfAService()
    {
        Start(ServiceDefinition.Forever);

        _nodes.Simulation.Apply(new BanNode("n1", null, "", Force: false)).IsOk.Should().BeTrue();

        Ended().Should().Be(Both);
    }

    [Fact]
    public void Table_GraceIsSetWhileTheNodeFails_EndsItsConnections()
    {
        Start(null);
        Fail(Finding.Refused, Web, seconds: 1);

        _nodes.Simulation.Apply(new ReplaceService(Cluster.Web with { FlowGraceMs = 0 }));

        Ended().Should().Be(Web);
    }

    [Fact]
    public void Table_NodeLeavesTheList_KeepsItsConnections()
    {
        Start(0);

        _nodes.Simulation.Apply(new ReplaceService(Cluster.Web with { FlowGraceMs = 0, Nodes = NodeListTests.List("n2") }));

        Fail(Finding.Refused, Web, seconds: 40).Should().Be(Lasting);
    }

    [Theory]
    [InlineData(null, Both)]
    [InlineData(0L, Both)]
    [InlineData(0L, Web)]
    public void Decide_DrainedNodeClosesItsPorts_IsNoFailureAndItsConnectionsLast(long? grace, string closed)
    {
        Start(grace);
        _nodes.Simulation.Apply(new DrainNode("n1", Force: false));

        Fail(Finding.Refused, closed, seconds: 70).Should().Be(Lasting);

        _nodes.Simulation.Record("n1").Should().Match<NodeRecord>(
            node => node.Fails == 0 && node.DownReason == (closed == Both ? DownReason.Drained : DownReason.None));
    }

    [Fact]
    public void Decide_DrainedNodeVanishesAfterItClosedItsPorts_ItsConnectionsEnd()
    {
        Start(null);
        _nodes.Simulation.Apply(new DrainNode("n1", Force: false));
        Fail(Finding.Refused, Both, seconds: 40);

        Fail(Finding.NoAnswer, Both, seconds: 6).Should().Be(Both);
    }

    [Fact]
    public void Table_NodeAsksToDrainOneServiceAndClosesIt_KeepsItsConnections()
    {
        Cluster cluster = Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service(Read, 81)).WithRoutable(2);
        cluster.Apply(new ReplaceService(Cluster.Web with { FlowGraceMs = 0 }));
        cluster.Apply(new NodeDrainRequests("node-1", cluster.Seen("node-1"), [Web], [Web]));

        cluster.Apply(new NodeServiceHealth("node-1", cluster.Seen("node-1"), [Web])).IsOk.Should().BeTrue();
        cluster.Wait(60_000).Apply(new DeparturesExpired("node-1"));

        cluster.Table().Nodes.Should().OnlyContain(node => node.DepartedServices.IsEmpty);
    }

    private void Start(long? grace)
    {
        _nodes = new CheckedNodes(ClusterState.StateVersionMax, 3, Cluster.Web with { FlowGraceMs = grace });
        _nodes.Simulation.Apply(new AddService(Cluster.Shared(Read, 81))).IsOk.Should().BeTrue();
        _nodes.Run(1);
    }

    private string Fail(Finding finding, string services, int seconds)
    {
        _nodes.Finds = (_, node, service) => node == "n1" && services.Split(' ').Contains(service) ? finding : Finding.Passes;
        _nodes.Run(seconds);
        return Ended();
    }

    /// <summary>The services whose connections to the first node end.</summary>
    private string Ended()
    {
        ForwardingTable table = ForwardingTableBuilder.Derive(_nodes.Simulation.State);
        NodeRow node = table.Nodes.Single(row => row.Name == "n1");
        return string.Join(' ', table.Services.Where(row => node.Flows == NodeFlows.Refuse || node.DepartedServices.Contains(row.Id))
            .Select(row => row.Name).Order(StringComparer.Ordinal).DefaultIfEmpty(Lasting));
    }
}
