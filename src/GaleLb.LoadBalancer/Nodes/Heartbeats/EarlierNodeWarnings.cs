using System.Collections.Concurrent;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Warns of the nodes at this replica that run only the substitute of an extended check. Thread-safe.
/// </summary>
internal sealed class EarlierNodeWarnings
{
    private const int WarningsMax = 8;

    /// <summary>A node's former stream may end after its next one has begun, so each stream has its own entry.</summary>
    private readonly ConcurrentDictionary<Reporter, Finding> _byStream = new();

    public IEnumerable<Finding> Findings =>
        [.. _byStream.Values.DistinctBy(one => one.Node).OrderBy(one => one.Node, StringComparer.Ordinal).Take(WarningsMax)];

    /// <summary>Begins a stream. Disposing the result removes its warning.</summary>
    public Reporter Open() => new(this);

    /// <summary>Nodes that send checks_index know all extended checks but postgresql and grpc.</summary>
    private static bool IsUnknown(CheckConfig? check, HeartbeatRequest heartbeat) => check switch
    {
        null => false,
        { Type: "postgresql" } => !heartbeat.ChecksPostgresql,
        { Type: "grpc" } => !heartbeat.ChecksGrpc,
        _ => !heartbeat.HasChecksIndex,
    };

    /// <summary>One stream.</summary>
    public sealed class Reporter(EarlierNodeWarnings all) : IDisposable
    {
        /// <summary>Looks at the first heartbeat, or at the first after a change of the configuration.</summary>
        public void Take(HeartbeatRequest heartbeat, GetConfigResponse config)
        {
            ServiceConfig? service = config.Services.FirstOrDefault(
                s => IsUnknown(s.ExtendedCheck, heartbeat) && (heartbeat.Services.Count == 0 || heartbeat.Services.Contains(s.Name)));
            if (service is null)
            {
                Dispose();
                return;
            }

            string warning = $"Node {heartbeat.Node} runs an earlier release, which does not know the check of service {service.Name}. "
                + "Unless it has a check of its own, it runs a weaker one. Upgrade it.";
            all._byStream[this] = new(FindingCode.NodeOutdated, warning) { Node = heartbeat.Node };
        }

        public void Dispose() => all._byStream.TryRemove(this, out _);
    }
}
