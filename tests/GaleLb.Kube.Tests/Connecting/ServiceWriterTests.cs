using System.Text.Json.Nodes;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Support;

namespace GaleLb.Kube.Tests.Connecting;

public sealed class ServiceWriterTests : IAsyncLifetime
{
    private static readonly Service Web = new() { Metadata = new() { Namespace = "shop", Name = "web", Uid = "u1" } };

    private readonly ManualTime _time = new();
    private ScriptedApiServer _server = null!;
    private HttpClient _http = null!;
    private ServiceWriter _writer = null!;

    public async Task InitializeAsync()
    {
        _server = await ScriptedApiServer.StartAsync();
        _http = _server.CreateClient();
        _writer = new ServiceWriter(new KubeApi(_http, _time), "lb-0", _time);
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task PatchStatusAsync_Accepted_ReturnsTheNewService()
    {
        Task<Service?> patched = PatchAsync();
        ApiExchange request = await _server.NextAsync("status");
        request.Answer(200, """{"metadata":{"name":"web","resourceVersion":"8"}}""");

        (await patched)!.Metadata.ResourceVersion.Should().Be("8");
        (request.Line, request.ContentType, request.Body).Should().Be(
            ("PATCH /api/v1/namespaces/shop/services/web/status HTTP/2", "application/strategic-merge-patch+json", """{"status":{}}"""));
    }

    [Theory]
    [InlineData(404)]
    [InlineData(409)]
    public async Task PatchStatusAsync_ServiceGoneOrChanged_ReturnsNull(int status)
    {
        Task<Service?> patched = PatchAsync();
        (await _server.NextAsync("status")).Answer(status, ApiExchange.Status(status, "no"));

        (await patched).Should().BeNull();
    }

    [Theory]
    [InlineData(422, """{"kind":"Status","message":"ipMode: Unsupported value"}""", "*422: ipMode: Unsupported value")]
    [InlineData(404, "default backend", "*404: default backend")]
    [InlineData(503, "", "the API server answered 503: Service Unavailable")]
    [InlineData(404, """{"message":"no route"}""", """*404: {"message":"no route"}""")]
    public async Task PatchStatusAsync_Refused_ThrowsTheMessageOfTheServer(int status, string body, string message)
    {
        Task<Service?> patched = PatchAsync();
        (await _server.NextAsync("status")).Answer(status, body);

        await FluentActions.Awaiting(() => patched).Should().ThrowAsync<HttpRequestException>().WithMessage(message);
    }

    [Fact]
    public async Task PatchStatusAsync_WithoutAnAnswer_FailsAtItsLimit()
    {
        Task<Service?> patched = PatchAsync();
        await _server.NextAsync("status");

        _time.Advance(KubeApi.RequestLimit);

        await FluentActions.Awaiting(() => patched).Should().ThrowAsync<HttpRequestException>().WithMessage("*no answer within 15s");
    }

    [Theory]
    [InlineData("""{"kind":"Status"}""", false)]
    [InlineData("default backend", true)]
    public async Task RecordEventAsync_NotFound_FailsUnlessTheApiServerSaysIt(string body, bool fails)
    {
        Task recorded = _writer.RecordEventAsync(Web, isWarning: false, "Served", "Served.", CancellationToken.None);
        (await _server.NextAsync("events")).Answer(404, body);

        (await Record.ExceptionAsync(() => recorded) is HttpRequestException).Should().Be(fails);
    }

    [Fact]
    public async Task RecordEventAsync_Warning_NamesTheServiceAsKubectlFindsIt()
    {
        Task recorded = _writer.RecordEventAsync(Web, isWarning: true, "NoPods", "No \"pod\".", CancellationToken.None);
        ApiExchange request = await _server.NextAsync("events");
        request.Answer(201, request.Body);
        await recorded;

        request.Line.Should().Be("POST /api/v1/namespaces/shop/events HTTP/2");
        JsonNode sent = JsonNode.Parse(request.Body)!;
        sent["involvedObject"]!.ToJsonString().Should().Be("""{"apiVersion":"v1","kind":"Service","namespace":"shop","name":"web","uid":"u1"}""");
        new[] { "type", "reason", "message", "lastTimestamp" }.Select(key => (string?)sent[key])
            .Should().Equal("Warning", "NoPods", "No \"pod\".", "2026-01-01T00:00:00Z");
    }

    [Theory]
    [InlineData("NamespaceTerminating", false)]
    [InlineData("Other", true)]
    public async Task RecordEventAsync_Forbidden_FailsUnlessTheNamespaceIsBeingDeleted(string cause, bool fails)
    {
        Task recorded = _writer.RecordEventAsync(Web, isWarning: false, "Served", "Served.", CancellationToken.None);
        (await _server.NextAsync("events")).Answer(403, $$$"""{"kind":"Status","details":{"causes":[{"reason":"{{{cause}}}"}]}}""");

        (await Record.ExceptionAsync(() => recorded) is HttpRequestException).Should().Be(fails);
    }

    private Task<Service?> PatchAsync() =>
        _writer.PatchStatusAsync(Web.Metadata.Key, new JsonObject { ["status"] = new JsonObject() }, CancellationToken.None);
}
