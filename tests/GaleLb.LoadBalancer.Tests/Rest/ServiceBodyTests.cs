using System.Text.Json.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest;

public sealed class ServiceBodyTests : IAsyncLifetime
{
    private ApiHarness _api = null!;
    private ServiceDefinition _before = null!;

    private ServiceDefinition Stored => _api.State.FindService("db")!.Definition;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        (await _api.SendAsync("POST", "services", """
            {"name":"db","addresses":["203.0.113.9"],"port":5432,"scheduler":"first","nodes":["b","a"],"failback":false,
             "allow":["10.0.0.0/8"],"flow_grace":"forever","idle_timeout":"10m","client_limits":{"connections":5},
             "check":{"type":"https","headers":{"X-A":"b"}}}
            """)).Being(200);
        _before = Stored;
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Put_AnswerOfGet_ChangesNothing(bool withIfMatch)
    {
        (await WriteBackAsync("connections", "7", withIfMatch)).Being(200);

        Stored.Should().Be(_before);
    }

    [Theory]
    [InlineData("policy.idle_timeout", "\"5s\"", 5_000)]
    [InlineData("idle_timeout", "\"5s\"", 5_000)]
    [InlineData("policy.idle_timeout", "null", 0)]
    public async Task Put_ChangedAnswer_ChangesOnlyThatKey(string field, string json, long timeoutMs)
    {
        (await WriteBackAsync(field, json)).Being(200);

        Stored.Should().Be(_before with { IdleTimeoutMs = timeoutMs });
    }

    [Fact]
    public async Task Put_AnswerWithNullPolicy_RestoresItsDefaults()
    {
        (await WriteBackAsync("policy", "null")).Being(200);

        Stored.Policy.Should().BeEmpty();
        Stored.HealthCheck.Should().Be(_before.HealthCheck);
    }

    [Fact]
    public async Task Put_AnswerWithListForTheCountOfNodes_TakesTheList()
    {
        (await WriteBackAsync("nodes", """["c"]""")).Being(200);

        Stored.Nodes.ToString().Should().Be("c");
    }

    [Fact]
    public async Task Put_AnswerWithOtherTargetPort_SetsItUntilItIsNull()
    {
        (await WriteBackAsync("target_port", "9000")).Being(200);
        Stored.PortOn(nodePort: 90).Should().Be(9000);

        (await WriteBackAsync("target_port", "null")).Being(200);
        Stored.Should().Be(_before);
    }

    [Fact]
    public async Task Put_AnswerWithMovedRange_MovesThePortsOnNodesToo()
    {
        (await WriteBackAsync("check", "null")).Being(200);

        (await WriteBackAsync("port", "\"5400-5432\"")).Being(200);

        Stored.PortOn(nodePort: 0).Should().Be(5400);
    }

    [Theory]
    [InlineData("port", "80", 422, "last_port")]
    [InlineData("policy", "3", 422, "policy")]
    [InlineData("policy.hash", "\"source\"", 400, "hash")]
    [InlineData("failbak", "true", 400, "failbak")]
    public async Task Put_AnswerWithSlip_IsRefusedByField(string field, string json, int status, string named)
    {
        (await WriteBackAsync(field, json)).Being(status)["field"].Should().Be(named);

        Stored.Should().Be(_before);
    }

    private async Task<ApiAnswer> WriteBackAsync(string field, string json, bool withIfMatch = true)
    {
        ApiAnswer read = await _api.GetAsync("services/db");
        JsonNode service = JsonNode.Parse(read.Json.GetRawText())!;
        string[] path = field.Split('.');
        path[..^1].Aggregate(service, (parent, name) => parent[name]!)[path[^1]] = JsonNode.Parse(json);
        return await _api.SendAsync("PUT", "services/db", service.ToJsonString(), withIfMatch ? read.ETag : null);
    }
}
