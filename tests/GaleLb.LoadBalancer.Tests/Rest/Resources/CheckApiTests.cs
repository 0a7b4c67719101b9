using System.Text.Json;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Rest.Resources;

/// <summary>Tests the fields of checks that speak a protocol.</summary>
public sealed class CheckApiTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync()
    {
        _api = await ApiHarness.StartAsync();
    }

    public Task DisposeAsync() => _api.DisposeAsync().AsTask();

    [Fact]
    public async Task Check_WithEachField_IsShownAsGivenAndCanBeSentBack()
    {
        string[] checks =
        [
            """{"steps":[{"send":"A {password}"},{"expect":"+"},{"send_hex":"00"},{"expect_hex":"01"}],"password_file":"p"}""",
            """{"type":"https","method":"POST","headers":{"X-A":"1"},"expect":"up","ca_file":"a","cert_file":"c","key_file":"k"}""",
            """{"type":"https","port":8443,"host":"db.example","verify":false,"status":"200-204","drain_status":503,"rise":4}""",
            """{"type":"dns","query":"example.com","query_type":"SOA"}""",
            """{"type":"mysql","user":"u","query":"SELECT 1","expect":"1"}""",
        ];
        (await _api.SendAsync("POST", "services", """{"name":"db","port":53}""")).Being(200);
        foreach (string check in checks)
        {
            (await _api.SendAsync("PUT", "services/db", $$"""{"port":53,"check":{{check}}}""")).Being(200);
            ServiceCheck? stored = _api.State.Services["db"].Definition.HealthCheck;

            JsonElement shown = (await _api.GetAsync("services/db")).Json.GetProperty("check");
            foreach (JsonProperty given in JsonElement.Parse(check).EnumerateObject())
                JsonElement.DeepEquals(shown.GetProperty(given.Name), given.Value).Should().BeTrue("{0} was given", given);
            (await _api.SendAsync("PUT", "services/db", $$"""{"port":53,"check":{{shown}}}""")).Being(200);
            _api.State.Services["db"].Definition.HealthCheck.Should().Be(stored);
        }
    }

    [Fact]
    public async Task Check_DnsWithoutAQueryType_ShowsTheDefault()
    {
        (await _api.SendAsync("POST", "services", """{"name":"dns","port":53,"check":{"type":"dns","query":"example.com"}}""")).Being(200);

        (await _api.GetAsync("services/dns")).Json.GetProperty("check").GetProperty("query_type").GetString().Should().Be("A");
    }

    [Theory]
    [InlineData("""{"timeout":"3s"}""")]
    [InlineData("""{"interval":"500ms"}""")]
    [InlineData("""{"type":"postgresql","user":"u","database":"d","tls":true,"login":false}""")]
    [InlineData("""{"type":"grpc","service":"shop.Orders","tls":true}""")]
    public async Task Check_WithALongTimeoutOrALogin_IsTaken(string check)
    {
        string service = $$"""{"name":"db","port":5432,"check":{{check}}}""";

        (await _api.SendAsync("POST", "services", service)).Being(200);
    }

    [Fact]
    public async Task Check_Wrong_IsRefusedByField()
    {
        (string Check, string Field, string Detail)[] cases =
        [
            ("""{"steps":[{"send":"a","expect":"b"}]}""", "check.steps", "step 1: exactly one of send, expect, send_hex, expect_hex*"),
            ("""{"steps":[null]}""", "check.steps", "a list of objects with send, expect, send_hex, expect_hex expected*"),
            ("""{"type":"http","headers":{"A":null}}""", "check.headers", "an object with a text for each name expected*"),
            ("""{"type":"http","headers":{"A":"1","A":"2"}}""", "check.headers", "an object with a text for each name expected*"),
            ("""{"type":"http","headers":["A: 1"]}""", "check.headers", "an object with a text for each name expected*"),
            ("""{"send":"{password}","password_file":"../tokens"}""", "check.password_file", "the name of a file in secrets_directory*"),
        ];
        foreach ((string check, string field, string detail) in cases)
        {
            ApiAnswer answer = await _api.SendAsync("POST", "services", $$"""{"name":"db","port":53,"check":{{check}}}""");

            answer.Being(422);
            answer["field"].Should().Be(field);
            answer["detail"].Should().Match(detail);
        }
    }

    /// <summary>Such nodes would connect by TCP for each type that they do not know, and ignore headers.</summary>
    [Fact]
    public void AddTo_ExtendedCheck_LeavesNodesOfEarlierReleasesOneThatHealthyServersPass()
    {
        (string Protocol, ServiceCheck Check, string? Substitute)[] cases =
        [
            ("udp", new() { Type = CheckType.Dns, Query = "a", Port = 53 }, null),
            ("tcp", new() { Type = CheckType.Udp, Port = 53 }, null),
            ("tcp", new() { Type = CheckType.MySql, User = "u" }, null),
            ("tcp", new() { Type = CheckType.Http, Port = 8008, Expect = "up" }, "http 8008"),
            ("tcp", new() { Type = CheckType.Http, Port = 8008, User = "u" }, "tcp 8008"),
        ];
        foreach ((string protocol, ServiceCheck check, string? substitute) in cases)
        {
            ServiceConfig service = new() { Protocol = protocol };

            CheckMessages.AddTo(service, check);

            service.ExtendedCheck.Type.Should().Be(check.TypeName);
            (service.Check is { } basic ? $"{basic.Type} {basic.Port}{basic.Expect}" : null).Should().Be(substitute);
        }
    }

    [Fact]
    public async Task Check_OfTcp_ShowsNoFieldsOfOtherTypes()
    {
        (await _api.SendAsync("POST", "services", """{"name":"db","port":53,"check":{"rise":4}}""")).Being(200);

        (await _api.GetAsync("services/db")).Json.GetProperty("check").EnumerateObject()
            .Where(field => field.Value.ValueKind != JsonValueKind.Null).Select(field => field.Name)
            .Should().BeEquivalentTo("type", "interval", "timeout", "rise", "fall");
    }
}
