using GaleLb.Kube.Connecting;
using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Model;
using GaleLb.Kube.Tests.Support;
using GaleLb.Platform;

namespace GaleLb.Kube.Tests.Mirroring;

public sealed class OverloadTests : IAsyncLifetime
{
    private readonly ManualTime _time = new();
    private readonly CancellationTokenSource _stop = new(ScriptedApiServer.Limit);
    private ScriptedApiServer _server = null!;
    private HttpClient _http = null!;
    private KindMirror<Service> _mirror = null!;
    private Task _running = null!;

    public async Task InitializeAsync()
    {
        _server = await ScriptedApiServer.StartAsync();
        _http = _server.CreateClient();
        _mirror = new(ResourceKinds.Services, new KubeApi(_http, _time), _ => { }, new LineLog(TextWriter.Null, _time), _time);
        _running = _mirror.RunAsync(_stop.Token);
    }

    public async Task DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.WaitAsync(ScriptedApiServer.Limit);
        _mirror.Dispose();
        _http.Dispose();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("", 429, "10", 10, 10)]
    [InlineData("more", 429, "10", 10, 10)]
    [InlineData("", 503, "99999", 300, 300)]
    [InlineData("", 429, "soon", 0.25, 0.5)]
    public async Task WatchOrSecondPage_Refused_IsRepeatedAfterTheTime(string next, int status, string header, double first, double second)
    {
        ApiExchange refused = await ListAsync(next);
        string line = refused.Line;

        foreach (double seconds in new[] { first, second })
        {
            refused.Refuse(status, header);
            await PauseAsync(seconds);
            refused = await _server.NextAsync("services");
            refused.Line.Should().Be(line);
        }

        _mirror.Problem.Should().Contain("busy");
    }

    [Fact]
    public async Task Watch_EndedByAnOverload_HidesTheObjectsAndResumes()
    {
        (await ListAsync("")).Event("ERROR", """{"kind":"Status","code":429,"details":{"retryAfterSeconds":7}}""");
        await PauseAsync(7);

        _mirror.Current.Should().BeNull();
        (await _server.NextAsync("services")).Line.Should().Contain("resourceVersion=10 ");
    }

    [Fact]
    public async Task Watch_VersionTooLarge_ListsAgainAfterTheTime()
    {
        (await ListAsync("")).Refuse(504, "10");
        await PauseAsync(0.25);
        await PauseAsync(9.75);

        (await _server.NextAsync("services")).Line.Should().Contain("limit=");
    }

    [Fact]
    public async Task Patch_Refused_HoldsBackAllPatchesForTheTime()
    {
        ServiceWriter writer = new(new KubeApi(_http, _time), "host", _time);
        Task first = PatchAsync("first");
        (await _server.NextAsync("status")).Refuse(429, "10");
        await Assert.ThrowsAsync<KubeApiException>(() => first);

        _time.Advance(TimeSpan.FromSeconds(9));
        PatchAsync("early").IsFaulted.Should().BeTrue();
        _time.Advance(TimeSpan.FromSeconds(1));
        Task late = PatchAsync("late");

        ApiExchange sent = await _server.NextAsync("status");
        sent.Line.Should().Contain("/late/");
        sent.Answer(404, ApiExchange.Status(404, "gone"));
        await late;

        Task PatchAsync(string name) => writer.PatchStatusAsync(new("default", name), [], _stop.Token);
    }

    /// <summary>Answers the first page, and returns the request after it.</summary>
    private async Task<ApiExchange> ListAsync(string next)
    {
        (await _server.NextAsync("services"))
            .Answer(200, $$"""{"kind":"ServiceList","metadata":{"resourceVersion":"10","continue":"{{next}}"},"items":[]}""");
        return await _server.NextAsync("services");
    }

    private async Task PauseAsync(double seconds)
    {
        await _time.UntilDueAsync(TimeSpan.FromSeconds(seconds)).WaitAsync(_stop.Token);
        _time.Advance(TimeSpan.FromSeconds(seconds));
    }
}
