using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using static GaleLb.State.Tests.Settings.EditedCluster;

namespace GaleLb.State.Tests.Settings;

public sealed class RemovedNodeTests
{
    [Theory]
    [InlineData("apply")]
    [InlineData("stage")]
    [InlineData("group")]
    public void Edit_RemovesAndMovesNodes_EndsOnlyConnectionsWithFirstOrWithoutGrace(string way)
    {
        EditedCluster edited = new([Web, Db, Web with { Name = "now", Port = 82, FlowGraceMs = 0 }], way);
        edited.Cluster.Pass("db");

        edited.Edit([Node("b", 9), C]);

        edited.Ending().Should().Equal("db a", "now a", "now b");
        edited.State.Nodes.Keys.Should().Equal("b", "c");
        edited.Cluster.Shares("web").Keys.Should().Equal("c");
    }

    [Theory]
    [InlineData(7, false)]
    [InlineData(8, true)]
    public void Edit_ForcedOrInAnEarlierVersion_EndsTheConnections(uint version, bool force)
    {
        EditedCluster edited = new([Web], version: version);

        edited.Edit([Node("b", 9), C], force);

        edited.Ending().Should().Equal("web a", "web b");
    }

    [Theory]
    [InlineData("ban")]
    [InlineData("remove")]
    [InlineData("group")]
    public void Command_AboutANodeThatHasMoved_EndsTheConnectionsAtItsFormerAddress(string kind)
    {
        EditedCluster edited = new([Web], "group");
        edited.Edit([Node("a", 9), B, C]);
        edited.State.Lingering.Should().ContainSingle();

        edited.Do(kind switch
        {
            "ban" => new BanNode("a", null, "", Force: false),
            "remove" => new RemoveNode("a", Force: false),
            _ => new RemoveGroup("shop", Force: false),
        });

        edited.State.Lingering.Should().BeEmpty();
        edited.Cluster.Table().Nodes.Where(row => row.Name == "a").Select(row => row.Flows).Should().AllBeEquivalentTo(NodeFlows.Refuse);
    }

