using System.Net;
using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Connecting;

/// <inheritdoc cref="IServiceWriter"/>
/// <param name="host">The name of this machine, which events show as their source.</param>
internal sealed class ServiceWriter(KubeApi api, string host, TimeProvider time) : IServiceWriter
{
    public async Task<Service?> PatchStatusAsync(ObjectKey service, JsonObject patch, CancellationToken cancellation)
    {
        try
        {
            Received<Service> patched = await api.SendAsync(
                HttpMethod.Patch, $"api/v1/namespaces/{service.Namespace}/services/{service.Name}/status",
                Content(patch, "application/strategic-merge-patch+json"), WireJson.Default.ReceivedService, cancellation);
            return patched.Object;
        }
        catch (KubeApiException e) when (e is { Status.Kind: "Status", StatusCode: HttpStatusCode.NotFound or HttpStatusCode.Conflict })
        {
            return null;
        }
    }

    public async Task RecordEventAsync(Service service, bool isWarning, string reason, string message, CancellationToken cancellation)
    {
        ObjectMeta meta = service.Metadata;
        string now = time.GetUtcNow().ToString("yyyy-MM-dd'T'HH:mm:ss'Z'");
        JsonObject happened = new()
        {
            ["apiVersion"] = "v1",
            ["kind"] = "Event",
            ["metadata"] = new JsonObject { ["generateName"] = $"{meta.Name}-" },
            ["involvedObject"] = new JsonObject
            {
                ["apiVersion"] = "v1",
                ["kind"] = "Service",
                ["namespace"] = meta.Namespace,
                ["name"] = meta.Name,
                ["uid"] = meta.Uid,
            },
            ["type"] = isWarning ? "Warning" : "Normal",
            ["reason"] = reason,
            ["message"] = message,
            ["source"] = new JsonObject { ["component"] = "gale-kube", ["host"] = host },
            ["firstTimestamp"] = now,
            ["lastTimestamp"] = now,
            ["count"] = 1,
        };
        try
        {
            await api.SendAsync(
                HttpMethod.Post, $"api/v1/namespaces/{meta.Namespace}/events", Content(happened, "application/json"),
                WireJson.Default.ApiStatus, cancellation);
        }
        catch (KubeApiException e) when (e is { Status.Kind: "Status", StatusCode: HttpStatusCode.NotFound }
            || e.Status.Details?.Causes?.Any(cause => cause.Reason == "NamespaceTerminating") == true)
        {
            // The namespace is being deleted with its Services, and takes no more events.
        }
    }

    private static StringContent Content(JsonObject json, string type) => new(json.ToJsonString(), new MediaTypeHeaderValue(type));
}
