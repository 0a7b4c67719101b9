using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

public sealed class EventPollingTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    private LogIndex Newest => _api.State.AppliedIndex;

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(3);

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData("kind=node_routable&limit=2", 3, "node-1 node-2")]
    [InlineData("kind=node_routable&limit=2&offset=2", 3, "node-3")]
    [InlineData("kind=node_routable&limit=2&offset=1000", 3, "")]
    [InlineData("node=node-2&offset=1", 2, "node-2")]
    public async Task Events_WithOffsetAndLimit_AreThatPageOfTheMatches(string query, int total, string subjects)
    {
        ApiAnswer page = (await _api.GetAsync($"events?{query}")).Being(200);

        page.Column("events", "subject").Should().Equal(subjects.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        page["total"].Should().Be($"{total}");
    }

    [Fact]
    public async Task Stream_WithAPage_IsRefused() =>
        (await _api.GetAsync("events?watch=true&limit=2")).Being(422)["field"].Should().Be("limit");

    [Fact]
    public async Task Events_AfterTheNewestIndex_AreNoneAndNameTheCluster()
    {
        ApiAnswer answer = (await _api.GetAsync($"events?after={Newest}")).Being(200);

        (answer["events"], answer["cluster_id"]).Should().Be(("[]", $"{_api.State.ClusterId}"));
    }

    [Theory]
    [InlineData("linearizable")]
    [InlineData("local")]
    public async Task Events_AfterAnIndexOfAFormerCluster_AreNotFound(string consistency)
    {
        ApiAnswer answer = (await _api.GetAsync($"events?after={Newest.Next()}&consistency={consistency}")).Being(404);

        answer["field"].Should().Be("after");
        answer["detail"].Should().Contain($"the newest one is {Newest}.").And.Contain("restore");
    }

    [Fact]
    public async Task LocalEvents_OfAReplicaThatIsBehindWithoutALeader_DoNotSayThatTheIndexHasFallen()
    {
        _api.Replica.Confirms = false;

        (await _api.GetAsync($"events?after={Newest.Next()}&consistency=local")).Being(503);
        (await _api.GetAsync($"events?after={Newest}&consistency=local")).Being(200);
    }
}
