using System.Net;
using GaleLb.Kube.Reconciling;
using GaleLb.Platform;

namespace GaleLb.Kube.Tests.Reconciling;

public sealed class ReporterTests : IDisposable
{
    private const string Put = "PUT /groups/prod/controller ";

    private readonly Replica _replica = new();
    private readonly StringWriter _log = new();
    private readonly HttpClient _http;
    private readonly Reporter _reporter;
    private string? _problem;

    public ReporterTests()
    {
        ManualTime time = new();
        _http = new HttpClient(_replica) { BaseAddress = new Uri("http://replica.invalid/") };
        Dictionary<string, string> nodes = new() { ["w1"] = "silent" };
        _reporter = new Reporter(new BalancerClient(_http, "prod", time), () => _problem, () => nodes, new LineLog(_log, time), time);
    }

    public void Dispose()
    {
        _http.Dispose();
        _replica.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task Round_ClusterFails_ReportsTheShortenedReasonInPlaceOfTheNodes()
    {
        await RunAsync(HttpStatusCode.OK);
        _problem = new string('x', 1000);
        await RunAsync(HttpStatusCode.OK);

        _replica.Requests.Should().Equal(Put + """{"nodes":{"w1":"silent"}}""", Put + $$"""{"problem":"{{_problem[..297]}}..."}""");
    }

    [Fact]
    public async Task Round_GroupDoesNotExistYet_LogsNothing()
    {
        await RunAsync(HttpStatusCode.NotFound);

        _log.ToString().Should().BeEmpty();
    }

    [Fact]
    public async Task Round_RefusedAgain_LogsOnce()
    {
        await RunAsync(HttpStatusCode.Unauthorized, HttpStatusCode.Unauthorized);

        _log.ToString().Should().Contain("cannot report", Exactly.Once());
    }

    private async Task RunAsync(params HttpStatusCode[] rounds)
    {
        foreach (HttpStatusCode status in rounds)
        {
            _replica.Status = status;
            await _reporter.RoundAsync(CancellationToken.None);
        }
    }

    private sealed class Replica : HttpMessageHandler
    {
        public List<string> Requests { get; } = [];
        public HttpStatusCode Status { get; set; }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            string body = request.Content is null ? "" : await request.Content.ReadAsStringAsync(cancellationToken);
            Requests.Add($"{request.Method} {request.RequestUri!.AbsolutePath} {body}");
            return new HttpResponseMessage(Status) { Content = new StringContent("{}") };
        }
    }
}
