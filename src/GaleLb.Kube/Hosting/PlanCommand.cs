using System.CommandLine;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Reconciling;
using GaleLb.Platform;

namespace GaleLb.Kube.Hosting;

/// <summary><c>gale-kube --plan</c>: only reads from the API server, and sends GaleLB only reads and dry runs.</summary>
internal sealed class PlanCommand(KubeOptions options, TextWriter output, TextWriter errors, TimeProvider time)
{
    /// <summary>A running instance can change the group between the read and the dry run.</summary>
    private const int AttemptsMax = 5;

    private static readonly TimeSpan ProblemInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>The report and the error say all that the log would.</summary>
    private readonly LineLog _log = new(TextWriter.Null, time);

    public static Option<bool> CreateOption() =>
        new("--plan") { Description = "Change nothing; print what each Service would get and what would differ, and exit" };

    public async Task<int> RunAsync(ServerAccess cluster, ServerAccess replica)
    {
        using HttpClient clusterClient = cluster.CreateClient(), replicaClient = replica.CreateClient();
        return await RunAsync(() => ReadClusterAsync(clusterClient), replicaClient);
    }

    /// <returns>The exit code.</returns>
    internal async Task<int> RunAsync(Func<Task<ClusterSnapshot>> readCluster, HttpClient replica)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                foreach (string line in await PlanAsync(await readCluster(), replica, CancellationToken.None))
                    await output.WriteLineAsync(PrintableText.Of(line));
                return 0;
            }
            catch (HttpRequestException e)
            {
                if (e.StatusCode == HttpStatusCode.PreconditionFailed && attempt < AttemptsMax)
                    continue;
                await errors.WriteLineAsync(PrintableText.Of($"gale-kube: no plan: {e.Message}"));
                return 1;
            }
        }
    }

    /// <exception cref="HttpRequestException">The first failure of a list or a watch.</exception>
    internal async Task<ClusterSnapshot> ReadClusterAsync(HttpClient http)
    {
        using ClusterMirror mirror = new(new KubeApi(http, time), _log, time);
        (ClusterSnapshot? Cluster, string? Problem) found = default;
        await Loops.RunAsync(CancellationToken.None, mirror.RunAsync, async stop =>
        {
            while ((found = (mirror.Current, mirror.Problem)) is (null, null))
                await Task.Delay(ProblemInterval, time, stop);
        });
        return found.Cluster ?? throw new HttpRequestException($"API server {http.BaseAddress?.Authority}: {found.Problem}");
    }

    private async Task<List<string>> PlanAsync(ClusterSnapshot cluster, HttpClient replica, CancellationToken cancellation)
    {
        BalancerClient client = new(replica, options.Group, time);
        StatusDocument status = await client.ReadStatusAsync(cancellation);
        IPNetwork[] segment = BalancerClient.SegmentOf(status);
        if (segment.Length == 0)
            throw new HttpRequestException($"GaleLB at {replica.BaseAddress} reports no private network; see galectl status");
        BalancerView view = await client.ReadAsync(status.Raft.AppliedIndex, cancellation);
        GroupWriter writer = new(options, client, _log, time);
        GroupPlan plan = await writer.PlanAsync(cluster, view, segment, cancellation);

        // A second plan, because Services that stay with another load balancer must take nothing from the first.
        Dictionary<ObjectKey, Service> moved = cluster.Services
            .Where(one => one.Value.Spec.Type == "LoadBalancer" && !DesiredService.HasClass(one.Value, options))
            .ToDictionary(one => one.Key, one => one.Value with { Spec = one.Value.Spec with { LoadBalancerClass = options.Class } });
        GroupPlan afterMove = moved.Count == 0 ? plan
            : await writer.PlanAsync(cluster with { Services = cluster.Services.SetItems(moved) }, view, segment, cancellation);
        IEnumerable<string> unknown = options.Pools.Except([KubeOptions.AllPools, .. await client.ListPoolsAsync(cancellation)]);
        return
        [
            .. unknown.Select(pool => $"The key pools names {pool}, but GaleLB has no such pool; see galectl pools."),
            .. new PlanReport(options, cluster, view).Describe(plan, afterMove),
        ];
    }
}
