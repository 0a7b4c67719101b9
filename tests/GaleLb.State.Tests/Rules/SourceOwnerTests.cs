using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

/// <summary>The owners of the nodes of sources. State version 7 concludes them from names.</summary>
public sealed class SourceOwnerTests
{
    private const string Name = "db-10.0.5.1";

    private static readonly NodeSource Db = new("db", "/nodes", [], 0, 100, []);
    private static readonly NodeDefinition Node = Db.Define(IPAddress.Parse("10.0.5.1"), 0, 100);
    private static readonly ClusterSettings Empty = new(new NodeHealthSettings(), []), File = Empty with { Services = [Cluster.Web] };

    private Cluster _cluster = Cluster.Bootstrapped();

    [Theory]
    [InlineData("shop")]
    [InlineData("")]
    public void Commands_OfASource_DefineDrainAndRemoveANodeOfItsOwner(string group)
    {
        Put(group, [Db]);

        _cluster.Apply(Of(group, new DefineNode(Node))).IsOk.Should().BeTrue();
        _cluster.Apply(Of(group, new SetNodeWeight(Name, 7, Force: true))).IsOk.Should().BeTrue();
        (_cluster.Node(Name).Group, _cluster.Node(Name).WeightOverride).Should().Be((group, (ushort?)7));
        _cluster.Apply(Of(group, new RemoveNode(Name, Force: true))).IsOk.Should().BeTrue();
        _cluster.State.Nodes.Should().BeEmpty();
    }

    [Theory]
    [InlineData("shop", false, null)]
    [InlineData("shop", true, null)]
    [InlineData("shop", true, "shop")]
    [InlineData("shop", true, "blog")]
    [InlineData("shop", false, "")]
    [InlineData("", false, null)]
    [InlineData("", false, "shop")]
    public void Define_AfterItsSourceHasGone_IsRefusedWhoeverHasTheNameNow(string group, bool removesGroup, string? successor)
    {
        Put(group, [Db]);
        ChangeSourceNode late = Of(group, new DefineNode(Node));
        (removesGroup ? _cluster.Apply(new RemoveGroup(group, Force: true)) : Put(group, [])).IsOk.Should().BeTrue();
        if (successor is not null)
            Put(successor, [Db]).IsOk.Should().BeTrue();

        _cluster.Apply(late).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
        _cluster.State.Nodes.Should().BeEmpty();
    }

    [Theory]
    [InlineData("shop", "", "exists outside of groups")]
    [InlineData("shop", "blog", "belongs to group 'blog'")]
    [InlineData("", "blog", "belongs to group 'blog'")]
    public void Commands_ForANodeOfAnotherOwner_AreRefused(string group, string other, string reason)
    {
        Put(other, [], Node);
        Put(group, [Db]);
        NodeRecord before = _cluster.Node(Name);

        NodeCommand[] changes = [new DefineNode(Node with { Weight = 0 }), new SetNodeWeight(Name, 0, true), new RemoveNode(Name, true)];
        foreach (NodeCommand change in changes)
            _cluster.Apply(Of(group, change)).Message.Should().Be($"node '{Name}' {reason}");
        _cluster.Node(Name).Should().BeSameAs(before);
    }

