using GaleLb.Kube.Reconciling;
using GaleLb.Kube.Tests.Planning;
using GaleLb.Platform;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>A reconciler between a cluster and GaleLB, whose rounds a test runs.</summary>
internal sealed class ReconcilerFixture : IDisposable
{
    private readonly List<string> _writes = [];
    private readonly StringWriter _log = new();
    private readonly HttpClient _http;
    private Reconciler _reconciler;

    public ReconcilerFixture()
    {
        Balancer = new FakeBalancer(Cluster, _writes);
        Kubernetes = new FakeKubernetes(Cluster, _writes);
        _http = new HttpClient(Balancer) { BaseAddress = new Uri("http://replica.invalid/") };
        _reconciler = Create();
    }

    public TestCluster Cluster { get; } = new();
    public FakeBalancer Balancer { get; }
    public FakeKubernetes Kubernetes { get; }
    public ManualTime Time { get; } = new();
    public bool NodePortsAnswer { get; set; } = true;
    public string[] Log => _log.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public void Restart() => _reconciler = Create();

    public Task ReportAsync() => _reconciler.CreateReporter(() => null).RoundAsync(CancellationToken.None);

    /// <summary>Runs rounds at the intervals that they ask for, and returns what they have written.</summary>
    public async Task<string[]> RunAsync(double seconds)
    {
        for (TimeSpan left = TimeSpan.FromSeconds(seconds); left > TimeSpan.Zero;)
        {
            TimeSpan wait = TimeSpan.FromTicks(Math.Clamp((await _reconciler.RoundAsync(CancellationToken.None)).Ticks, 1, left.Ticks));
            Time.Advance(wait);
            left -= wait;
        }

        string[] writes = [.. _writes];
        _writes.Clear();
        return writes;
    }

    /// <summary>Adds the Service web, and runs until it is served.</summary>
    public Task ServeAsync()
    {
        Cluster.Add("web");
        return RunAsync(2);
    }

    public void Dispose()
    {
        _http.Dispose();
        _log.Dispose();
    }

    private Reconciler Create() =>
        new(Cluster.Options, Kubernetes, Kubernetes, _http, new LineLog(_log, Time), Time, (_, _) => Task.FromResult(NodePortsAnswer));
}
