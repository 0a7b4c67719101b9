using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Settings;

public sealed class GroupTests
{
    private static readonly ServiceDefinition Shop = Cluster.Shared("shop", 81), Blog = Cluster.Service("blog", 82);

    private readonly Cluster _cluster = Cluster.Bootstrapped().WithRoutable(1);

    public GroupTests()
    {
        // Both groups have a node at the same address and port.
        Put("a", [Shop], Node("a-1")).Items.Should().BeEmpty();
        Put("b", [Blog], Node("b-1")).Items.Should().BeEmpty();
        foreach (string node in new[] { "a-1", "b-1" })
            _cluster.Apply(new NodeRoutable(node, _cluster.Seen(node))).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Nodes_ServeOnlyTheirOwnGroupUnlessOneWithoutAGroupNamesTheService()
    {
        _cluster.Route("agent", "10.0.9.9", services: "shop");
        byte[] snapshot = StateSnapshotCodec.Encode(_cluster.State);

        for (int pass = 0; pass < 2; pass++)
        {
            _cluster.Shares("web").Keys.Should().Equal("node-1");
            _cluster.Shares("shop").Keys.Should().Equal("a-1", "agent");
            _cluster.Shares("blog").Keys.Should().Equal("b-1");
            _cluster.Machine.Restore(_cluster.State.AppliedIndex, snapshot);
        }

        StateSnapshotCodec.Encode(_cluster.State).Should().Equal(snapshot);
    }

    [Fact]
    public void Put_WithoutItsLastService_LeavesTheNodeWithoutWorkAndOthersAlone()
    {
        ClusterState before = _cluster.State;

        Put("a", [], Node("a-1")).IsOk.Should().BeTrue();

        _cluster.State.Services.Values.Should().Equal(before.Services["blog"], before.Services["web"]);
        _cluster.State.ServicesOf(_cluster.Node("a-1")).Should().BeEmpty();
    }

    [Fact]
    public void Put_HasOnlyTheDifference()
    {
        ChangeGroup command = Command("a", [Shop, Cluster.Service("new", 83)], Node("a-1"), Node("a-2", 2));

        command.Changed.Services.Select(s => s.Name).Concat(command.Changed.Nodes.Select(n => n.Name)).Should().Equal("new", "a-2");
        Command("a", [Shop], Node("a-1")).AnswerIfUnchanged(_cluster.State).Should().NotBeNull();
    }

    [Fact]
    public void Put_WrongServices_AreReportedAndKeepTheirFormerDefinitions()
    {
        CommandAnswer answer = Put(
            "a", [Cluster.Service("next", 81), Cluster.Service("shop", 82), Blog, Cluster.Web, Cluster.Shared("good", 90)],
            Node("a-1"), Node("node-1", 3));

        answer.Items.Select(item => $"{item.Field}: {item.Message}").Should().Equal(
            "services.blog.name: service 'blog' belongs to group 'b'", "services.web.name: service 'web' exists outside of groups",
            "nodes.node-1.name: node 'node-1' exists outside of groups", "services.shop.port: service 'blog' is already at self:82/tcp",
            "services.next.port: service 'shop' is already at self:81/tcp");
        SettingsInEffect.Of(_cluster.State, "a").Services.Select(s => $"{s.Name} {s.Port}").Should().Equal("good 90", "shop 81");
    }

    [Fact]
    public void Put_WithoutTheLastNodeOfAService_NeedsForce()
    {
        Put("a", [Shop]).Field.Should().Be("ignore_guards");

        _cluster.Apply(Command("a", [Shop]) with { Overrides = Overrides.Force }).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Files_NeitherPruneNorTakeWhatAGroupHas()
    {
        ClusterSettings file = new(new NodeHealthSettings(), [Cluster.Web]);

        _cluster.Apply(new ApplySettings(file, [], Prune: true, Overrides.Force)).Message.Should().Be("nothing to change");
        _cluster.Apply(new ApplySettings(file with { Services = [Shop] }, [], false, Overrides.Force))
            .Message.Should().Contain("group 'a'");
        _cluster.Apply(new StageSettings(file with { Nodes = [Node("b-1")] })).Message.Should().Contain("group 'b'");
    }

    [Fact]
    public void Command_ForAServiceOfAGroup_LeavesItThereAndOutdatesComparisons()
    {
        ChangeGroup compared = Command("a", [Shop], Node("a-1"), Node("a-2", 2));

        _cluster.Apply(new ReplaceService(Shop with { SlowStartMs = 5000 })).IsOk.Should().BeTrue();

        _cluster.Shares("shop").Keys.Should().Equal("a-1");
        _cluster.Apply(compared).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
        Put("a", [Shop], Node("a-1")).IsOk.Should().BeTrue();
        _cluster.State.Services["shop"].Definition.Should().Be(Shop);
    }

    [Fact]
    public void Source_OfAGroup_GivesItsNodesToTheGroupAndLeavesWithIt()
    {
        NodeSource source = new("pool", "/nodes", [], 0, 100, []);
        ClusterSettings wanted = new(new NodeHealthSettings(), [Shop]) { Nodes = [Node("a-1")], Sources = [source] };
        _cluster.Apply(ChangeGroup.To(wanted, new HashSet<string>(), _cluster.State, "a", 0, Overrides.None)).IsOk.Should().BeTrue();

        DefineNode define = new(source.Define(IPAddress.Parse("10.0.5.9"), 0, 100));
        _cluster.Apply(new ChangeSourceNode("a", "pool", _cluster.State.LastChangeOfOwner("a"), IsAtMember: false, define))
            .IsOk.Should().BeTrue();
        _cluster.Machine.Restore(_cluster.State.AppliedIndex, StateSnapshotCodec.Encode(_cluster.State));
        _cluster.State.Sources.Should().Equal(source);
        _cluster.Node("pool-10.0.5.9").Group.Should().Be("a");

        _cluster.Apply(new RemoveGroup("a", Force: false)).IsOk.Should().BeTrue();
        _cluster.State.Nodes.Keys.Should().Equal("b-1", "node-1");
        _cluster.State.Services.Keys.Should().Equal("blog", "web");
        _cluster.State.Sources.Should().BeEmpty();
    }

    [Fact]
    public void Put_AfterAForcedChangeOfANode_IsStale()
    {
        ChangeGroup compared = Command("a", [Shop], Node("a-1"), Node("a-2", host: 2));

        _cluster.Apply(new DefineNode(Node("a-1") with { Weight = 7 })).IsOk.Should().BeTrue();

        _cluster.Apply(compared).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Put_WhenNoFurtherGroupFits_ChangesOnlyThoseThatExist()
    {
        while (_cluster.State.Groups.Count < GroupRecord.GroupsMax)
            Put($"g{_cluster.State.Groups.Count}", []).IsOk.Should().BeTrue();

        Put("further", []).Message.Should().Be($"at most {GroupRecord.GroupsMax} groups are possible");
        Put("a", [Shop], Node("a-1"), Node("a-2", host: 2)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Put_MoreSourcesThanAllGroupsMayHave_IsRefused()
    {
        PutSources("c", NodeSource.SourcesMax - 1).IsOk.Should().BeTrue();

        PutSources("d", 2).Message.Should().StartWith($"all groups together can have at most {NodeSource.SourcesMax}");
        PutSources("c", NodeSource.SourcesMax).IsOk.Should().BeTrue("its present sources are replaced");

        CommandAnswer PutSources(string group, int count)
        {
            ClusterSettings wanted = new(new NodeHealthSettings(), [])
            {
                Sources = [.. Enumerable.Range(0, count).Select(n => new NodeSource($"{group}{n}", "/nodes", [], 0, 100, []))],
            };
            return _cluster.Apply(ChangeGroup.To(wanted, new HashSet<string>(), _cluster.State, group, 0, Overrides.None));
        }
    }

    [Fact]
    public void Remove_AGroupThatDoesNotExist_IsNotFound() =>
        _cluster.Apply(new RemoveGroup("c", Force: true)).Outcome.Should().Be(CommandOutcome.NotFound);

    [Theory]
    [InlineData('a', 63, "")]
    [InlineData('a', 64, "name")]
    [InlineData('a', 0, "name")]
    [InlineData('.', 1, "name")]
    [InlineData('/', 1, "name")]
    public void PutAndClaim_WrongNameOfTheGroup_AreRefused(char letter, int length, string field)
    {
        string name = new(letter, length);

        Put(name, []).Field.Should().Be(field);
        _cluster.Apply(new ChangeClaims(name, default, 0, [], [])).Field.Should().Be(field);
    }

    [Fact]
    public void Put_RemovesWhatOthersOwn_ChangesNothing()
    {
        ChangeGroup same = Command("a", [Shop], Node("a-1"));

        _cluster.Apply(
            same with { RemovedServices = ["blog", "web", "none"], RemovedNodes = ["b-1", "node-1"], Overrides = Overrides.Force })
            .Message.Should().Be("nothing to change");
    }

    [Fact]
    public void Put_InvalidDefinitions_AreReportedOneByOne() =>
        Put("c", [Cluster.Service("zero", 0)], Node("c 1")).Items.Select(item => item.Field)
            .Should().Equal("services.zero.port", "nodes.c 1.name");

    [Fact]
    public void Put_TwoNodesAtOnePort_IsRefusedAsAWhole()
    {
        Put("a", [Shop], Node("a-1"), Node("a-2")).Field.Should().Be("nodes.a-2.port");

        _cluster.State.Nodes.Keys.Should().NotContain("a-2");
    }

    [Fact]
    public void Put_NodeThatNamesTheServicesOfOthers_DoesNotServeThem()
    {
        Put("c", [], Node("c-1", host: 3) with { Services = ["shop", "web"] }).Items.Should().BeEmpty();
        _cluster.Apply(new NodeRoutable("c-1", _cluster.Seen("c-1"))).IsOk.Should().BeTrue();

        _cluster.State.ServicesOf(_cluster.Node("c-1")).Should().BeEmpty();
        _cluster.Shares("shop").Keys.Should().Equal("a-1");
    }

    [Fact]
    public void AnswerIfUnchanged_ChangeOrRefusal_IsLeftToTheLog()
    {
        Command("a", [Shop], Node("a-1"), Node("a-2", host: 2)).AnswerIfUnchanged(_cluster.State).Should().BeNull();
        Command("a.b", []).AnswerIfUnchanged(_cluster.State).Should().BeNull();
    }

    [Fact]
    public void Put_AfterCommandsThatChangeNothing_IsNotStale()
    {
        ChangeGroup compared = Command("a", [Shop], Node("a-1"), Node("a-2", host: 2));

        _cluster.Apply(new ReplaceService(Shop)).Message.Should().Be("nothing to change");
        _cluster.Apply(new RemoveNode("a-1", Force: false)).Field.Should().Be("force");

        _cluster.Apply(compared).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Put_AfterTheRemovalOfANodeInNoRing_IsStale()
    {
        Put("c", [], Node("c-1"));
        ChangeGroup compared = Command("c", [], Node("c-1"));

        _cluster.Apply(new RemoveNode("c-1", Force: true)).IsOk.Should().BeTrue();

        _cluster.Apply(compared).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Remove_BelowMinRoutable_NeedsForce()
    {
        _cluster.Apply(
            new ApplySettings(_cluster.State.Baseline with { NodeHealth = new() { MinRoutable = 4 } }, [], false, Overrides.None))
            .IsOk.Should().BeTrue("no node leaves");

        _cluster.Apply(new RemoveGroup("a", Force: false)).Message.Should().StartWith("min_routable is 4, and 2 nodes would remain");
        _cluster.Apply(new RemoveGroup("a", Force: true)).IsOk.Should().BeTrue();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Remove_GroupHasTheLastRoutableNodes_NeedsForce(bool force)
    {
        EditedCluster edited = new([EditedCluster.Web], "group");
        ClusterSettings file = edited.State.Baseline with { NodeHealth = new() { MinRoutable = 1 } };
        edited.Do(new ApplySettings(file, [], Prune: false, Overrides.None));

        edited.Cluster.Apply(new RemoveGroup("shop", force)).IsOk.Should().Be(force);
    }

    private static NodeDefinition Node(string name, int host = 1) => new(name, IPAddress.Parse($"10.0.5.{host}"), 30080, 100, []);

    private ChangeGroup Command(string group, ServiceDefinition[] services, params NodeDefinition[] nodes) => ChangeGroup.To(
        new(new NodeHealthSettings(), [.. services]) { Nodes = [.. nodes] }, new HashSet<string>(), _cluster.State, group, 0,
        Overrides.None);

    private CommandAnswer Put(string group, ServiceDefinition[] services, params NodeDefinition[] nodes) =>
        _cluster.Apply(Command(group, services, nodes));
}
