using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Kube.Tests.Planning;

namespace GaleLb.Kube.Tests.Reconciling;

/// <summary>The mirror of a test cluster, and its API server.</summary>
/// <param name="writes">Gets a line for each patch and event.</param>
internal sealed class FakeKubernetes(TestCluster cluster, List<string> writes) : IClusterMirror, IServiceWriter
{
    public bool IsAway { get; set; }

    /// <summary>What a dead watch shows until the next list.</summary>
    public ClusterSnapshot? Outdated { get; set; }

    /// <summary>"patch", "event" or "list" if these fail.</summary>
    public string? Fails { get; set; }

    /// <summary>The name of a Service whose patches never end.</summary>
    public string? Hangs { get; set; }

    public ClusterSnapshot? Current => IsAway ? null : Outdated ?? cluster.Snapshot;

    public Task WaitForChangeAsync(ClusterSnapshot? seen, CancellationToken cancellation) => throw new NotSupportedException();

    public Task RefreshAsync(CancellationToken cancellation)
    {
        if (Fails == "list")
            throw new OperationCanceledException();
        Outdated = null;
        return Task.CompletedTask;
    }

    public Task<Service?> PatchStatusAsync(ObjectKey service, JsonObject patch, CancellationToken cancellation)
    {
        if (Fails == "patch")
            throw new HttpRequestException("it is forbidden");
        if (service.Name == Hangs)
        {
            writes.Add($"hanging {Hangs}");
            return new TaskCompletionSource<Service?>().Task;
        }

        Service present = cluster.Snapshot.Services[service];
        if ((string?)patch["metadata"]!["resourceVersion"] != present.Metadata.ResourceVersion)
            return Task.FromResult<Service?>(null);
        JsonArray conditions = patch["status"]!["conditions"]!.AsArray();
        JsonNode? addresses = patch["status"]!["loadBalancer"]?["ingress"];
        ServiceStatus status = new()
        {
            LoadBalancer = new() { Ingress = addresses?.Deserialize(KubeJson.Default.IReadOnlyListIngress) ?? [] },
            Conditions =
            [
                .. conditions.Where(one => one!["$patch"] is null).Select(one => one.Deserialize(KubeJson.Default.Condition)!),
                .. present.Status.Conditions.ExceptBy(conditions.Select(one => (string?)one!["type"]), one => one.Type),
            ],
        };
        IReadOnlyList<string> finalizers = patch["metadata"]!["finalizers"]?.Deserialize(KubeJson.Default.IReadOnlyListString) ?? [];
        Service patched = cluster.Put(present with { Metadata = present.Metadata with { Finalizers = finalizers }, Status = status });
        string ingress = string.Concat(status.LoadBalancer.Ingress.Select(one => $" {one.Ip} {one.IpMode}"));
        writes.Add($"status {service.Name} {ServiceStatusPatch.FindCondition(patched)?.Reason ?? "released"}{ingress}");
        return Task.FromResult<Service?>(patched);
    }

    public Task RecordEventAsync(Service service, bool isWarning, string reason, string message, CancellationToken cancellation)
    {
        if (Fails == "event")
            throw new HttpRequestException("it is forbidden");
        writes.Add($"{(isWarning ? "warning" : "event")} {service.Metadata.Name} {reason}");
        return Task.CompletedTask;
    }
}
