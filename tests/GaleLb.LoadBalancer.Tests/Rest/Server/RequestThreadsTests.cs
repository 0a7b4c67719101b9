using System.Net;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

public sealed class RequestThreadsTests
{
    [Fact]
    public async Task Answer_TooManyConnectionsAreOpen_EndsItsConnection()
    {
        await using ApiHarness api = await ApiHarness.StartAsync(new ReplicaSetup(KeptConnections: 1));
        using HttpClient other = new(new SocketsHttpHandler { UseProxy = false });

        using HttpResponseMessage first = await api.SendRawAsync("GET", "/healthz");
        using HttpResponseMessage second = await other.GetAsync(new Uri(api.Address, "/metrics"));

        (first.Headers.ConnectionClose, second.Headers.ConnectionClose).Should().Be((null, true));
    }

    [Fact]
    public async Task Metrics_WhileOtherReadsWait_AreAnswered()
    {
        await using ApiHarness api = await ApiHarness.StartAsync();
        using BlockedThread reads = new(api.Threads.Reads.Thread);

        (await api.GetMetricsAsync()).Should().Contain("galelb_work_delay_seconds{work=\"api_metrics\"}");
    }

    [Fact]
    public async Task Requests_OtherReadsAndWritesAreStuck_HealthStatusAndDrainGetThrough()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(2);
        using BlockedThread reads = new(api.Threads.Reads.Thread), writes = new(api.Threads.Writes.Thread);

        (await api.GetAsync("status")).Being(200);
        (await api.SendAsync("POST", "nodes/node-1/drain")).Being(200);

        using BlockedThread status = new(api.Threads.Operators.Thread);
        using HttpClient client = new();
        (await client.GetStringAsync(new Uri(api.Address, "/healthz"))).Should().Be("ok\n");
        using HttpResponseMessage ready = await client.GetAsync(new Uri(api.Address, "/readyz"));
        (await ready.Content.ReadAsStringAsync()).Should().Contain("ready");
    }

    [Fact]
    public async Task Reads_UpToTheLimit_WaitAndFurtherOnesAreRefused()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(2);
        Task<ApiAnswer> last;
        using (new BlockedThread(api.Threads.Reads.Thread))
        {
            for (int i = 1; i < RequestQueue.WaitingMax; i++)
                _ = api.Threads.Reads.AnswerAsync(new DefaultHttpContext(), _ => Task.FromResult(Results.Empty));
            last = api.GetAsync("nodes");
            while (api.Threads.Reads.Waiting < RequestQueue.WaitingMax && !last.IsCompleted)
                await Task.Delay(1);

            using HttpClient client = new();
            using HttpResponseMessage refused = await client.GetAsync(new Uri(api.Address, "/api/v1/nodes"));
            (refused.StatusCode, refused.Headers.RetryAfter?.Delta).Should().Be((HttpStatusCode.TooManyRequests, TimeSpan.FromSeconds(1)));
            (await api.SendAsync("PUT", "nodes/node-1/weight", """{"weight":5}""")).Being(200);
        }

        (await last).Being(200);
    }
}
