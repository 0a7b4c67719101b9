using System.Net;
using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Mirroring;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;
using GaleLb.Platform;

namespace GaleLb.Kube.Reconciling;

/// <summary>Keeps an instance from the group of another cluster or class, and binds the group if that removes no Service.</summary>
internal sealed class Binding(KubeOptions options, BalancerClient client, LineLog log, TimeProvider time)
{
    /// <summary>A takeover must have been possible for this long. A restart of the bound instances takes less.</summary>
    private static readonly TimeSpan TakeoverDelay = TimeSpan.FromSeconds(15);

    private (long At, string Identity, ulong? GroupIndex)? _candidacy;
    private string? _logged;
    private volatile string? _refusal;

    /// <summary>What to tell users while this instance is refused; otherwise null. Thread-safe.</summary>
    public string? Refusal => _refusal;

    /// <summary>Without the Service of the API servers, a cluster must not pass for the last one: it may be a new one.</summary>
    public static string IdentityOf(ClusterSnapshot? cluster, KubeOptions options)
    {
        string? uid = cluster?.Services.GetValueOrDefault(ResourceKinds.ApiService)?.Metadata.Uid;
        bool isUsable = uid is { Length: > 0 and <= 64 } && uid.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');
        return $"{(isUsable ? uid : "unknown")}:{options.Class}";
    }

    /// <summary>Starts the delay of a takeover again, because this instance has not seen whether the bound ones were silent.</summary>
    public void Interrupt() => _candidacy = null;

    /// <summary>Whether this instance may write. False without a <see cref="Refusal"/> says that it has just bound the group.</summary>
    /// <param name="cluster">The client has its identity.</param>
    public async Task<bool> AllowsAsync(ClusterSnapshot cluster, BalancerView view, CancellationToken cancellation)
    {
        string identity = IdentityOf(cluster, options);
        bool isAllowed = view.Controller == identity;
        if (!isAllowed)
        {
            if (await FindObstacleAsync(cluster, view, identity, cancellation) is { } obstacle)
            {
                Refuse(identity, obstacle);
                return false;
            }

            await client.BindAsync(view.GroupIndex, isDryRun: false, cancellation);
            log.Write($"the group {options.Group} is now bound to this cluster and class, {identity}");
        }

        (_refusal, _logged, _candidacy) = (null, null, null);
        return isAllowed;
    }

    /// <summary>Returns the addresses that an instance of gale-kube has given to a Service.</summary>
    private static string[] PublishedBy(Service? service) => service is null || ServiceStatusPatch.FindCondition(service) is null
        ? []
        : [.. service.Status.LoadBalancer.Ingress.Select(ingress => ingress.Ip).OfType<string>()];

    private void Refuse(string identity, string obstacle)
    {
        _refusal = $"The group {options.Group} belongs to another cluster or class, so gale-kube changes nothing. "
            + $"If its kubeconfig and class are right, run \"galectl groups bind {options.Group} {identity}\".";
        string line = $"{_refusal} {obstacle}";
        if (line != _logged)
            log.Warn(_logged = line);
    }

    /// <summary>Returns why this instance cannot bind the group now; null if it can.</summary>
    private async Task<string?> FindObstacleAsync(
        ClusterSnapshot cluster, BalancerView view, string identity, CancellationToken cancellation)
    {
        ILookup<ObjectKey, string> members = await ReadMembersAsync(cluster, view, cancellation);
        // A status with an address of the group shows whose group it has been so far.
        bool isKnown = members.Any(member => PublishedBy(Find(cluster, member.Key)).Intersect(member).Any());
        if (view.Controller is null && (members.Count == 0 || isKnown))
            return null;

        (long At, string Identity, ulong? GroupIndex)? former = _candidacy;
        _candidacy = null;
        if (members.FirstOrDefault(member => !Has(cluster, member)) is { } missing)
            return $"The group has the Service {missing.Key}, which is missing here, or has another class or address.";
        // Instances that bind no group do not report either, so their silence cannot be seen.
        if (view.Controller is null)
            return "The group has no binding, and no Service of this cluster has one of its addresses.";
        if (!await IsSilentAsync(view, cancellation))
            return $"The instances of {view.Controller} are at work.";
        bool continues = (former?.Identity, former?.GroupIndex) == (identity, view.GroupIndex);
        _candidacy = continues ? former! : (time.GetTimestamp(), identity, view.GroupIndex);
        return time.GetElapsedTime(_candidacy.Value.At) >= TakeoverDelay ? null
            : $"This cluster has all its Services, and takes it over if the other one stays silent for {TakeoverDelay.TotalSeconds} s.";
    }

    /// <summary>Unlike a report, a dry run needs a leader. So a replica that is cut off does not answer that all are silent.</summary>
    private async Task<bool> IsSilentAsync(BalancerView view, CancellationToken cancellation)
    {
        try
        {
            await client.BindAsync(view.GroupIndex, isDryRun: true, cancellation);
            return true;
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.PreconditionFailed)
        {
            return false;
        }
    }

    /// <summary>Returns the Services of the group with their addresses. One that cannot be served has only a claim.</summary>
    private async Task<ILookup<ObjectKey, string>> ReadMembersAsync(
        ClusterSnapshot cluster, BalancerView view, CancellationToken cancellation)
    {
        List<(ObjectKey Key, string Address)> members = [];
        GroupNames names = new(options.Group);
        foreach (ServiceDocument service in view.Services.Values)
        {
            // No cluster has a service with another kind of name. The group is then that of another owner.
            ObjectKey key = names.ServiceOf(service.Name) ?? new ObjectKey("", service.Name);
            members.AddRange(service.Addresses.DefaultIfEmpty("").Select(address => (key, address)));
        }

        foreach (AssignmentDocument claim in view.GroupIndex is null ? [] : await client.ReadAddressesAsync(cancellation))
        {
            if (claim.Services.Count > 0 || claim.Key.Split('/') is not [var space, var name])
                continue;
            ObjectKey key = new(space, name);
            if (ObjectRules.IsServiceKey(key) && !IsOfAnotherBalancer(cluster.Services.GetValueOrDefault(key)))
                members.Add((key, claim.Address));
        }

        return members.ToLookup(member => member.Key, member => member.Address);
    }

    /// <summary>The group only keeps the address of such a Service from others.</summary>
    private bool IsOfAnotherBalancer(Service? service) =>
        service is not null && !DesiredService.HasClass(service, options) && ServiceStatusPatch.FindCondition(service) is null;

    /// <summary>A namesake that has got other addresses is served by another group, or by another load balancer.</summary>
    private bool Has(ClusterSnapshot cluster, IGrouping<ObjectKey, string> member)
    {
        IReadOnlyList<Ingress>? published = Find(cluster, member.Key)?.Status.LoadBalancer.Ingress;
        return published is not null && (published.Count == 0 || published.Any(ingress => member.Contains(ingress.Ip)));
    }

    /// <summary>A Service that has got another type has lost its class, and waits for its release.</summary>
    private Service? Find(ClusterSnapshot cluster, ObjectKey key)
    {
        if (cluster.Services.GetValueOrDefault(key) is not { } service)
            return null;
        bool isOwn = service.Spec.Type == "LoadBalancer"
            ? DesiredService.HasClass(service, options)
            : ServiceStatusPatch.FindCondition(service) is not null;
        return isOwn ? service : null;
    }
}
