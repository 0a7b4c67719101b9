using System.Net;
using System.Text;
using System.Text.Json;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.LoadBalancer.Tests.Support;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

/// <summary>Tests methods, status codes and headers according to RFC 9110, as monitors, browsers and proxies use them.</summary>
[Trait("Category", "Extended")]
public sealed class HttpSemanticsTests : IAsyncLifetime
{
    private ApiHarness _api = null!;

    /// <summary>Returns all paths that answer GET immediately, with existing names.</summary>
    public static TheoryData<string> Reads()
    {
        using JsonDocument document = JsonDocument.Parse(OpenApiDocument.Open());
        return new TheoryData<string>(document.RootElement.GetProperty("paths").EnumerateObject()
            .Where(path => path.Value.TryGetProperty("get", out _) && path.Name != "/api/v1/trace")
            .Select(
                path => path.Name.Replace("{id}", "node-1", StringComparison.Ordinal)
                    .Replace("{name}", "default", StringComparison.Ordinal)));
    }

    public async Task InitializeAsync() => _api = (await ApiHarness.StartAsync()).WithRoutable(2);

    public async Task DisposeAsync() => await _api.DisposeAsync();

    [Theory]
    [MemberData(nameof(Reads))]
    public async Task Head_OfWhatGetAnswers_HasTheSameHeadAndNoBody(string path)
    {
        using HttpResponseMessage get = await _api.SendRawAsync("GET", path);

        using HttpResponseMessage head = await _api.SendRawAsync("HEAD", path);

        head.StatusCode.Should().Be(get.StatusCode);
        head.Content.Headers.ContentType.Should().Be(get.Content.Headers.ContentType);
        head.Headers.ETag.Should().Be(get.Headers.ETag);
        (await head.Content.ReadAsByteArrayAsync()).Should().BeEmpty();
    }

    [Theory]
    [InlineData("/api/v1/status?watch=true")]
    [InlineData("/api/v1/nodes?watch=true")]
    [InlineData("/api/v1/events?watch=true")]
    [InlineData("/api/v1/trace")]
    public async Task Head_OfAStream_BeginsNone(string path)
    {
        using HttpResponseMessage head = await _api.SendRawAsync("HEAD", path);

        head.StatusCode.Should().Be(HttpStatusCode.OK);
        head.Content.Headers.ContentType!.MediaType.Should().Be("text/event-stream");
        head.Headers.GetValues("X-Accel-Buffering").Should().Equal("no");
        _api.DataPlane.Running.Should().BeNull();
        _api.Watchers.Open.Should().Be(0);
    }

    [Theory]
    [InlineData("GET", "nodes/node-1/drain", "POST")]
    [InlineData("DELETE", "blacklist", "GET, HEAD, POST")]
    [InlineData("OPTIONS", "nodes", "GET, HEAD")]
    public async Task Any_WithAnotherMethod_LearnsWhichOnesThePathTakes(string method, string path, string allowed)
    {
        using HttpResponseMessage refused = await _api.SendRawAsync(method, "/api/v1/" + path);

        refused.StatusCode.Should().Be(HttpStatusCode.MethodNotAllowed);
        refused.Content.Headers.Allow.Order(StringComparer.Ordinal).Should().Equal(allowed.Split(", "));
        (await refused.Content.ReadAsStringAsync()).Should().Contain($"not {method}");
    }

    [Theory]
    [InlineData("application/xml", "<weight>50</weight>", null, "Accept", "application/json")]
    [InlineData("application/json", """{"weight":50}""", "gzip", "Accept-Encoding", "identity")]
    public async Task Put_WithWhatIsNotUnderstood_LearnsWhatIs(string type, string body, string? encoding, string header, string value)
    {
        using StringContent content = new(body, Encoding.UTF8, type);
        if (encoding is not null)
            content.Headers.ContentEncoding.Add(encoding);

        using HttpResponseMessage refused = await _api.SendRawAsync("PUT", "/api/v1/nodes/node-1/weight", content);

        refused.StatusCode.Should().Be(HttpStatusCode.UnsupportedMediaType);
        refused.Headers.GetValues(header).Should().ContainSingle().Which.Should().Contain(value);
    }

    [Fact]
    public async Task Any_Unauthorized_IsChallenged()
    {
        string path = Path.GetTempFileName();
        await File.WriteAllTextAsync(path, "read watcher\n");
        await using ApiHarness api = await ApiHarness.StartAsync(new WatchOptions(), ApiTokens.Load(path));
        File.Delete(path);
        const string node = "/api/v1/nodes/node-1";

        using HttpResponseMessage without = await api.SendRawAsync("GET", node);
        using HttpResponseMessage unknown = await api.SendRawAsync("GET", node, null, ("Authorization", "Bearer wrong"));
        using HttpResponseMessage reader = await api.SendRawAsync("DELETE", node, null, ("Authorization", "Bearer watcher"));

        (without.StatusCode, $"{without.Headers.WwwAuthenticate}").Should().Be((HttpStatusCode.Unauthorized, "Bearer realm=\"GaleLB\""));
        (unknown.StatusCode, $"{unknown.Headers.WwwAuthenticate}")
            .Should().Be((HttpStatusCode.Unauthorized, "Bearer realm=\"GaleLB\", error=\"invalid_token\""));
        (reader.StatusCode, $"{reader.Headers.WwwAuthenticate}").Should()
            .Be((HttpStatusCode.Forbidden, "Bearer realm=\"GaleLB\", error=\"insufficient_scope\", scope=\"order\""));
    }
}
