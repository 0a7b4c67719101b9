using System.Text.Json.Nodes;
using GaleLb.Configuration.Options;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>
/// The strategic merge patches for the status of a Service. They keep the finalizers and conditions of others, and apply only to the
/// version that they were made for.
/// </summary>
internal static class ServiceStatusPatch
{
    public const string ConditionType = Condition.Ready;
    public const string Finalizer = "service.kubernetes.io/load-balancer-cleanup";

    public static Condition? FindCondition(Service service) => service.Status.Conditions.FirstOrDefault(c => c.Type == ConditionType);

    public static Condition? FindRequests(Service service) => service.Status.Conditions.FirstOrDefault(c => c.Type == Condition.Requests);

    /// <summary>Whether the condition of a Service already has the reason and the message of the verdict.</summary>
    public static bool ConditionMatches(Service service, Verdict verdict) =>
        FindCondition(service) is { } present && present.Reason == verdict.Reason.ToString() && present.Message == verdict.Message;

    /// <returns>Null if the Service has this status, and the finalizer.</returns>
    public static JsonObject? Publish(Service service, IReadOnlyList<Ingress> ingress, Verdict verdict, DateTimeOffset now)
    {
        Condition? requests = FindRequests(service);
        bool hasRequests = service.NextRequests is null || service.NextRequests == requests?.Message;
        bool hasConditions = hasRequests && ConditionMatches(service, verdict);
        if (hasConditions && service.Metadata.Finalizers.Contains(Finalizer) && service.Status.LoadBalancer.Ingress.SequenceEqual(ingress))
            return null;
        if (service.NextRequests is null)
            return Create(service, "finalizers", ingress, ConditionOf(service, verdict, now));
        return Create(service, "finalizers", ingress, ConditionOf(service, verdict, now), new JsonObject
        {
            ["status"] = "True",
            ["reason"] = "Noted",
            ["message"] = service.NextRequests,
            ["lastTransitionTime"] = requests?.LastTransitionTime ?? Format(now),
            ["type"] = Condition.Requests,
        });
    }

    /// <summary>Changes only the condition, for a Service whose addresses are unknown.</summary>
    /// <returns>Null if the Service has this condition.</returns>
    public static JsonObject? Annotate(Service service, Verdict verdict, DateTimeOffset now) =>
        ConditionMatches(service, verdict) ? null : new()
        {
            ["metadata"] = new JsonObject { ["resourceVersion"] = service.Metadata.ResourceVersion },
            ["status"] = new JsonObject { ["conditions"] = new JsonArray(ConditionOf(service, verdict, now)) },
        };

    /// <summary>Removes all that gale-kube has written.</summary>
    public static JsonObject Release(Service service) =>
        Create(service, "$deleteFromPrimitiveList/finalizers", [], Deletion(ConditionType), Deletion(Condition.Requests));

    /// <summary>
    /// Whether a Service that is not to be served still has something of gale-kube. A change of the type clears the class. Another
    /// instance, with another class and another GaleLB, writes the same condition.
    /// </summary>
    /// <param name="wasInGroup">Whether this process has seen the Service in its group.</param>
    public static bool NeedsRelease(Service service, KubeOptions options, bool wasInGroup)
    {
        if (DesiredService.IsWanted(service, options) || KeptState.Keeps(service))
            return false;
        bool isLoadBalancer = service.Spec.Type == "LoadBalancer";
        bool hasOwnClass = DesiredService.HasClass(service, options);
        if (FindCondition(service) is null)
            return isLoadBalancer && hasOwnClass && service.Metadata.Finalizers.Contains(Finalizer);
        return wasInGroup || !isLoadBalancer || hasOwnClass;
    }

    private static JsonObject Deletion(string type) => new() { ["$patch"] = "delete", ["type"] = type };

    private static string Format(DateTimeOffset time) => time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'");

    private static JsonObject ConditionOf(Service service, Verdict verdict, DateTimeOffset now)
    {
        string status = verdict.IsReady ? "True" : "False";
        return new JsonObject
        {
            ["status"] = status,
            ["reason"] = verdict.Reason.ToString(),
            ["message"] = verdict.Message,
            ["lastTransitionTime"] = FindCondition(service) is { LastTransitionTime: { } since } present && present.Status == status
                ? since : Format(now),
            ["type"] = ConditionType,
        };
    }

    private static JsonObject Create(Service service, string finalizersKey, IReadOnlyList<Ingress> ingress, params JsonNode[] conditions)
    {
        JsonNode[] addresses = [.. ingress.Select(one => new JsonObject { ["ip"] = one.Ip, ["ipMode"] = one.IpMode })];
        return new JsonObject
        {
            ["metadata"] = new JsonObject
            {
                ["resourceVersion"] = service.Metadata.ResourceVersion,
                [finalizersKey] = new JsonArray(Finalizer),
            },
            ["status"] = new JsonObject
            {
                ["loadBalancer"] = new JsonObject { ["ingress"] = addresses.Length == 0 ? null : new JsonArray(addresses) },
                ["conditions"] = new JsonArray(conditions),
            },
        };
    }
}
