using System.Text.Json.Nodes;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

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

    [Theory]
    [InlineData("idle_timeout", "\"5s\"", "\"6s\"", true)]
    [InlineData("idle_timeout", "\"5s\"", "\"6s\"", false)]
    [InlineData("idle_timeout", "null", "\"6s\"", true)]
    [InlineData("idle_timeout", "\"5s\"", "null", true)]
    [InlineData("failback", "true", "false", true)]
    [InlineData("nodes", """["c"]""", """["d"]""", false)]
    [InlineData("client_limits", """{"connections":6}""", "{}", false)]
    public async Task Put_KeyChangedInPolicyWithOtherValueBeside_IsRefused(string key, string inPolicy, string beside, bool withIfMatch)
    {
        (string body, string? tag) = await EditAnswerAsync(($"policy.{key}", inPolicy), (key, beside));

        ApiAnswer refusal = (await _api.SendAsync("PUT", "services/db", body, withIfMatch ? tag : null)).Being(422);

        refusal["field"].Should().Be(key);
        refusal["detail"].Should().Contain("another value beside policy");
        Stored.Should().Be(_before);
    }

    [Fact]
    public async Task Put_SameChangeInPolicyAndBeside_IsTaken()
    {
        (string body, string? tag) = await EditAnswerAsync(("policy.idle_timeout", "\"60s\""), ("idleTimeout", "\"1m\""));

        (await _api.SendAsync("PUT", "services/db", body, tag)).Being(200);

        Stored.Should().Be(_before with { IdleTimeoutMs = 60_000 });
    }

    [Theory]
    [InlineData(false, null, 200)]
    [InlineData(true, "key", 200)]
    [InlineData(true, null, 412)]
    public async Task Put_ChangeBesidePolicyRepeated_IsNoContradiction(bool withIfMatch, string? key, int status)
    {
        (string body, string? tag) = await EditAnswerAsync(("idle_timeout", "\"5s\""));
        (await _api.SendAsync("PUT", "services/db", body, withIfMatch ? tag : null, key)).Being(200);

        (await _api.SendAsync("PUT", "services/db", body, withIfMatch ? tag : null, key)).Being(status);
    }

    [Fact]
    public async Task Write_AnswerWithARange_IsNoSlip()
    {
        (await WriteBackAsync("check", "null")).Being(200);
        (await WriteBackAsync("last_port", "5440")).Being(200);
        (await WriteBackAsync("port", "5430")).Being(200);
        (string body, _) = await EditAnswerAsync(("port", "\"5430-5440\""));
        (await _api.SendAsync("DELETE", "services/db?force=true")).Being(200);

        (await _api.SendAsync("POST", "services", body)).Being(200);

        Stored.Should().Be(_before with { HealthCheck = null, Port = 5430, LastPort = 5440, TargetPort = 5430 });
    }

    [Fact]
    public async Task Put_AnswerWithSetTargetPortAndMovedRange_KeepsThePortsOnNodes()
    {
        (await WriteBackAsync("check", "null")).Being(200);
        (await WriteBackAsync("target_port", "9000")).Being(200);

        (await WriteBackAsync("port", "\"5400-5432\"")).Being(200);

        Stored.PortOn(nodePort: 0).Should().Be(9000);
    }

    [Fact]
    public async Task Post_AnswerOfGet_RestoresARemovedService()
    {
        (string body, _) = await EditAnswerAsync();
        (await _api.SendAsync("DELETE", "services/db?force=true")).Being(200);

        (await _api.SendAsync("POST", "services", body)).Being(200);

        Stored.Should().Be(_before);
    }

    [Theory]
    [InlineData("5000")]
    [InlineData("6000")]
    public async Task Post_CopyWithOnlyTheFirstPortChanged_IsRefused(string targetPort)
    {
        (string body, _) = await EditAnswerAsync(("name", "\"copy\""), ("port", "5000"), ("target_port", targetPort));

        (await _api.SendAsync("POST", "services", body)).Being(422)["field"].Should().Be("last_port");
    }

    [Theory]
    [InlineData("POST", "services")]
    [InlineData("PUT", "services/db")]
    public async Task Write_BodyOfOneMiB_IsTheLargestThatIsTaken(string method, string path)
    {
        string body = $$"""{"name":"{{(method == "PUT" ? "db" : "mail")}}","port":25}""".PadRight(1 << 20);

        (await _api.SendAsync(method, path, body + " ")).Being(413)["detail"].Should().Contain("1048576");
        (await _api.SendAsync(method, path, body)).Being(200);
    }

    private async Task<(string Body, string? ETag)> EditAnswerAsync(params (string Field, string Json)[] changes)
    {
        ApiAnswer read = await _api.GetAsync("services/db");
        JsonNode service = JsonNode.Parse(read.Json.GetRawText())!;
        foreach ((string field, string json) in changes)
        {
            string[] path = field.Split('.');
            path[..^1].Aggregate(service, (parent, name) => parent[name]!)[path[^1]] = JsonNode.Parse(json);
        }

        return (service.ToJsonString(), read.ETag);
    }

    private async Task<ApiAnswer> WriteBackAsync(string field, string json, bool withIfMatch = true)
    {
        (string body, string? tag) = await EditAnswerAsync((field, json));
        return await _api.SendAsync("PUT", "services/db", body, withIfMatch ? tag : null);
    }
}
