using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Platform;

namespace GaleLb.Kube.Reconciling;

/// <summary>
/// Tells Services that nobody looks after why GaleLB refuses this instance. Each is told once, because another instance may work and
/// contradict it. They get no finalizer, which this instance would never remove.
/// </summary>
internal sealed class RefusalNotice(KubeOptions options, IServiceWriter writer, LineLog log, TimeProvider time)
{
    /// <summary>An instance that works has taken over by then.</summary>
    private static readonly TimeSpan Delay = 2 * Standby.DelayMin;
    private const int WritesMax = 16;

    /// <summary>By UID, since when a Service waits, and what it has been told.</summary>
    private Dictionary<string, (long Since, Verdict? Told)> _waiting = [];
    private string? _logged;

    public async Task TellAsync(ClusterSnapshot cluster, string refusal, CancellationToken cancellation)
    {
        Verdict verdict = new(Reason.Rejected, refusal);
        Service[] services = [.. cluster.Services.Values.Where(IsUnattended)];
        _waiting = services.Select(service => service.Metadata.Uid).Distinct()
            .ToDictionary(uid => uid, uid => _waiting.GetValueOrDefault(uid, (time.GetTimestamp(), null)));
        foreach (Service service in services.Where(IsDue).Take(WritesMax))
        {
            bool isTold = await TellAsync(service, verdict, cancellation);
            _waiting[service.Metadata.Uid] = (time.GetTimestamp(), isTold ? verdict : null);
            if (!isTold)
                return;
        }

        bool IsDue(Service service) =>
            _waiting[service.Metadata.Uid] is var (since, told) && told != verdict && time.GetElapsedTime(since) >= Delay;
    }

    private bool IsUnattended(Service service) =>
        DesiredService.IsWanted(service, options) && service.Status.LoadBalancer.Ingress.Count == 0
        && ServiceStatusPatch.FindCondition(service)?.Reason is null or nameof(Reason.Rejected);

    private async Task<bool> TellAsync(Service service, Verdict verdict, CancellationToken cancellation)
    {
        try
        {
            if (ServiceStatusPatch.Annotate(service, verdict, time.GetUtcNow()) is not { } patch)
                return true;
            if (await writer.PatchStatusAsync(service.Metadata.Key, patch, cancellation) is null)
                return false;
            await writer.RecordEventAsync(service, isWarning: true, nameof(Reason.Rejected), verdict.Message, cancellation);
            return true;
        }
        catch (HttpRequestException e)
        {
            if (_logged != e.Message)
                log.Warn($"Service {service.Metadata.Key}: {e.Message}");
            _logged = e.Message;
            return false;
        }
    }
}
