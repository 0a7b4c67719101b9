using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

public sealed class ListFilterTests : IAsyncLifetime
{
    private static readonly WatchOptions Quick = new() { Gap = TimeSpan.Zero };

    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = (await ApiHarness.StartAsync(Quick)).WithRoutable(3);
        await _api.SendAsync("POST", "nodes/node-2/drain");
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData("", "node-1 node-2 node-3")]
    [InlineData("state=routable", "node-1 node-3")]
    [InlineData("state=Draining", "node-2")]
    [InlineData("state=draining,routable", "node-1 node-2 node-3")]
    [InlineData("state=down", "")]
    [InlineData("name=node-1", "node-1")]
    [InlineData("name=*-3,node-1", "node-1 node-3")]
    [InlineData("service=default&state=draining", "node-2")]
    [InlineData("colour=red", "node-1 node-2 node-3")]
    public async Task Nodes_WithAFilter_AreThoseThatMeetAllOfIt(string query, string names)
    {
        ApiAnswer answer = (await _api.GetAsync("nodes?" + query)).Being(200);

        answer.Json.GetProperty("nodes").EnumerateArray().Select(n => n.GetProperty("id").GetString())
            .Should().Equal(names.Split(' ', StringSplitOptions.RemoveEmptyEntries));
    }

    [Theory]
    [InlineData("kind=node_drained", 1)]
    [InlineData("kind=NODE_DRAINED,node_routable", 4)]
    [InlineData("kind=node_*&node=node-2", 3)]
    [InlineData("node=node-2", 3)]
    [InlineData("node=node-2&kind=node_drained", 1)]
    [InlineData("node=default", 0)]
    [InlineData("service=default", 1)]
    public async Task Events_WithAFilter_AreThoseThatMeetAllOfIt(string query, int count) =>
        (await _api.GetAsync("events?" + query)).Being(200).Json.GetProperty("events").GetArrayLength().Should().Be(count);

    [Theory]
    [InlineData("nodes?state=up", 422, "state", "routable")]
    [InlineData("nodes?state=routable,up", 422, "state", "\"up\"")]
    [InlineData("nodes?watch=true&state=up", 422, "state", "routable")]
    [InlineData("nodes?service=Default", 404, null, "\"default\" exists")]
    [InlineData("events?kind=drain", 422, "kind", "node_drained")]
    [InlineData("events?watch=true&kind=drain", 422, "kind", "node_drained")]
    public async Task Any_ByAnUnknownValue_IsRefusedWithTheKnownOnes(string path, int status, string? field, string detail)
    {
        ApiAnswer answer = (await _api.GetAsync(path)).Being(status);

        answer["field"].Should().Be(field);
        answer["detail"].Should().Contain(detail);
    }

    [Fact]
    public async Task Watch_NodesWithAFilter_ReportsThoseThatNoLongerMeetItAsRemoved()
    {
        using EventReader routable = await _api.WatchAsync("nodes?watch=true&state=routable");
        SentEvent all = (await routable.NextAsync())!;

        await _api.SendAsync("POST", "nodes/node-1/drain");
        SentEvent drained = (await routable.NextAsync())!;
        await _api.SendAsync("POST", "nodes/node-2/undrain");
        SentEvent back = (await routable.NextAsync())!;

        all.Json.GetProperty("nodes").GetArrayLength().Should().Be(2);
        (drained.Json.GetProperty("nodes").GetArrayLength(), drained.Json.GetProperty("removed").GetRawText())
            .Should().Be((0, "[\"node-1\"]"));
        back.Json.GetProperty("nodes")[0].GetProperty("id").GetString().Should().Be("node-2");
    }

    [Fact]
    public async Task Watch_EventsWithAFilter_CarriesTheIdOnWithoutMessages()
    {
        using EventReader drains = await _api.WatchAsync("events?watch=true&consistency=local&kind=node_drained");
        (await drains.NextAsync())!.Json.GetProperty("events")[0].GetProperty("subject").GetString().Should().Be("node-2");

        await _api.SendAsync("POST", "nodes/node-2/undrain");
        await _api.Time.UntilDueAsync(Quick.PollInterval);
        _api.Time.Jump(Quick.Heartbeat);

        (await drains.NextAsync(comments: true))!.Id.Should().Be($"{_api.State.AppliedIndex}");
    }
}
