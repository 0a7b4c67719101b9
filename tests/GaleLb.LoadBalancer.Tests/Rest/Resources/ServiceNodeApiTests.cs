using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class ServiceNodeApiTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(6);
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax)).IsOk.Should().BeTrue();
        (await _api.SendAsync(
            "POST", "services",
            """
            {"name":"db","port":5432,"scheduler":"first","nodes":["node-3","node-2","node-1","node-9"], "backup_nodes":["node-4"]}
            """)).Being(200);
        Column(await _api.GetAsync("services/db/nodes"), "state").Should().Equal("checking", "checking", "checking", "absent", "checking");
        _api.Replica.Apply(new ServiceChecked("db", _api.State.Services["db"].CheckChange, [.. _api.State.Nodes.Values
            .Where(_api.State.Services["db"].Includes).Select(node => node.Place!.Index)])).IsOk.Should().BeTrue();
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Get_BackupNodeOfAController_NamesTheCordonAndADrain()
    {
        const string Group = """
            {"services":[{"name":"shop","port":81,"backup_nodes":["w-2"]}],
             "nodes":[{"name":"w-1","address":"10.98.2.21"},{"name":"w-2","address":"10.98.2.22"}]}
            """;
        (await _api.SendAsync("PUT", "groups/prod", Group)).Being(200);
        _api.Replica.Apply(new BindGroup("prod", "kube", "")).IsOk.Should().BeTrue();
        string[] names = ["w-1", "w-2"];
        foreach (string name in names)
            _api.Replica.Apply(new NodeRoutable(name, _api.State.Nodes[name].LastChange)).IsOk.Should().BeTrue();
        _api.Replica.Apply(new ServiceChecked(
            "shop", _api.State.Services["shop"].CheckChange, [.. names.Select(name => _api.State.Nodes[name].Place!.Index)]));

        Column(await _api.GetAsync("services/shop/nodes"), "reason")[^1].Should().Contain("cordoned");

        (await _api.SendAsync("PUT", "groups/prod/controller", """{"nodes":{"w-1":"silent","w-2":"cordoned"}}""")).Being(200);
        Column(await _api.GetAsync("services/shop/nodes"), "reason").Should()
            .Equal("Kubernetes does not hear from it (Ready=Unknown)", "it is cordoned in Kubernetes");

        _api.Replica.Apply(new DrainNode("w-2", Force: true)).IsOk.Should().BeTrue();
        Column(await _api.GetAsync("services/shop/nodes?state=draining"), "drained").Should().Equal("True");
        (await _api.GetAsync("nodes/w-2")).Json.GetProperty("drained").GetBoolean().Should().BeTrue();
    }

    [Fact]
    public async Task Get_NodeThatFailsOneService_HasAStateInEach()
    {
        _api.Replica.Apply(new NodeServiceHealth("node-3", _api.State.FindNode("node-3")!.LastChange, ["db"])).IsOk.Should().BeTrue();
        _api.Open(("db", "node-2", 7), ("db", "node-3", 1));

        ApiAnswer db = (await _api.GetAsync("services/db/nodes")).Being(200);

        Column(db, "id").Should().Equal("node-3", "node-2", "node-1", "node-9", "node-4");
        Column(db, "state").Should().Equal("failing", "active", "standby", "absent", "standby");
        Column(db, "reason").Should().Equal(
            "it fails the check of this service", "", "node-2 is in use", "there is no such node", "node-2 is in use");
        Column(db, "weight").Should().Equal("100", "100", "100", "0", "100");
        Column(db, "share").Should().Equal("0", "1", "0", "0", "0");
        Column(db, "open_connections").Should().Equal("1", "7", "0", "0", "0");
        Column(db, "backup").Should().Equal("False", "False", "False", "False", "True");
        Column(db, "address")[0].Should().Be("10.98.2.103:5432");
        db["open_connections"].Should().Be("8");
        _api.DataPlane.AskedFor!.Services.Should().Equal(_api.Tables.View.Table.Services.Single(row => row.Name == "db").Id);
        Column(await _api.GetAsync("services/default/nodes"), "state").Should().HaveCount(6).And.OnlyContain(state => state == "active");
    }

    [Fact]
    public async Task Get_NodesOutOfTheRing_SayWhy()
    {
        (await _api.SendAsync("POST", "nodes/node-1/drain")).Being(200);
        (await _api.SendAsync("PUT", "nodes/node-2/weight", """{"weight":0}""")).Being(200);
        (await _api.SendAsync("POST", "blacklist", """{"node":"node-4","reason":"disk"}""")).Being(200);
        _api.Replica.Apply(new NodeDown("node-5", _api.State.FindNode("node-5")!.LastChange, DownReason.Leaving)).IsOk.Should().BeTrue();

        ApiAnswer page = (await _api.GetAsync("services/default/nodes?state=d*,blacklisted&offset=1")).Being(200);

        Column(page, "state").Should().Equal("draining", "blacklisted", "down");
        Column(page, "reason").Should().Equal("its weight is 0", "disk", "it has stopped");
        page["total"].Should().Be("4");
        page.Json.GetProperty("states").EnumerateArray().Select(count => $"{count.GetProperty("nodes")} {count.GetProperty("state")}")
            .Should().Equal("2 active", "2 draining", "1 down", "1 blacklisted");
        Column(await _api.GetAsync("services/default/nodes?state=routable"), "state").Should().Equal("active", "active");
        Column(await _api.GetAsync("services/default/nodes?state=active"), "state").Should().Equal("active", "active");
        (await _api.GetAsync("services/default/nodes?state=healthy")).Being(422);
        (await _api.GetAsync("services/DB/nodes")).Being(404)["detail"].Should().Contain("\"db\" exists");
    }

    [Theory]
    [InlineData("""["node-1",{"name":"node-2","weight":0}]""", "|its weight is 0")]
    [InlineData("""["node-1"],"backup_nodes":["node-2","page-*"]""", "|enough other nodes serve")]
    [InlineData("""["gone"],"backup_nodes":["node-1","node-2"],"backup_use":"first" """, "there is no such node||node-1 is in use")]
    [InlineData("""["node-1","db-1"]""", "|the node is for other services only")]
    public async Task Get_ListedNodesWithoutTraffic_SayWhy(string nodes, string reasons)
    {
        (await _api.SendAsync("PUT", "nodes/db-1", """{"address":"10.98.2.21","services":["db"]}""")).Being(200);

        (await _api.SendAsync("PUT", "services/default?force=true", $$"""{"port":8080,"nodes":{{nodes}} }""")).Being(200);

        Column(await _api.GetAsync("services/default/nodes"), "reason").Should().Equal(reasons.Split('|'));
    }

    [Fact]
    public async Task Get_NodeThatReportsWeightZero_DrainsDespiteItsListedWeight()
    {
        (await _api.SendAsync("PUT", "nodes/idle", """{"address":"10.98.2.21","weight":0}""")).Being(200);
        (await _api.SendAsync("PUT", "services/default", """{"port":8080,"nodes":["node-1",{"name":"idle","weight":5}]}""")).Being(200);

        Column(await _api.GetAsync("services/default/nodes?search=10.98.2.21"), "reason").Should().Equal("its weight is 0");
    }

    [Theory]
    [InlineData(1, "it asks for a drain")]
    [InlineData(6, "it asks for a drain, but no other node can serve")]
    public async Task Get_NodesThatAskForADrain_StayActiveIfAllDo(int asking, string reason)
    {
        foreach (NodeRecord node in _api.State.Nodes.Values.Take(asking))
            _api.Replica.Apply(new NodeDrainRequests(node.Name, node.LastChange, ["default"], ["default"])).IsOk.Should().BeTrue();

        Column(await _api.GetAsync("services/default/nodes"), "reason")[0].Should().Be(reason);
    }

    [Fact]
    public async Task Services_ByState_IncludeThoseOnBackupOrChecking()
    {
        (await _api.SendAsync("POST", "services", """{"name":"new","port":81,"nodes":["*"]}""")).Being(200);
        foreach (string node in new[] { "node-1", "node-2", "node-3" })
            _api.Replica.Apply(new DrainNode(node, Force: true));

        (await _api.GetAsync("services?state=on_backup")).Column("services", "name").Should().Equal("db");
        (await _api.GetAsync("services?state=checking")).Column("services", "name").Should().Equal("new");
        (await _api.GetAsync("nodes?service=db"))["total"].Should().Be("4");
    }

    [Fact]
    public async Task Get_NodesThatAreOut_SayForHowLong()
    {
        Fail("node-3", "db");
        _api.Time.Advance(TimeSpan.FromSeconds(1));
        Fail("node-3");
        Fail("node-3", "db");
        _api.Time.Advance(TimeSpan.FromSeconds(2));
        _api.Replica.Apply(new NodeDown("node-1", _api.State.FindNode("node-1")!.LastChange, DownReason.Leaving)).IsOk.Should().BeTrue();
        _api.Time.Advance(TimeSpan.FromSeconds(3));

        Column(await _api.GetAsync("services/db/nodes"), "down_for_ms").Should().Equal("5000", "", "3000", "", "");

        void Fail(string node, params string[] services) =>
            _api.Replica.Apply(new NodeServiceHealth(node, _api.State.FindNode(node)!.LastChange, [.. services])).IsOk.Should().BeTrue();
    }

    private static string[] Column(ApiAnswer answer, string field) => answer.Column("nodes", field);
}
