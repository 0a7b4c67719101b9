using System.Collections.Concurrent;
using System.Text;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Paths;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>The faults that nodes report on their streams to this replica. Only a stream with faults has an entry. Thread-safe.</summary>
internal sealed class ReportedFaults(StateStore store)
{
    public const int PerNodeMax = 64;
    public const int DetailMax = 400;

    private readonly ConcurrentDictionary<(string Node, ulong Instance), NodeFault[]> _reports = new();

    /// <summary>Those of registered processes, for the services that they belong to.</summary>
    public IEnumerable<NodeFault> Current
    {
        get
        {
            ClusterState state = store.State;
            return _reports.SelectMany(report => state.FindNode(report.Key.Node) is { } node && node.Instance == report.Key.Instance
                ? report.Value.Where(fault => FindConcerned(state, fault)?.Includes(node) == true)
                : []);
        }
    }

    /// <summary>One for each service with nodes that cannot reach its check.</summary>
    public IEnumerable<Finding> Findings => Current.Where(fault => fault.Kind == NodeFaultKind.CheckUnreached)
        .OrderBy(fault => fault.Node, StringComparer.Ordinal).DistinctBy(fault => fault.Service).Select(DescribeUnreached);

    /// <summary>Begins a stream. Disposing the result removes its faults.</summary>
    public Reporter Open() => new(this, store);

    private Finding DescribeUnreached(NodeFault fault)
    {
        if (store.State.FindService(fault.Service) is { Checked.HealthCheck: null })
            return CheckWarnings.OfIgnoredRefusal(fault.Service, fault.Node, fault.Detail);
        string message = $"Node {fault.Node} cannot reach the check of service {fault.Service} ({fault.Detail}), so only its own check "
            + "decides whether it gets clients.";
        return new(FindingCode.CheckUnreached, message) { Service = fault.Service, Node = fault.Node };
    }

    /// <summary>Returns null unless the service exists, and can have this fault. Only L2 and L3 need a prepared host.</summary>
    private static ServiceDefinition? FindConcerned(ClusterState state, NodeFault fault)
    {
        ServiceDefinition? service = state.FindService(fault.Service)?.Definition;
        return fault.Kind == NodeFaultKind.CheckUnreached || service?.Forwarding != ForwardingMode.L4 ? service : null;
    }

    private static NodeFaultKind? KindOf(HostFault fault) => fault.Kind switch
    {
        HostFaultKind.Unprepared => NodeFaultKind.Unprepared,
        HostFaultKind.WrongAnswerAddress => NodeFaultKind.WrongAnswerAddress,
        HostFaultKind.CheckUnreached => NodeFaultKind.CheckUnreached,
        _ => null,
    };

    private static NodeFault[] Read(ClusterState state, HeartbeatRequest request)
    {
        IEnumerable<NodeFault> relevant = request.Faults.Items.Where(fault => KindOf(fault) is not null)
            .Select(fault => new NodeFault(request.Node, fault.Service, KindOf(fault)!.Value, fault.Detail))
            // A node does not know which services list it.
            .Where(fault => FindConcerned(state, fault)?.Lists(request.Node) == true);
        IEnumerable<NodeFault> kept = relevant.DistinctBy(fault => (fault.Service, fault.Kind)).Take(PerNodeMax);
        return [.. kept.Select(fault => fault with { Detail = Clean(fault.Detail) })];
    }

    private static string Clean(string detail) => detail.Length <= DetailMax && !detail.Any(char.IsControl)
        ? detail
        : string.Concat(detail.EnumerateRunes().Take(DetailMax).Select(rune => Rune.IsControl(rune) ? " " : rune.ToString()));

    /// <summary>One stream. Not thread-safe.</summary>
    public sealed class Reporter(ReportedFaults all, StateStore store) : IDisposable
    {
        private KeyValuePair<(string, ulong), NodeFault[]>? _entry;

        public void Take(HeartbeatRequest request, HeartbeatResponse answer)
        {
            (string, ulong) process = (request.Node, request.Instance);
            bool isRefused = answer.State == NodeState.Refused;
            if (isRefused || _entry?.Key != process)
                Dispose();
            if (isRefused || request.Faults is null)
                return;
            NodeFault[] faults = Read(store.State, request);
            _entry = new(process, faults);
            if (faults.Length > 0)
                all._reports[process] = faults;
            else
                all._reports.TryRemove(process, out _);
        }

        public void Dispose()
        {
            // The process may have opened its next stream, whose entry stays.
            if (_entry is { } entry)
                all._reports.TryRemove(entry);
            _entry = null;
        }
    }
}
