using System.Text.Json;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform;
using GaleLb.State.Commands;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

/// <summary>Pages, searches and the order of lists. Of 11 nodes, node-2 drains, node-3 fails a check and node-10 is banned.</summary>
public sealed class ListPageTests(ListPageTests.Replica replica) : IClassFixture<ListPageTests.Replica>
{
    private readonly ApiHarness _api = replica.Api;

    [Theory]
    [InlineData("nodes?limit=3", 11, "node-1 node-10 node-11")]
    [InlineData("nodes?sort=name&offset=8", 11, "node-9 node-10 node-11")]
    [InlineData("nodes?sort=-name&offset=1&limit=2", 11, "node-10 node-9")]
    [InlineData("nodes?sort=-state&limit=4", 11, "node-10 node-2 node-3 node-1")]
    [InlineData("nodes?sort=weight&limit=2", 11, "node-5 node-1")]
    [InlineData("nodes?sort=-address&limit=1", 11, "node-11")]
    [InlineData("nodes?sort=-connection_rate&limit=2", 11, "node-1 node-2")]
    [InlineData("nodes?limit=0", 11, "")]
    [InlineData("nodes?offset=11", 11, "")]
    [InlineData("nodes?state=failing", 1, "node-3")]
    [InlineData("nodes?state=routable&sort=name&limit=2", 9, "node-1 node-3")]
    [InlineData("nodes?search=DISK", 1, "node-10")]
    [InlineData("nodes?search=2.104", 1, "node-4")]
    [InlineData("nodes?search=mail", 1, "node-3")]
    [InlineData("services?offset=1", 2, "mail")]
    [InlineData("services?search=192.0.2", 1, "mail")]
    [InlineData("services?state=serving&limit=1", 2, "default")]
    [InlineData("services?state=no_nodes,on_backup", 0, "")]
    [InlineData("blocks?offset=1&limit=1", 3, "203.0.113.2/32")]
    [InlineData("blocks?search=scan", 1, "203.0.113.3/32")]
    [InlineData("nodes?sort=-reason&limit=2", 11, "node-3 node-10")]
    public async Task List_WithAQuery_HasThatPageAndCountsAllMatches(string path, int total, string names)
    {
        JsonElement answer = (await _api.GetAsync(path)).Being(200).Json;

        answer.GetProperty("total").GetInt32().Should().Be(total);
        answer.GetProperty(path.Split('?')[0]).EnumerateArray().Select(item => item.EnumerateObject().First().Value.GetString())
            .Should().Equal(names.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    [Theory]
    [InlineData("nodes?limit=-1", "limit")]
    [InlineData("nodes?offset=x", "offset")]
    [InlineData("nodes?sort=colour", "sort")]
    [InlineData("nodes?sort=-", "sort")]
    [InlineData("nodes?rates=yes", "rates")]
    [InlineData("nodes?watch=true&limit=5", "limit")]
    [InlineData("services?state=up", "state")]
    [InlineData("traffic?top=many", "top")]
    [InlineData("nodes?consistency=eventual", "consistency")]
    public async Task List_WithAWrongQuery_NamesTheParameter(string path, string field) =>
        (await _api.GetAsync(path)).Being(422)["field"].Should().Be(field);

    [Fact]
    public async Task Status_NodeThatFailsOneService_CountsItAsRoutableAndFailing() =>
        (await _api.GetAsync("status"))["nodes"].Should().Contain("\"routable\":9").And.Contain("\"failing\":1");

    [Fact]
    public void NaturalOrder_ComparesNumbersByValue()
    {
        string[] sorted = ["a", "a01", "a1", "a1-2", "a1-10", "a9", "a10", "a100000000000000000000", "b"];

        sorted.Reverse().Order(NaturalOrder.Instance).Should().Equal(sorted);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("rates=true", true)]
    [InlineData("sort=byte_rate", true)]
    public async Task Nodes_HaveRatesOnlyIfTheQueryNeedsThem(string query, bool hasRates) =>
        (await _api.GetAsync($"nodes?{query}"))["nodes"]!.Contains("\"rates\":{").Should().Be(hasRates);

    [Theory]
    [InlineData("", "default mail")]
    [InlineData("?service=M*", "mail")]
    public void OfNames_WithoutAPattern_SelectsAll(string query, string names)
    {
        DefaultHttpContext context = new() { Request = { QueryString = new QueryString(query) } };

        _api.State.Services.Keys.Where(ListFilter.OfNames(context.Request, "service")).Should().Equal(names.Split(' '));
    }

    public sealed class Replica : IAsyncLifetime
    {
        internal ApiHarness Api { get; private set; } = null!;

        public async Task InitializeAsync()
        {
            Api = (await ApiHarness.StartAsync()).WithRoutable(11);
            (await Api.SendAsync("POST", "services", """{"name":"mail","port":25,"addresses":["192.0.2.1"]}""")).Being(200);
            Api.PassChecks("mail");
            (await Api.SendAsync("POST", "nodes/node-2/drain")).Being(200);
            (await Api.SendAsync("PUT", "nodes/node-5/weight", """{"weight":5}""")).Being(200);
            (await Api.SendAsync("POST", "blacklist", """{"node":"node-10","reason":"disk"}""")).Being(200);
            Api.Replica.Apply(new NodeServiceHealth("node-3", Api.State.FindNode("node-3")!.LastChange, ["mail"])).IsOk.Should().BeTrue();
            foreach ((int host, string reason) in new[] { (1, ""), (2, ""), (3, "scans") })
                (await Api.SendAsync("POST", "blocks", $$"""{"cidr":"203.0.113.{{host}}/32","reason":"{{reason}}"}""")).Being(200);
        }

        public Task DisposeAsync() => Api.DisposeAsync().AsTask();
    }
}
