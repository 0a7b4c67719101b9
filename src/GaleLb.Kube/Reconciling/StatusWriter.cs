using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Platform;

namespace GaleLb.Kube.Reconciling;

/// <summary>Writes the statuses, finalizers and events of Services.</summary>
internal sealed class StatusWriter(IServiceWriter writer, LineLog log, TimeProvider time)
{
    /// <summary>Kubernetes forgets events after an hour, and <c>kubectl describe service</c> shows no conditions.</summary>
    public static readonly TimeSpan ReminderInterval = TimeSpan.FromMinutes(30);

    public static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(2);

    /// <summary>Changes of pods must not wait for the statuses of hundreds of Services.</summary>
    private const int WritesMax = 16;

    /// <summary>Nor must they wait for one Service whose patch takes long. It goes on beside the next rounds.</summary>
    public static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Written> _byUid = new(StringComparer.Ordinal);
    private readonly List<Task> _running = [];

    /// <summary>Its keys are the uids of the Services whose condition this instance has set to an outage. The caller clears it.</summary>
    public ConcurrentDictionary<string, bool> Told { get; } = new(StringComparer.Ordinal);

    /// <returns>Whether more is to be written.</returns>
    public async Task<bool> WriteAsync(
        IReadOnlyList<Publication> publications, IReadOnlyList<Service> released, CancellationToken cancellation)
    {
        HashSet<string> uids = [.. publications.Select(p => p.Service).Concat(released).Select(service => service.Metadata.Uid)];
        foreach (string gone in _byUid.Keys.Except(uids))
            _byUid.Remove(gone);
        int room = WritesMax - _running.Count(write => !write.IsCompleted);
        IEnumerable<Func<Task>?> releases =
            released.Select(service => FindWork(service, ServiceStatusPatch.Release(service), verdict: null, cancellation));
        IEnumerable<Func<Task>?> updates = publications.OrderBy(p => p.Verdict.Reason == Reason.Pending)
            .Select(p => FindWork(p.Service, PatchFor(p), p.Verdict, cancellation));
        Func<Task>[] due = [.. releases.Concat(updates).OfType<Func<Task>>().Take(room + 1)];
        Task[] started = [.. due.Take(room).Select(write => write())];
        _running.AddRange(started);
        await Task.WhenAll(started).WaitAsync(WaitMax, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Task[] ended = [.. _running.Where(write => write.IsCompleted)];
        _running.RemoveAll(ended.Contains);
        await Task.WhenAll(ended);
        return room > 0 && due.Length > room;
    }

    private JsonObject? PatchFor(Publication publication)
    {
        (Service service, IReadOnlyList<Ingress> ingress, Verdict verdict) = publication;
        if (service.Fault is null)
            return ServiceStatusPatch.Publish(service, ingress, verdict, time.GetUtcNow());
        // The condition may be among what cannot be read. Each patch would then cause the next one.
        bool isSaid = _byUid.GetValueOrDefault(service.Metadata.Uid)?.Said == verdict;
        return isSaid ? null : ServiceStatusPatch.Annotate(service, verdict, time.GetUtcNow());
    }

    private Func<Task>? FindWork(Service service, JsonObject? patch, Verdict? verdict, CancellationToken cancellation)
    {
        if (!_byUid.TryGetValue(service.Metadata.Uid, out Written? written))
            _byUid[service.Metadata.Uid] = written = new Written { EventAt = time.GetTimestamp() };
        if (!written.Running.IsCompleted)
            return null;
        // The mirror has not seen the last patch yet.
        if (written.Version == service.Metadata.ResourceVersion
            || (written.FailedAt is { } failed && time.GetElapsedTime(failed) < RetryInterval))
        {
            return null;
        }

        bool isEventDue = written.EventAt is not { } at || (verdict is { IsWarning: true } or { Reason: Reason.NoPods }
            && time.GetElapsedTime(at) >= ReminderInterval);
        return patch is null && !isEventDue ? null : () => written.Running = WriteAsync(service, patch, verdict, written, cancellation);
    }

    private async Task WriteAsync(Service service, JsonObject? patch, Verdict? verdict, Written written, CancellationToken cancellation)
    {
        try
        {
            if (patch is not null)
            {
                Service? patched = await writer.PatchStatusAsync(service.Metadata.Key, patch, cancellation);
                (written.Version, written.Said) = (service.Metadata.ResourceVersion, patched is null ? null : verdict);
                if (patched is null || (verdict is not null && ServiceStatusPatch.ConditionMatches(service, verdict)))
                    return;
                Log(patched, verdict);
                if (verdict?.Reason == Reason.Outage)
                    Told[service.Metadata.Uid] = true;
            }

            written.EventAt = null;
            if (verdict is { Reason: not Reason.Pending })
                await writer.RecordEventAsync(service, verdict.IsWarning, verdict.Reason.ToString(), verdict.Message, cancellation);
            (written.EventAt, written.Failure) = (time.GetTimestamp(), null);
        }
        catch (HttpRequestException e)
        {
            if (written.Failure != e.Message)
                log.Warn($"Service {service.Metadata.Key}: {e.Message}");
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
        /// <summary>The last write. Only it uses the other properties until it has ended.</summary>
        public Task Running { get; set; } = Task.CompletedTask;

        /// <summary>What the last patch has put into the condition.</summary>
        public Verdict? Said { get; set; }

        /// <summary>The version of the Service that the last patch was made for.</summary>
        public string? Version { get; set; }

        /// <summary>Null if the event for the present condition is missing.</summary>
        public long? EventAt { get; set; }
        public long? FailedAt { get; set; }
        public string? Failure { get; set; }
    }
}
