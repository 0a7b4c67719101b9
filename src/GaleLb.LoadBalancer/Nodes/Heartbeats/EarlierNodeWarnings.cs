using GaleLb.LoadBalancer.Problems;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Warns of the nodes at this replica that run only the substitute of an extended check. Thread-safe.
/// </summary>
internal sealed class EarlierNodeWarnings
{
    private const int WarningsMax = 8;

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, Finding> _byNode = new(StringComparer.Ordinal);

    public IEnumerable<Finding> Findings
    {
        get
        {
            lock (_gate)
                return [.. _byNode.Values.Take(WarningsMax)];
        }
    }

    /// <summary>Looks at the first heartbeat of a stream, or at the first after a change of the configuration.</summary>
    public void Take(HeartbeatRequest heartbeat, GetConfigResponse config)
    {
        ServiceConfig? service = config.Services.FirstOrDefault(
            s => IsUnknown(s.ExtendedCheck, heartbeat) && (heartbeat.Services.Count == 0 || heartbeat.Services.Contains(s.Name)));
        if (service is null)
        {
            Forget(heartbeat.Node);
            return;
        }

        string warning = $"Node {heartbeat.Node} runs an earlier release, which does not know the check of service {service.Name}. "
            + "Unless it has a check of its own, it runs a weaker one. Upgrade it.";
        lock (_gate)
            _byNode[heartbeat.Node] = new(FindingCode.NodeOutdated, warning) { Node = heartbeat.Node };
    }

    public void Forget(string node)
    {
        lock (_gate)
            _byNode.Remove(node);
    }

    /// <summary>Nodes that send checks_index know all extended checks but postgresql.</summary>
    private static bool IsUnknown(CheckConfig? check, HeartbeatRequest heartbeat) => check switch
    {
        null => false,
        { Type: "postgresql" } => !heartbeat.ChecksPostgresql,
        _ => !heartbeat.HasChecksIndex,
    };
}
