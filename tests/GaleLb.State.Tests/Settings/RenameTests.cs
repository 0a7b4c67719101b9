using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

public sealed class RenameTests
{
    [Theory]
    [InlineData("apply")]
    [InlineData("stage")]
    [InlineData("group")]
    public void Edit_RenamesAllNodes_KeepsConnectionsHealthDrainAndBan(string way)
    {
        EditedCluster edited = new([Web, Db], way);
        edited.Cluster.Pass("db");
        edited.Do(new DrainNode("b", Force: false));
        edited.Do(new BanNode("c", null, "", Force: false));
        edited.Fail("b", "db");

        edited.Edit([Node("z", 1), Node("y", 2), Node("x", 3)]);

        edited.Ending().Should().BeEmpty();
        edited.State.Nodes.Values.Select(node => node.State).Should().Equal(NodeState.Blacklisted, NodeState.Draining, NodeState.Routable);
        edited.State.Nodes["y"].NotServing.Should().Equal("db");
        edited.State.Blacklist.Keys.Should().Equal("x");
        edited.Notes.Should().Equal("node z is the former a", "node y is the former b", "node x is the former c");
    }

    [Theory]
    [InlineData("x1", "x2")]
    [InlineData("x*", "other")]
    public void Edit_RenamesAServiceWithItsListedNodes_KeepsIdsHealthAndWriter(string first, string second)
    {
        EditedCluster edited = new([Db with { Nodes = List("a*", "b") }]);
        edited.Cluster.Pass("db");
        edited.Edit([A with { Services = ["db"] }, B with { Services = ["db"] }]);
        edited.Fail("a", "db");

        edited.Services = [Db with { Name = "pg", Nodes = List(first, second) }];
        edited.Edit([Node("x1", 1) with { Services = ["pg"] }, Node("x2", 2) with { Services = ["pg"] }]);

        edited.Ending().Should().BeEmpty();
        edited.Cluster.Shares("pg").Keys.Should().Equal("x2");
        edited.State.Services["pg"].Definition.Should().Be(edited.Services[0]);
        edited.State.Services["pg"].Endpoints.Should().Equal(edited.Before.Services["db"].Endpoints);
        edited.State.Nodes["x1"].NotServing.Should().Equal("pg");
    }

    [Fact]
    public void Edit_NewNamesLeaveAndJoinAnUnchangedList_EndsTheWriterAndChecksTheOther()
    {
        EditedCluster edited = new([Db with { Nodes = List("x*", "a", "b") }]);
        edited.Cluster.Pass("db");

        edited.Edit([Node("gone", 1), B, Node("x", 3)]);

        edited.Ending().Should().Contain("db a");
        edited.State.Services["db"].Chosen.Should().Be("b");
        edited.State.Services["db"].Definition.Should().Be(edited.Services[0]);
    }

    [Fact]
    public void Edit_RenamesAServiceAndChangesItsTarget_ForwardsAsBeforeUntilItIsChecked()
    {
        EditedCluster edited = new([Web]) { Services = [Web with { Name = "www", TargetPort = 90 }] };

        edited.Edit([A, B, C]);

        edited.State.Services["www"].Forwarded.TargetPort.Should().Be(80);
        edited.Cluster.Shares("www").Should().HaveCount(3);
    }

    [Fact]
    public void Edit_RenamesAService_TakesAlongTheNodesOfSourcesAndCommands()
    {
        EditedCluster edited = new([Web]);
        NodeSource source = new("dns", "/nodes", [], 0, 100, ["web"]);
        Apply(Web, source);
        foreach (NodeDefinition node in new[] { source.Define(Node("", 8).Address, 0, 100), Node("added", 9) with { Services = ["web"] } })
        {
            edited.Do(new DefineNode(node));
            edited.Do(new NodeRoutable(node.Name, edited.Cluster.Seen(node.Name)));
        }
        edited.Cluster.Route("unchecked", "10.0.0.20", 100, "www");

        Apply(Web with { Name = "www" }, source with { Services = ["www"] });

        edited.Cluster.Shares("www").Keys.Should().Equal("a", "added", "b", "c", "dns-10.0.0.8");

        void Apply(ServiceDefinition service, NodeSource nodes) => edited.Do(
            new ApplySettings(edited.State.Baseline with { Services = [service], Sources = [nodes] }, [], Prune: false, Overrides.None));
    }

    [Fact]
    public void Edit_AnotherNameAtAnotherPort_IsANewNode()
    {
        EditedCluster edited = new([Web]);

        edited.Edit([A with { Name = "x", Port = 90 }, B, C]);

        edited.State.Nodes["x"].Phase.Should().Be(NodePhase.Probing);
        edited.Ending().Should().BeEmpty();
    }
}
