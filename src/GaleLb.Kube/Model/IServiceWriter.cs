using System.Text.Json.Nodes;

namespace GaleLb.Kube.Model;

/// <summary>Writes to the API server. Failures, also timeouts, are <see cref="HttpRequestException"/>s with a message for users.</summary>
internal interface IServiceWriter
{
    /// <summary>Sends a strategic merge patch to the subresource status, which also takes finalizers.</summary>
    /// <returns>The Service after the patch; null if it is gone (404), or has changed since the version in the patch (409).</returns>
    Task<Service?> PatchStatusAsync(ObjectKey service, JsonObject patch, CancellationToken cancellation);

    /// <summary>Creates an event that <c>kubectl describe service</c> shows.</summary>
    Task RecordEventAsync(Service service, bool isWarning, string reason, string message, CancellationToken cancellation);
}
