using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Counts and ends connections through a cluster whose second replica does not answer.</summary>
public sealed class ClusterConnectionApiTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync()).WithRoutable(2);
        _api.Open(("default", "node-1", 5), ("default", "node-2", 30));
        _api.Replica.Membership = new Membership(
        [
            new Member(SoleReplica.Id, SoleReplica.Address, MemberRole.Voter),
            new Member(new MemberId(0x22), "10.98.2.2:9090", MemberRole.Voter),
        ]);
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Top_NamesTheLargestAndTheMissingReplica()
    {
        _api.DataPlane.Census = _api.DataPlane.Census with
        {
            Clients = [(IPNetwork.Parse("2001:db8::/64"), 20), (IPNetwork.Parse("203.0.113.9/32"), 10), (IPNetwork.Parse("::/64"), 5)],
        };

        ApiAnswer top = (await _api.GetAsync("connections/top?limit=2")).Being(200);

        top["connections"].Should().Be("35");
        top["clients"].Should().Be("""[{"name":"2001:db8::/64","connections":20},{"name":"203.0.113.9","connections":10}]""");
        top["nodes"].Should().Be("""[{"name":"node-2","connections":30},{"name":"node-1","connections":5}]""");
        top["services"].Should().Be("""[{"name":"default","connections":35}]""");
        top.Json.GetProperty("replicas")[1].GetProperty("missing").GetString().Should().Be("does not answer");
    }

    [Fact]
    public async Task Top_ShortConnections_AreCountedAsRecent()
    {
        _api.DataPlane.Census = FlowCensus.Empty with
        {
            Targets = _api.DataPlane.Census.Targets.ToDictionary(target => target.Key, _ => new FlowCount(Open: 1, All: 2501)),
            RecentClients = [(IPNetwork.Parse("203.0.113.9/32"), 4990), (IPNetwork.Parse("203.0.113.1/32"), 10)],
        };

        ApiAnswer top = (await _api.GetAsync("connections/top?limit=1")).Being(200);

        top["connections"].Should().Be("2");
        top["recent"].Should().Be("""{"connections":5000,"clients":[{"name":"203.0.113.9","connections":4990}],"""
            + """ "services":[{"name":"default","connections":5000}],"without_replicas":[]}""".TrimStart());
        (await _api.GetAsync("connections/top?state=time_wait")).Being(200)["recent"].Should().BeNull();
    }

    [Fact]
    public async Task Blocks_CountTheReplicasThatAnswerAndNameTheOthers()
    {
        (await _api.SendAsync("POST", "blocks", """{"cidr":"2001:db8::/32"}""")).Being(200);
        _api.DataPlane.Dropped[_api.State.Blocks.Keys.Single()] = new(Packets: 3, Bytes: 180);

        ApiAnswer list = (await _api.GetAsync("blocks")).Being(200);

        list["blocks"].Should().Contain("""packets":3,"bytes":180,"cluster_packets":3,"cluster_bytes":180,""");
        list["counted_by"].Should().Contain("""{"address":"10.98.2.2:9090","missing":"does not answer"}""");
    }

    [Fact]
    public async Task End_SeveralFilters_EndsWhatMatchesAll()
    {
        ApiAnswer answer = (await _api.SendAsync("DELETE", "connections?client=203.0.113.9&node=node-2&service=default")).Being(200);

        FlowFilter filter = _api.DataPlane.Ended.Should().ContainSingle().Subject;
        (filter.Client, filter.Node).Should().Be((IPNetwork.Parse("203.0.113.9/32"), _api.State.FindNode("node-2")!.Place!.Index));
        filter.Services.Should().Equal(_api.Tables.View.Table.Services.Single().Id);
        (answer["connections"], answer["dry_run"]).Should().Be(("35", "false"));
        answer["replicas"].Should().Contain("does not answer");
    }

    [Fact]
    public async Task End_DryRun_OnlyCounts()
    {
        (await _api.SendAsync("DELETE", "connections?service=default&dry_run=true")).Being(200)["connections"].Should().Be("35");

        _api.DataPlane.Ended.Should().BeEmpty();
    }

    [Fact]
    public async Task End_UnclearRequests_EndNothing()
    {
        (string Query, string? Body, int Status)[] requests =
        [
            ("", null, 422), ("protocol=tcp", null, 422), ("service=default&client=", null, 422),
            ("service=default&clint=10.0.0.1", null, 422),
            ("service=default&dryrun=true", null, 422), ("service=default&dry_run=yes", null, 422), ("client=nobody", null, 422),
            ("node=node-1&node=node-2", null, 422), ("node=node-9", null, 404), ("service=web", null, 404),
            ("service=default", """{"client":"10.0.0.1"}""", 400),
        ];

        foreach ((string query, string? body, int status) in requests)
            (await _api.SendAsync("DELETE", $"connections?{query}", body)).Status.Should().Be(status, query);

        _api.DataPlane.Ended.Should().BeEmpty();
    }

    /// <summary>Another replica can be ahead of this one.</summary>
    [Fact]
    public async Task End_NamesThatThisReplicaDoesNotKnow_EndNothing()
    {
        LocalConnections local = new(_api.DataPlane, Given.Table(() => _api.Tables.View.Table), NullLogger<LocalConnections>.Instance);

        await local.EndAsync(new ConnectionQuery { Service = "new" }, "test", CancellationToken.None);
        await local.EndAsync(new ConnectionQuery { Node = "new" }, "test", CancellationToken.None);
        await local.Awaiting(one => one.EndAsync(new ConnectionQuery(), "test", CancellationToken.None))
            .Should().ThrowAsync<FormatException>();

        _api.DataPlane.Ended.Should().BeEmpty();
    }
}