    [Theory]
    [InlineData("blog", "db-fd00", "1::5", false)]
    [InlineData("blog", "db-2001", "db8::5", false)]
    [InlineData("", "db-fd00", "1::5", false)]
    [InlineData("shop", "db-fd00", "1::5", true)]
    [InlineData("blog", "db-1", "fd00::5", true)]
    [InlineData("", "db-1", "fd00::5", true)]
    public void Define_WithANameThatTheSourceDbCouldGive_IsOnlyForItsOwner(string ownerOfDb, string name, string address, bool isTaken)
    {
        NodeSource longer = Db with { Name = name };
        Put(ownerOfDb, [Db]);
        Put("shop", ownerOfDb == "shop" ? [Db, longer] : [longer]).IsOk.Should().BeTrue();
        DefineNode define = new(longer.Define(IPAddress.Parse(address), 0, 100));

        _cluster.Apply(Of("shop", define) with { Source = name }).IsOk.Should().Be(isTaken);

        _cluster.Apply(Of(ownerOfDb, new DefineNode(Db.Define(IPAddress.Parse("fd00:1::6"), 0, 100)))).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Commands_ForAnotherNodeOfTheSameOwner_AreRefused()
    {
        Put("shop", [Db], Node with { Name = "fixed" });

        _cluster.Apply(Of("shop", new RemoveNode("fixed", Force: true))).Message.Should().Be("source 'db' has no node 'fixed'");
        _cluster.Apply(Of("shop", new DefineNode(Node with { Name = "fixed" }))).Outcome.Should().Be(CommandOutcome.NotFound);
    }

    [Theory]
    [InlineData(false, CommandOutcome.Ok)]
    [InlineData(true, CommandOutcome.PreconditionFailed)]
    public void Define_AtAMember_OutdatesTheRequestsOfTheGroup(bool isAtMember, CommandOutcome outcome)
    {
        Put("shop", [Db]);
        ChangeGroup compared = Change("shop", []);

        _cluster.Apply(Of("shop", new DefineNode(Node)) with { IsAtMember = isAtMember }).IsOk.Should().BeTrue();

        _cluster.Apply(compared).Outcome.Should().Be(outcome);
    }

    [Fact]
    public void Define_WithANameThatASourceOfTheFilesCouldGive_IsRefused()
    {
        Put("", [Db with { Name = "db-1" }]);
        Put("shop", [Db]);

        _cluster.Apply(Of("shop", new DefineNode(Db.Define(IPAddress.Parse("1:fd00::5"), 0, 100)))).Message
            .Should().Be("node 'db-1-fd00--5' exists outside of groups");
    }

    [Fact]
    public void Define_WithTheNameOfARemovedNodeOfTheFiles_IsRefused()
    {
        Put("", [], Node);
        _cluster.Apply(new RemoveNode(Name, Force: true)).IsOk.Should().BeTrue();
        Put("shop", [Db]);

        _cluster.Apply(Of("shop", new DefineNode(Node))).Message.Should().Be($"node '{Name}' exists outside of groups");
    }

    [Theory]
    [InlineData("")]
    [InlineData("blog")]
    public void Define_AfterAnotherOwnerHasReservedTheName_ChangesOnlyTheNodeThatExists(string ownerOfDb)
    {
        NodeSource longer = Db with { Name = "db-fd00" };
        Put("shop", [longer]);
        Define("fd00::5", weight: 100).IsOk.Should().BeTrue();
        Put(ownerOfDb, [Db]).IsOk.Should().BeTrue();

        Define("fd00::5", weight: 7).IsOk.Should().BeTrue();
        Define("fd00::6", weight: 7).IsOk.Should().BeFalse();
        _cluster.Apply(Of(ownerOfDb, new DefineNode(Db.Define(IPAddress.Parse("fd00:fd00::6"), 0, 100)))).IsOk.Should().BeTrue();

        CommandAnswer Define(string address, ushort weight) =>
            _cluster.Apply(Of("shop", new DefineNode(longer.Define(IPAddress.Parse(address), 0, weight))) with { Source = longer.Name });
    }

    [Fact]
    public void Names_ThatAGroupsSourceCouldGive_AreFreeForTheOperatorsNodesAndForSources()
    {
        Put("shop", [Db]);

        Put("", [], Node).IsOk.Should().BeTrue();
        Put("blog", [Db with { Name = "db-10.0.5.7" }]).Items.Should().BeEmpty();

        _cluster.Node(Name).Group.Should().BeEmpty();
    }

    [Fact]
    public void Define_OfASourceThatItsOwnerLacks_IsRefused()
    {
        Put("shop", [Db]);

        _cluster.Apply(Of("shop", new DefineNode(Node)) with { Source = "other" }).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    [Fact]
    public void Define_AtAMemberThatIsRefused_OutdatesNothing()
    {
        _cluster.Route("agent", "10.0.5.1");
        Put("shop", [Db]);
        ChangeGroup compared = Change("shop", []);

        _cluster.Apply(Of("shop", new DefineNode(Node)) with { IsAtMember = true }).IsOk.Should().BeFalse();

        _cluster.Apply(compared).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Remove_OfANodeThatHasGone_IsNotFound()
    {
        Put("shop", [Db]);

        _cluster.Apply(Of("shop", new RemoveNode(Name, Force: true))).Outcome.Should().Be(CommandOutcome.NotFound);
    }

    [Fact]
    public void Command_AtVersion7_IsUnreadable()
    {
        _cluster = Cluster.BootstrappedAt(7);
        Put("shop", [Db]);

        _cluster.Apply(Of("shop", new DefineNode(Node))).Outcome.Should().Be(CommandOutcome.Invalid);
    }

    [Theory]
    [InlineData(7, "shop")]
    [InlineData(8, "")]
    public void DefineNode_NamedLikeTheNodesOfAGroupsSource_IsTheOperators(uint version, string owner)
    {
        _cluster = Cluster.BootstrappedAt(version);
        Put("shop", [Db]);

        _cluster.Apply(new DefineNode(Node)).IsOk.Should().BeTrue();

        _cluster.Node(Name).Group.Should().Be(owner);
    }

    [Theory]
    [InlineData(7, "10.0.5.2")]
    [InlineData(8, "10.0.5.1")]
    public void Group_WithASourceNamedLikeANodeOfTheOperator_CannotMoveThatNode(uint version, string address)
    {
        _cluster = Cluster.BootstrappedAt(version);
        Put("shop", [Db]);
        _cluster.Apply(new DefineNode(Node with { Name = "db" })).IsOk.Should().BeTrue();

        Put("shop", [], Node with { Name = "db", Address = IPAddress.Parse("10.0.5.2") });

        _cluster.Node("db").Place!.Address.ToString().Should().Be(address);
    }

    [Theory]
    [InlineData(8, "", "db-10.0.5.7", false)]
    [InlineData(8, "blog", "db-fd00--7_5432", false)]
    [InlineData(8, "shop", "db-10.0.5.7", true)]
    [InlineData(8, "", "db-7", true)]
    [InlineData(8, "", "db-10.0.5.7_old", true)]
    [InlineData(7, "", "db-10.0.5.7", true)]
    public void Group_CannotTakeANameOfAnotherOwnersSource(uint version, string owner, string name, bool isTaken)
    {
        _cluster = Cluster.BootstrappedAt(version);
        Put(owner, [Db]);

        Put("shop", [], Node with { Name = name }).Items.Should().HaveCount(isTaken ? 0 : 1);

        _cluster.State.Nodes.ContainsKey(name).Should().Be(isTaken);
    }

    [Theory]
    [InlineData(7, false)]
    [InlineData(8, true)]
    public void Switch_ToFilesWithoutTheirSource_KeepsAGroupsNodeWithSuchAName(uint version, bool stays)
    {
        _cluster = Cluster.BootstrappedAt(version);
        Put("shop", [], Node);
        Put("", [Db]);

        _cluster.Apply(new SwitchSettings(_cluster.Apply(new StageSettings(File)).Index)).IsOk.Should().BeTrue();

        _cluster.State.Nodes.ContainsKey(Name).Should().Be(stays);
    }

    [Fact]
    public void Group_WithAnInvalidSource_IsRefused() => Put("shop", [Db with { Location = "" }]).Field.Should().Be("nodes.db.file");

    [Theory]
    [InlineData("shop")]
    [InlineData("")]
    public void Put_WhileASourceHasNodes_RemovesThemOnlyWithTheSource(string group)
    {
        NodeDefinition listed = Node with { Name = "db-fixed", Port = 81 };
        Put(group, [Db]);
        _cluster.Apply(Of(group, new DefineNode(Node))).IsOk.Should().BeTrue();

        Put(group, [Db], listed).IsOk.Should().BeTrue();
        _cluster.State.Nodes.Keys.Should().Equal(Name, "db-fixed");
        SettingsInEffect.Of(_cluster.State, group).Nodes.Should().Equal(listed);

        Put(group, [], listed).IsOk.Should().BeTrue();
        _cluster.State.Nodes.Keys.Should().Equal("db-fixed");
    }

    [Fact]
    public void Export_ListedNodeThatIsNamedLikeThoseOfASource_HasIt()
    {
        Put("", [Db], Node).IsOk.Should().BeTrue();

        SettingsInEffect.Of(_cluster.State).Nodes.Should().Equal(Node);
    }

    [Fact]
    public void Define_NodeOfASourceAgain_OutdatesNothing()
    {
        Put("shop", [Db]);
        ChangeGroup compared = Change("shop", []);

        _cluster.Apply(Of("shop", new DefineNode(Node))).IsOk.Should().BeTrue();
        _cluster.Apply(Of("shop", new DefineNode(Node with { Weight = 7 }))).IsOk.Should().BeTrue();

        _cluster.Apply(compared).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Define_AfterTheFilesHaveChanged_IsStale()
    {
        Put("", [Db]);
        ChangeSourceNode late = Of("", new DefineNode(Node));
        Put("", [Db with { Location = "/others" }]);

        _cluster.Apply(late).Outcome.Should().Be(CommandOutcome.PreconditionFailed);
    }

    private ChangeSourceNode Of(string group, NodeCommand change) =>
        new(group, Db.Name, _cluster.State.LastChangeOfOwner(group), IsAtMember: false, change);

    private ChangeGroup Change(string group, NodeSource[] sources, params NodeDefinition[] nodes) =>
        ChangeGroup.To(
            Empty with { Sources = [.. sources], Nodes = [.. nodes] }, new HashSet<string>(), _cluster.State, group, 0, Overrides.Force);

    /// <param name="group">Empty for the files.</param>
    private CommandAnswer Put(string group, NodeSource[] sources, params NodeDefinition[] nodes) => _cluster.Apply(
        group.Length > 0
            ? Change(group, sources, nodes)
            : new ApplySettings(File with { Sources = [.. sources], Nodes = [.. nodes] }, [], Prune: false, Overrides.Force));
}
