using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using GaleLb.Executable;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;

namespace GaleLb.Kube.Reconciling;

/// <summary>Writes the statuses, finalizers and events of Services.</summary>
internal sealed class StatusWriter(IServiceWriter writer, LineLog log, TimeProvider time)
{
    /// <summary>Kubernetes forgets events after an hour, and <c>kubectl describe service</c> shows no conditions.</summary>
    public static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(30);

    public static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>Changes of pods must not wait for the statuses of hundreds of Services.</summary>
    private const int WritesMax = 16;

    private readonly ConcurrentDictionary<string, Written> _byUid = new(StringComparer.Ordinal);

    /// <returns>Whether more is to be written.</returns>
    public async Task<bool> WriteAsync(
        IReadOnlyList<Publication> publications, IReadOnlyList<Service> released, CancellationToken cancellation)
    {
        HashSet<string> uids = [.. publications.Select(p => p.Service).Concat(released).Select(service => service.Metadata.Uid)];
        foreach (string gone in _byUid.Keys.Except(uids))
            _byUid.TryRemove(gone, out _);
        Func<Task>[] due =
        [
            .. released.Select(service => FindWork(service, ServiceStatusPatch.Release(service), verdict: null, cancellation))
                .Concat(publications.OrderBy(p => p.Verdict.Reason == Reason.Pending).Select(p => FindWork(
                    p.Service, ServiceStatusPatch.Publish(p.Service, p.Ingress, p.Verdict, time.GetUtcNow()), p.Verdict, cancellation)))
                .OfType<Func<Task>>().Take(WritesMax + 1),
        ];
        await Task.WhenAll(due.Take(WritesMax).Select(write => write()));
        return due.Length > WritesMax;
    }

    private Func<Task>? FindWork(Service service, JsonObject? patch, Verdict? verdict, CancellationToken cancellation)
    {
        Written written = _byUid.GetOrAdd(service.Metadata.Uid, _ => new Written { EventAt = time.GetTimestamp() });
        // The mirror has not seen the last patch yet.
        if (written.Version == service.Metadata.ResourceVersion
            || (written.FailedAt is { } failed && time.GetElapsedTime(failed) < RetryInterval))
        {
            return null;
        }

        bool isEventDue = written.EventAt is not { } at || (verdict is { IsWarning: true } or { Reason: Reason.NoPods }
            && time.GetElapsedTime(at) >= ReminderInterval);
        return patch is null && !isEventDue ? null : () => WriteAsync(service, patch, verdict, written, cancellation);
    }

    private async Task WriteAsync(Service service, JsonObject? patch, Verdict? verdict, Written written, CancellationToken cancellation)
    {
        try
        {
            if (patch is not null)
            {
                Service? patched = await writer.PatchStatusAsync(service.Metadata.Key, patch, cancellation);
                written.Version = service.Metadata.ResourceVersion;
                if (patched is null || (verdict is not null && ServiceStatusPatch.Says(service, verdict)))
                    return;
                Log(patched, verdict);
            }

            written.EventAt = null;
            if (verdict is { Reason: not Reason.Pending })
                await writer.RecordEventAsync(service, verdict.IsWarning, verdict.Reason.ToString(), verdict.Message, cancellation);
            (written.EventAt, written.Failure) = (time.GetTimestamp(), null);
        }
        catch (HttpRequestException e)
        {
            if (written.Failure != e.Message)
                log.Write($"Service {service.Metadata.Key}: {e.Message}");
            (written.FailedAt, written.Failure) = (time.GetTimestamp(), e.Message);
        }
    }

    private void Log(Service service, Verdict? verdict)
    {
        string addresses = string.Concat(service.Status.LoadBalancer.Ingress.Select(ingress => $" {ingress.Ip}"));
        string what = verdict is null ? "released" : $"{verdict.Reason}: {verdict.Message}";
        if (verdict?.Reason != Reason.Pending)
            log.Write($"Service {service.Metadata.Key}{addresses}: {what}");
    }

    private sealed class Written
    {
        /// <summary>The version of the Service that the last patch was made for.</summary>
        public string? Version { get; set; }

        /// <summary>Null if the event for the present condition is missing.</summary>
        public long? EventAt { get; set; }
        public long? FailedAt { get; set; }
        public string? Failure { get; set; }
    }
}
