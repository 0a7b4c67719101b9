using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

public sealed class RestoredHealthTests
{
    [Theory]
    [InlineData(8, true, "b")]
    [InlineData(8, false, "a")]
    [InlineData(7, true, "a")]
    public void Restore_AfterAFailover_KeepsTheWriterInTheSameCluster(uint version, bool isSame, string writer)
    {
        EditedCluster edited = new([Db], version: version);
        edited.Fail("b", "db");
        ClusterState saved = isSame ? edited.State : edited.State with { ClusterId = new(7) };
        edited.Fail("b");
        edited.Fail("a", "db");
        edited.Fail("a");

        edited.Do(RestoreState.Of(saved, force: true));

        edited.Cluster.Shares("db").Keys.Should().Equal(writer);
        edited.Ending().Should().Equal(writer == "b" ? [] : ["db b"]);
        edited.Notes.Should().Equal(writer == "b" ? [] : ["service db: the writer would change from b to a"]);
    }

    [Fact]
    public void Restore_AfterRenames_KeepsHealthAndWriterButNoBan()
    {
        EditedCluster edited = new([Db]) { Services = [Db with { Name = "pg" }] };
        edited.Cluster.Pass("db");
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Edit([Node("x", 1), Node("y", 2), C]);
        edited.Cluster.Down("x");
        edited.Do(new BanNode("c", null, "", Force: false));

        edited.Do(restore);

        edited.Ending().Should().BeEmpty();
        edited.State.Services["db"].Chosen.Should().Be("b");
        edited.State.Nodes.Values.Select(node => node.Phase).Should().Equal(NodePhase.Down, NodePhase.Routable, NodePhase.Probing);
    }

    [Fact]
    public void Restore_OfRemovedNodes_KeepsTheirConnectionsAndMakesNoUncheckedWriter()
    {
        EditedCluster edited = new([Web, Db with { Failback = true }]);
        edited.Cluster.Pass("db");
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Edit([A, B, C, Node("later", 9)]);
        edited.Edit([B, C]);

        edited.Do(restore);

        edited.State.Services["db"].Chosen.Should().Be("b");
        edited.State.Lingering.Select(place => place.Name).Should().Equal("later");
        edited.Ending().Should().Equal(["db b"], "a takes over after its check");
    }

    [Fact]
    public void Restore_ServiceWithoutACheck_WaitsForNone()
    {
        ServiceDefinition service = Db with { LastPort = (ushort)(Db.Port + 1), Failback = true, Nodes = List("a", "b") };
        EditedCluster edited = new([service]);
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Do(new ReplaceService(service with { Nodes = List("b") }));

        edited.Do(restore);

        edited.State.Services["db"].Chosen.Should().Be("a");
    }

    [Fact]
    public void Restore_BackupDoesNotListTheWriter_EndsItsConnections()
    {
        EditedCluster edited = new([Db with { Nodes = List("a") }]);
        edited.Cluster.Pass("db");
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Do(new ReplaceService(Db with { Nodes = List("b") }));
        edited.Cluster.Pass("db");

        edited.Do(restore);

        edited.State.Services["db"].Chosen.Should().Be("a");
        edited.Ending().Should().Equal("db b");
    }

    [Fact]
    public void Restore_OfARemovedService_BringsItsWriterBack()
    {
        EditedCluster edited = new([Db]);
        edited.Cluster.Pass("db");
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Do(new RemoveService("db"));

        edited.Do(restore);

        edited.Cluster.Shares("db").Keys.Should().Equal("a");
    }

    [Theory]
    [InlineData(82, 82)]
    [InlineData(83, 0)]
    public void Restore_BackupAwaitsTheCheckOfAPort_WaitsAgainUnlessThatPortIsInUse(ushort present, ushort forwarded)
    {
        EditedCluster edited = new([Web]);
        edited.Edit([A with { Port = 82 }, B, C]);
        RestoreState restore = RestoreState.Of(edited.State, force: true);
        edited.Edit([A with { Port = present }, B, C]);
        edited.Cluster.Pass("web");

        edited.Do(restore);

        edited.Cluster.Node("a").ForwardedPort.Should().Be(forwarded);
        (edited.State.Services["web"].Pending is null).Should().Be(present == 82);
    }
}
