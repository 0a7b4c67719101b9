using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Tests.Support;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class ReadQueryTests(ListPageTests.Replica replica) : IClassFixture<ListPageTests.Replica>
{
    private readonly ApiHarness _api = replica.Api;

    private static IEnumerable<ApiEndpoint> Reads =>
        typeof(ApiEndpoints).GetProperties().Select(one => one.GetValue(null)).OfType<ApiEndpoint>().Where(one => !one.IsWrite);

    [Theory]
    [InlineData("nodes?status=down", "status", "state")]
    [InlineData("nodes?limit=2&Status=down", "Status", "state")]
    [InlineData("nodes?stat=down", "stat", "state")]
    [InlineData("nodes?state[]=down", "state[]", "state")]
    [InlineData("nodes?state!=routable", "state!", "state")]
    [InlineData("nodes?down", "down", "state")]
    [InlineData("nodes?node=node-1", "node", "name")]
    [InlineData("nodes?id=node-1", "id", "name")]
    [InlineData("nodes?ids=node-1", "ids", "name")]
    [InlineData("nodes?services=mail", "services", "service")]
    [InlineData("nodes?filter[state]=down", "filter[state]", "search")]
    [InlineData("nodes?page=2", "page", "offset")]
    [InlineData("nodes?perPage=2", "perPage", "limit")]
    [InlineData("nodes?$top=2", "$top", "limit")]
    [InlineData("nodes?consistancy=local", "consistancy", "consistency")]
    [InlineData("nodes?drained=true", "drained", "state")]
    [InlineData("nodes?failed=true", "failed", "state")]
    [InlineData("nodes?blacklisted=true", "blacklisted", "state")]
    [InlineData("nodes?weight=0", "weight", null)]
    [InlineData("nodes?index=3", "index", null)]
    [InlineData("nodes?watch=true&status=down", "status", "state")]
    [InlineData("nodes/node-1?state=down", "state", null)]
    [InlineData("services?name=mail", "name", "search")]
    [InlineData("events?since=3", "since", "after")]
    [InlineData("events?from=3", "from", "after")]
    [InlineData("events?type=node_down", "type", "kind")]
    [InlineData("blacklist?limit=1", "limit", null)]
    [InlineData("status?severity=critical", "severity", null)]
    [InlineData("connections/top?source_port=80", "source_port", null)]
    public async Task Read_WithAnUnknownFilterOrPage_IsRefusedWithTheNearestParameter(string path, string field, string? meant)
    {
        ApiAnswer answer = (await _api.GetAsync(path)).Being(400);

        answer["field"].Should().Be(field);
        (answer["detail"]!.Split("did you mean ").ElementAtOrDefault(1)?.Split('?')[0]).Should().Be(meant);
    }

    [Theory]
    [InlineData("events?from=3", "from needs watch=true; did you mean after? It supports consistency, after, *")]
    [InlineData("events?type=node_down", "/api/v1/events has no parameter \"type\"; did you mean kind? It supports *")]
    [InlineData("cluster?role=leader", "/api/v1/cluster has no parameter \"role\". It supports none.")]
    public async Task Refusal_SaysWhatIsSupported(string path, string detail) =>
        (await _api.GetAsync(path)).Being(400)["detail"].Should().Match(detail);

    [Theory]
    [InlineData("nodes?_=1700000000&limit=1", "_")]
    [InlineData("nodes?t=1&time=2&nocache&utm_source=mail", "t time nocache utm_source")]
    [InlineData("nodes?state=&name=%20", "state name")]
    [InlineData("services?watch=true", "watch")]
    [InlineData("services/mail?open=true", "open")]
    [InlineData("status?consistency=local", "consistency")]
    [InlineData("nodes?ä%0D%0A=1", "ä\r\n")]
    public async Task Read_WithAnotherParameter_NamesItAsIgnored(string path, string names)
    {
        ApiAnswer answer = (await _api.GetAsync(path)).Being(200);
        using HttpResponseMessage head = await _api.SendRawAsync("HEAD", $"/api/v1/{path}");

        answer.Json.GetProperty("ignored").EnumerateArray().Select(name => name.GetString()).Should().Equal(names.Split(' '));
        head.Headers.GetValues("Gale-Ignored").Single().Split(", ").Select(Uri.UnescapeDataString).Should().Equal(names.Split(' '));
    }

    [Theory]
    [InlineData("/healthz?name=lb-1", "name")]
    [InlineData("/metrics?target=lb-1", "target")]
    [InlineData("/metrics?node=lb-1", "node")]
    [InlineData("/api/v1/nodes?watch=true&_=1", "_")]
    [InlineData("/api/v1/config/export?_=1", "_")]
    public async Task Read_WithoutADocument_NamesIgnoredParametersInTheHeader(string path, string name)
    {
        using HttpResponseMessage head = await _api.SendRawAsync("HEAD", path);

        head.IsSuccessStatusCode.Should().BeTrue();
        head.Headers.GetValues("Gale-Ignored").Should().Equal(name);
    }

    /// <summary>What galectl, gale-kube, the dashboard and the Ansible roles of release 0.4.0 send, each with all its options.</summary>
    [Theory]
    [InlineData("consistency", "addresses blacklist config groups groups/{name} pools service-states services/{name} tokens backup")]
    [InlineData("consistency", "services/{name}/ring")]
    [InlineData("consistency group", "config/export")]
    [InlineData("consistency search offset limit", "blocks services pools/{name}")]
    [InlineData("consistency state search offset limit", "services/{name}/nodes")]
    [InlineData("consistency state service name search sort rates open offset limit", "nodes")]
    [InlineData("consistency open", "nodes/{id}")]
    [InlineData("consistency after kind node", "events")]
    [InlineData("consistency watch from kind node", "events")]
    [InlineData("consistency index", "state")]
    [InlineData("consistency from to", "diff")]
    [InlineData("watch", "status")]
    [InlineData("top service", "traffic")]
    [InlineData("client service node protocol state source_port limit", "connections")]
    [InlineData("client service node protocol state limit", "connections/top")]
    [InlineData("client service node source_port limit after", "connections/log")]
    [InlineData("src dst protocol index", "explain")]
    [InlineData("address port protocol service node reason one_in limit time", "trace")]
    public void Parameters_OfReleasedClients_AreKnown(string names, string paths)
    {
        QueryCollection query = new(QueryHelpers.ParseQuery(string.Join('&', names.Split(' ').Select(name => $"{name}=true"))));

        foreach (string path in paths.Split(' '))
            new ReadQuery().FindIgnored(Reads.Single(one => one.Path == $"/api/v1/{path}"), query).Should().BeEmpty(path);
    }

    [Fact]
    public void EveryRead_TakesItsOwnParametersAndIgnoresThatOfABrowser()
    {
        foreach (ApiEndpoint endpoint in Reads)
        {
            IEnumerable<string> own = endpoint.Parameters.Where(one => !one.IsHeader).Select(one => $"{one.Name}=true");
            QueryCollection query = new(QueryHelpers.ParseQuery(string.Join('&', own.Append("_=1"))));

            new ReadQuery().FindIgnored(endpoint, query).Should().Equal(["_"], endpoint.Path);
        }
    }
}
