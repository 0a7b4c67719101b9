using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using static GaleLb.State.Tests.Services.NodeListTests;

namespace GaleLb.State.Tests.Rules;

/// <summary>A service gets the servers of another one only if it or they say so.</summary>
public sealed class SharedNodeTests
{
    private static readonly ServiceDefinition Shop = Cluster.Service("shop", 8081);
    private static readonly NodeDefinition Server = new("a", IPAddress.Parse("10.0.0.1"), 0, 100, []);
    private static readonly NodeDefinition Listed = Server with { Services = ["web"] };

    public static TheoryData<string> Ways => ["add", "apply", "force", "stage"];

    [Theory]
    [MemberData(nameof(Ways))]
    public void NewService_BesideNodesWithoutAList_IsRefusedWithBothRemedies(string way)
    {
        Cluster cluster = WithFile(File([Cluster.Web], Server));
        ClusterSettings next = File([Cluster.Web, Shop], Server);

        CommandAnswer answer = cluster.Apply(way switch
        {
            "add" => new AddService(Shop),
            "stage" => new StageSettings(next),
            _ => new ApplySettings(next, [], Prune: false, way == "force" ? Overrides.Force : Overrides.None),
        });

        answer.Message.Should().Be(
            "service 'shop' would get the servers of service 'web', because these have no list of services: a. Give them one, such as "
            + "services = [\"web\"], or list the nodes of 'shop'; with nodes = [\"*\"], it takes all nodes");
        answer.Field.Should().Be(way == "add" ? "" : "services.shop.nodes");
        cluster.State.Services.Keys.Should().Equal("web");
        cluster.State.Staged.Should().BeNull();
    }

    [Fact]
    public void NewService_InVersion11_GetsThem() =>
        Cluster.BootstrappedAt(11).WithRoutable(1).Apply(new AddService(Shop)).IsOk.Should().BeTrue();

    [Fact]
    public void NewService_BesideManyRegisteredNodes_NamesFive() =>
        Cluster.Bootstrapped().WithRoutable(7).Apply(new AddService(Shop)).Message.Should().Contain("node-4, node-5 and 2 more.");

    [Theory]
    [InlineData("*", "", "a")]
    [InlineData("shop-*", "", "")]
    [InlineData("", "a", "a")]
    public void NewService_ThatListsItsNodes_IsAdded(string nodes, string backup, string members)
    {
        Cluster cluster = WithFile(File([Cluster.Web], Server));
        ServiceDefinition shop = nodes.Length > 0 ? Shop with { Nodes = List(nodes) } : Shop with { BackupNodes = [backup] };

        cluster.Apply(new AddService(shop)).IsOk.Should().BeTrue();

        Members(cluster, "shop").Should().Be(members);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NewService_WithListsForTheNodesInTheSameEdit_GetsNoneOfThem(bool isStaged)
    {
        Cluster cluster = WithFile(File([Cluster.Web], Server));
        ClusterSettings next = File([Cluster.Web, Shop], Listed);

        if (isStaged)
        {
            CommandAnswer staged = cluster.Apply(new StageSettings(next));
            cluster.State.Services.Keys.Should().Equal("web");
            cluster.Apply(new SwitchSettings(staged.Index)).IsOk.Should().BeTrue();
        }
        else
        {
            Apply(cluster, next).IsOk.Should().BeTrue();
        }

        Members(cluster, "shop").Should().BeEmpty();
    }

    [Fact]
    public void NewService_WithAListForASourceInTheSameEdit_NeverHasItsNodes()
    {
        NodeSource source = new("pool", "/nodes", [], 0, 100, []);
        Cluster cluster = WithFile(File([Cluster.Web]) with { Sources = [source] });
        cluster.Apply(new DefineNode(source.Define(Server.Address, 0, 100))).IsOk.Should().BeTrue();

        Apply(cluster, File([Cluster.Web, Shop]) with { Sources = [source] }).IsOk.Should().BeFalse();
        Apply(cluster, File([Cluster.Web, Shop]) with { Sources = [source with { Services = ["web"] }] }).IsOk.Should().BeTrue();

        (Members(cluster, "web"), Members(cluster, "shop")).Should().Be(("pool-10.0.0.1", ""));
    }

    [Fact]
    public void List_RemovedFromANodeOrAService_IsRefusedIfThatSharesTheNode()
    {
        Cluster cluster = WithFile(File([Cluster.Web, Shop], Listed));
        cluster.Apply(new DefineNode(Server)).Message.Should().StartWith("service 'shop' would get");

        cluster = WithFile(File([Cluster.Web, Shop with { Nodes = List("b") }], Server));
        cluster.Apply(new ReplaceService(Shop)).Message.Should().StartWith("service 'shop' would get");

        cluster = WithFile(File([Cluster.Web, Shop with { Nodes = List("*") }], Server));
        cluster.Apply(new ReplaceService(Shop)).IsOk.Should().BeTrue();
    }

    [Fact]
    public void Changes_ThatGiveNoServerAFurtherService_AreAccepted()
    {
        Cluster cluster = WithFile(File([Cluster.Web, Shop], Server));
        NodeDefinition added = new("b", IPAddress.Parse("10.0.0.2"), 0, 100, []);

        Apply(cluster, File([Cluster.Web, Shop], Server, added)).IsOk.Should().BeTrue("a new node is nobody's server");
        Apply(cluster, File([Cluster.Web, Shop with { Name = "store" }], Server with { Name = "c" }, added)).IsOk.Should().BeTrue();
        Apply(cluster, File([Cluster.Service("only", 90)], added)).IsOk.Should().BeTrue("one service needs no list");

        Members(cluster, "only").Should().Be("b");
    }

    [Fact]
    public void NewService_OfAGroup_IsRefusedOnlyForTheNodesOfThatGroup()
    {
        Cluster cluster = Cluster.Bootstrapped().WithRoutable(1);
        Change(File([Shop], Server with { Address = IPAddress.Parse("10.9.0.1") })).IsOk.Should().BeTrue();

        Change(File([Cluster.Service("admin", 90)])).Message.Should().StartWith("service 'admin' would get the servers of service 'shop'");

        CommandAnswer Change(ClusterSettings changed) =>
            cluster.Apply(new ChangeGroup("team", Overrides.None, cluster.State.LastChangeOfOwner("team"), Request: 0, changed, [], []));
    }

    private static ClusterSettings File(ServiceDefinition[] services, params NodeDefinition[] nodes) =>
        new(new(), [.. services]) { Nodes = [.. nodes] };

    private static CommandAnswer Apply(Cluster cluster, ClusterSettings file) =>
        cluster.Apply(new ApplySettings(file, [], Prune: false, Overrides.IgnoreGuards));

    private static Cluster WithFile(ClusterSettings file)
    {
        Cluster cluster = Cluster.Bootstrapped();
        Apply(cluster, file).IsOk.Should().BeTrue();
        return cluster;
    }

    private static string Members(Cluster cluster, string service) =>
        string.Join(' ', cluster.State.Nodes.Values.Where(cluster.State.Services[service].Includes).Select(node => node.Name));
}