    [Fact]
    public void Edit_NodeComesBack_GetsItsPlaceAndOutdatesItsRelease()
    {
        EditedCluster edited = new([Web]);
        edited.Edit([Node("a", 9), B, C]);
        LingeringPlace left = edited.State.Lingering.Single();

        edited.Edit([A, B, C]);

        edited.Ending().Should().BeEmpty();
        edited.Cluster.Table().Nodes.Present().Single(row => row.Name == "a").Index.Should().Be(left.Place.Index);
        edited.Cluster.Apply(Emptied(left)).Outcome.Should().Be(CommandOutcome.NotFound);
        edited.Edit([B, C]);
        edited.Cluster.Apply(Emptied(left)).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Release_NodesThatSharedAnAddress_EndsEachAloneAndLosesNoIndex()
    {
        EditedCluster edited = new([Web]);
        edited.Edit([A, A with { Name = "twin", Port = 90 }, B, C]);
        edited.Edit([B, C]);
        edited.Ending().Should().BeEmpty();

        foreach (LingeringPlace left in edited.State.Lingering)
        {
            edited.Do(Emptied(left));
            edited.Ending().Should().Equal($"web {left.Name}");
        }

        edited.State.Retired.Values.Select(place => place.Name).Should().Equal("a");
    }

    [Theory]
    [InlineData(DownReason.Timeout, null, 30_000L)]
    [InlineData(DownReason.Timeout, ServiceDefinition.Forever, null)]
    [InlineData(DownReason.Drained, null, null)]
    public void Edit_RemovesANodeThatIsDown_DoesNotProlongItsGrace(DownReason reason, long? graceMs, long? untilMs)
    {
        EditedCluster edited = new([Web with { FlowGraceMs = graceMs }]);
        edited.Cluster.Down("a", reason);

        edited.Edit([B, C]);

        (edited.State.Lingering.Single().Until?.Milliseconds).Should().Be(untilMs);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public void Edit_NoIndexIsFree_GivesUpTheOldestPlaces()
    {
        const int batch = 4096;
        EditedCluster edited = new([Web]);
        for (int round = 1; round <= 4; round++)
            edited.Edit([C, .. Enumerable.Range(round * batch, batch).Select(host => Node($"n{host}", host))]);

        edited.Do(new DefineNode(Node("last", 9)));

        (edited.State.Lingering.Count + edited.State.Nodes.Count).Should().Be(ForwardingTable.NodesMax - 1);
        edited.State.Lingering.Select(place => place.Name).Should().NotContain("a").And.Contain($"n{2 * batch}");
    }

    [Theory]
    [InlineData(ForwardingMode.L4)]
    [InlineData(ForwardingMode.L3)]
    public void Ending_OfARemovedService_NamesRemovedNodesToo(ForwardingMode mode)
    {
        EditedCluster edited = new([Web with { Forwarding = mode }]);
        edited.Edit([B, C]);
        edited.Ending().Should().BeEmpty();

        edited.Services = [];
        edited.Edit([B, C]);

        edited.Ending().Should().Equal("web a", "web b", "web c");
    }

    [Fact]
    public void Ending_OfAnotherOwnersServiceAtTheSamePort_NamesNoRemovedNodeOfAGroup()
    {
        ServiceDefinition other = Cluster.Service("other", Web.Port, "192.0.2.2") with { Forwarding = ForwardingMode.L3 };
        EditedCluster edited = new([Web with { Forwarding = ForwardingMode.L3 }], "group");
        edited.Do(new AddService(other));
        edited.Edit([B, C]);
        edited.State.Lingering.Should().ContainSingle();

        edited.Do(new ReplaceService(other with { Hash = HashPolicy.Source }));

        edited.Ending().Should().BeEmpty();
    }

    [Theory]
    [InlineData(ForwardingMode.L4, "allow", 3)]
    [InlineData(ForwardingMode.L4, "mode", 3)]
    [InlineData(ForwardingMode.L4, "hash", 0)]
    [InlineData(ForwardingMode.L4, "list", 0)]
    [InlineData(ForwardingMode.L3, "allow", 3)]
    [InlineData(ForwardingMode.L3, "mode", 3)]
    [InlineData(ForwardingMode.L3, "hash", 3)]
    [InlineData(ForwardingMode.L3, "list", 0)]
    public void Ending_OfAChangedService_FollowsTheDataPlane(ForwardingMode mode, string key, int nodes)
    {
        ServiceDefinition web = Web with { Forwarding = mode };
        EditedCluster edited = new([web]);

        edited.Do(new ReplaceService(key switch
        {
            "allow" => web with { Allow = [new(A.Address, 32)] },
            "mode" => web with { Forwarding = ForwardingMode.L2 },
            "hash" => web with { Hash = HashPolicy.Source },
            _ => web with { Nodes = List("a") },
        }));

        edited.Ending().Should().HaveCount(nodes);
    }

    [Theory]
    [InlineData("c")]
    [InlineData("new")]
    public void Ending_AnotherWriterAfterItsFirstCheck_NamesThePresentOne(string next)
    {
        ServiceDefinition db = Db with { Failback = true, Nodes = List("a") };
        EditedCluster edited = new([db]) { Services = [db with { Nodes = List(next, "a") }] };
        edited.Cluster.Pass("db");

        edited.Edit([A, B, C, Node("new", 9)]);

        edited.Ending().Should().Contain("db a");
        edited.Notes.Should().Equal($"service db: the writer would change to {next} when that node passes its check");
    }

    [Fact]
    public void Notes_ListReplacesAllNodes_NameTheNextWriter()
    {
        EditedCluster edited = new([Db with { Nodes = List("a") }]) { Services = [Db with { Nodes = List("c", "b") }] };
        edited.Cluster.Pass("db");

        edited.Edit([A, B, C], force: true);

        edited.Notes.Should().Contain("service db: the writer would change to c when that node passes its check");
    }

    [Fact]
    public void Ending_NodeLeavesTheListOfAUdpService_NamesTheFlowsThatMoveLater()
    {
        ServiceDefinition udp = Web with { Protocol = Protocol.Udp };
        EditedCluster edited = new([udp]);

        edited.Do(new ReplaceService(udp with { Nodes = List("b", "c") }));

        edited.Ending().Should().Equal("web a");
    }

    private static PlaceEmptied Emptied(LingeringPlace left) => new(left.Name, left.Place.Generation, left.Since);
}
