using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Reads the policy of a service from a request.</summary>
internal static class ServicePolicyParser
{
    private const string Default = "default", Forever = "forever";

    /// <summary>Returns the service with the policy of a request.</summary>
    /// <param name="read">The definition that supplies omitted fields, as far as they still apply; null for the defaults.</param>
    public static ServiceDefinition Read(ServiceDefinition service, ServiceRequest body, ServiceDefinition? read) => service with
    {
        Nodes = body.Nodes is { } nodes ? new NodeList([.. nodes.Select(Node)]) : read?.Nodes ?? NodeList.None,
        Failback = body.Failback ?? (service.Scheduler != Scheduler.First || read is not { Failback: false }),
        BackupUse = body.BackupUse is null && read is not null && !service.BackupNodes.IsEmpty
            ? read.BackupUse
            : ServiceRequestParser.Choice(body.BackupUse, "backup_use", [("all", BackupUse.All), ("first", BackupUse.First)]),
        FlowGraceMs = body.FlowGrace switch
        {
            null => read?.FlowGraceMs,
            Default => null,
            Forever => ServiceDefinition.Forever,
            string text => DurationText.TryParse(text, out TimeSpan grace)
                ? (long)grace.TotalMilliseconds
                : throw Problem.Invalid("flow_grace", $"{DurationText.Expected}, \"{Forever}\" or \"{Default}\" expected; not \"{text}\""),
        },
        IdleTimeoutMs = body.IdleTimeout == Default
            ? 0 : RequestValues.ReadDuration(body.IdleTimeout, "idle_timeout") ?? read?.IdleTimeoutMs ?? 0,
        ClientLimits = body.ClientLimits is { } limits ? Limits(limits, read?.ClientLimits) : read?.ClientLimits,
    };

    private static ListedNode Node(ListedNodeFields node) => node switch
    {
        { Name: null } => throw Problem.Invalid("nodes", "a name expected in each item"),
        { Weight: < 0 or > NodeDescription.WeightMax } =>
            throw Problem.Invalid("nodes", $"a weight is from 0 to {NodeDescription.WeightMax}; '{node.Name}' has {node.Weight}"),
        _ => new ListedNode(node.Name, (ushort?)node.Weight),
    };

    private static ClientLimits? Limits(ClientLimitsFields limits, ClientLimits? read) => limits is (null, null, null or []) ? null
        : new(Limit(limits.Connections, "connections"), Limit(limits.PerSecond, "per_second"))
        {
            Except = [.. (limits.Except ?? []).Select(text => RequestValues.ReadRange(text, "client_limits.except", read?.Except))],
        };

    private static uint Limit(int? limit, string field) => limit is < 1 or > ClientLimits.LimitMax
        ? throw Problem.Invalid($"client_limits.{field}", $"1 to {ClientLimits.LimitMax}, or nothing for no limit, expected; not {limit}")
        : (uint)(limit ?? 0);
}
