using System.Net;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Hosting;
using GaleLb.Platform;

namespace GaleLb.Kube.Tests.Hosting;

public sealed class ConfigMapFollowerTests
{
    [Fact]
    public async Task Rounds_WithChangesAndMistakes_WriteEachChangeAndLogEachMistakeOnce()
    {
        Queue<string?> answers = new([Map("a"), Map("a"), Map("wrong"), Map("wrong"), "{}", null, Map("b")]);
        using HttpClient http = new(new Server(answers)) { BaseAddress = new Uri("http://cluster.invalid/") };
        await using StringWriter log = new();
        ManualTime time = new();
        List<string> written = [];
        ConfigMapFollower follower = new(new KubeApi(http, time), "system", "galelb", Write, new LineLog(log, time), time);

        while (answers.Count > 0)
            await follower.RoundAsync(CancellationToken.None);

        written.Should().Equal("a", "wrong", "wrong", "b");
        log.ToString().Trim().Split('\n').Should().SatisfyRespectively(
            line => line.Should().Match("*system/galelb is not applied*: a mistake"), line => line.Should().Contain("lacks the key"),
            line => line.Should().Contain("404"));

        static string Map(string text) => $$"""{"data": {"lb-end.toml": "{{text}}"} }""";

        string? Write(string end)
        {
            written.Add(end);
            return end == "wrong" ? "a mistake" : null;
        }
    }

    private sealed class Server(Queue<string?> answers) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            Task.FromResult<HttpResponseMessage>(
                answers.Dequeue() is { } text ? new() { Content = new StringContent(text) } : new(HttpStatusCode.NotFound));
    }
}
