using System.Net;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Commands;

namespace GaleLb.LoadBalancer.Tests.Rest.Requests;

/// <summary>Tests If-Match and If-None-Match (RFC 9110, section 13). TAG stands for the entity tag of the resource.</summary>
public sealed class PreconditionTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(2);

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [InlineData("If-Match", "*", 200)]
    [InlineData("If-Match", "TAG", 200)]
    [InlineData("If-Match", "\"1\", TAG", 200)]
    [InlineData("If-Match", "\"1\", \"2\"", 412)]
    [InlineData("If-Match", "\"1\"", 412)]
    [InlineData("If-Match", "\"of another service\"", 412)]
    [InlineData("If-Match", "W/TAG", 412)]
    [InlineData("If-Match", "\"1", 422)]
    [InlineData("If-None-Match", "*", 412)]
    [InlineData("If-None-Match", "TAG", 412)]
    [InlineData("If-None-Match", "W/TAG", 412)]
    [InlineData("If-None-Match", "\"1\"", 200)]
    [InlineData("If-Match", "1", 412)]
    [InlineData("If-None-Match", "no tag", 422)]
    public async Task Put_UnderACondition_IsCarriedOutWhereItHolds(string header, string value, int status)
    {
        string tag = (await _api.GetAsync("nodes/node-1")).ETag!;

        using HttpResponseMessage answer = await SendAsync(
            HttpMethod.Put, "nodes/node-1/weight", header, value.Replace("TAG", tag, StringComparison.Ordinal), """{"weight":60}""");

        ((int)answer.StatusCode).Should().Be(status, await answer.Content.ReadAsStringAsync());
        _api.State.FindNode("node-1")!.EffectiveWeight.Should().Be((ushort)(status == 200 ? 60 : 100));
    }

    [Theory]
    [InlineData("*", 304)]
    [InlineData("TAG", 304)]
    [InlineData("\"1\", W/TAG", 304)]
    [InlineData("\"0\"", 200)]
    [InlineData("no tag", 200)]
    public async Task Get_IfNoneMatch_LeavesTheBodyOutWhereATagMatches(string value, int status)
    {
        foreach (string path in new[] { "nodes/node-1", "services/default", "config" })
        {
            string tag = (await _api.GetAsync(path)).ETag!;

            using HttpResponseMessage answer = await SendAsync(
                HttpMethod.Get, path, "If-None-Match", value.Replace("TAG", tag, StringComparison.Ordinal));

            ((int)answer.StatusCode).Should().Be(status);
            answer.Headers.ETag!.Tag.Should().Be(tag);
            (await answer.Content.ReadAsByteArrayAsync()).Length.Should().Match(length => length == 0 == (status == 304));
        }
    }

    [Fact]
    public async Task Post_IfNoneMatchAny_CreatesOnlyWhatIsNew()
    {
        const string web = """{"name":"web","port":443}""";

        using HttpResponseMessage first = await SendAsync(HttpMethod.Post, "services", "If-None-Match", "*", web);
        using HttpResponseMessage second = await SendAsync(HttpMethod.Post, "services", "If-None-Match", "*", web);

        (first.StatusCode, second.StatusCode).Should().Be((HttpStatusCode.OK, HttpStatusCode.PreconditionFailed));
    }

    [Fact]
    public async Task Post_RepeatedUnderItsKey_IsAnsweredAsTheFirstWhateverTheConditionSaysNow()
    {
        const string web = """{"name":"web","port":443}""";

        using HttpResponseMessage first = await SendAsync(HttpMethod.Post, "services", "If-None-Match", "*", web, key: "once");
        using HttpResponseMessage second = await SendAsync(HttpMethod.Post, "services", "If-None-Match", "*", web, key: "once");

        (await second.Content.ReadAsStringAsync()).Should().Be(await first.Content.ReadAsStringAsync()).And.Contain("committed");
    }

    [Fact]
    public async Task Put_OfWhatDoesNotExist_IsNotFoundUnderAnyCondition()
    {
        foreach ((string header, string value) in new[] { ("If-Match", "*"), ("If-Match", "\"1\", \"2\""), ("If-None-Match", "*") })
        {
            using HttpResponseMessage answer = await SendAsync(HttpMethod.Put, "nodes/nobody/weight", header, value, """{"weight":60}""");

            answer.StatusCode.Should().Be(HttpStatusCode.NotFound);
        }
    }

    [Fact]
    public async Task Post_WithBothHeaders_MustMeetBoth()
    {
        string tag = (await _api.GetAsync("nodes/node-1")).ETag!;

        using HttpResponseMessage answer =
            await _api.SendRawAsync("POST", "/api/v1/nodes/node-1/drain", null, ("If-Match", tag), ("If-None-Match", tag));

        answer.StatusCode.Should().Be(HttpStatusCode.PreconditionFailed);
    }

    [Fact]
    public async Task IfMatch_OfAnOldOrMissingResource_SaysWhich()
    {
        (await _api.SendAsync("GET", "nodes/node-1", ifMatch: "\"1\"")).Being(412)["detail"].Should().Contain("last changed at index 4");
        (await _api.SendAsync("POST", "services", """{"name":"web","port":443}""", ifMatch: "*")).Being(412)["detail"]
            .Should().Contain("it does not exist");
    }

    [Theory]
    [InlineData("If-Match", "*", 200)]
    [InlineData("If-None-Match", "\"1\"", 200)]
    [InlineData("If-Match", "\"1\", \"4\"", 412)]
    public async Task Post_ResourceChangesAfterTheCheck_FailsOnlyIfItsTagWasNamed(string header, string value, int status)
    {
        _api.Replica.Delays = _ => !_api.Replica.Apply(new SetNodeWeight("node-1", 7, Force: false)).IsOk;

        using HttpResponseMessage answer = await SendAsync(HttpMethod.Post, "nodes/node-1/drain", header, value);

        ((int)answer.StatusCode, _api.State.Nodes["node-1"].EffectiveWeight).Should().Be((status, 7));
    }

    [Fact]
    public async Task Put_WithATagFromAReplicaThatIsAhead_KeepsTheOmittedFieldsOfThatVersion()
    {
        _api.Replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _api.Replica.NotYetApplied.Enqueue(new(new ReplaceService(_api.State.Services["default"].Definition with { SlowStartMs = 5000 })));

        (await _api.SendAsync("PUT", "services/default", """{"port":81}""", ifMatch: $"\"{_api.State.AppliedIndex.Next()}\"")).Being(200);

        _api.State.Services["default"].Definition.SlowStartMs.Should().Be(5000);
    }

    [Theory]
    [InlineData(null, 200)]
    [InlineData("\"4\"", 200)]
    [InlineData("\"99\"", 503)]
    [InlineData("*", 503)]
    public async Task Post_WhileReadsAreNotConfirmed_FailsOnlyIfItsConditionNeedsARead(string? ifMatch, int status)
    {
        _api.Replica.Confirms = false;

        (await _api.SendAsync("POST", "nodes/node-1/drain", ifMatch: ifMatch)).Being(status);
    }

    private Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, string header, string value, string? body = null, string? key = null) =>
        _api.SendRawAsync(
            method.Method, "/api/v1/" + path, body is null ? null : new StringContent(body),
            [(header, value), .. key is null ? [] : new[] { ("Idempotency-Key", key) }]);
}
