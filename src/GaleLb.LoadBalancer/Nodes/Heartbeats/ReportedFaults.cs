using System.Collections.Concurrent;
using System.Text;
using GaleLb.LoadBalancer.Local;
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

    /// <summary>Those of registered processes, for the L2 and L3 services that they belong to.</summary>
    public IEnumerable<NodeFault> Current
    {
        get
        {
            ClusterState state = store.State;
            return _reports.SelectMany(report => state.FindNode(report.Key.Node) is { } node && node.Instance == report.Key.Instance
                ? report.Value.Where(fault => FindDirect(state, fault.Service)?.Includes(node) == true)
                : []);
        }
    }

    /// <summary>Begins a stream. Disposing the result removes its faults.</summary>
    public Reporter Open() => new(this, store);

    private static ServiceDefinition? FindDirect(ClusterState state, string service) =>
        state.FindService(service)?.Definition is { Forwarding: not ForwardingMode.L4 } definition ? definition : null;

    private static NodeFault[] Read(ClusterState state, HeartbeatRequest request)
    {
        IEnumerable<HostFault> relevant =
            request.Faults.Items.Where(fault => fault.Kind is HostFaultKind.Unprepared or HostFaultKind.WrongAnswerAddress)
            // A node does not know which services list it.
            .Where(fault => FindDirect(state, fault.Service)?.Lists(request.Node) == true);
        IEnumerable<HostFault> kept = relevant.DistinctBy(fault => (fault.Service, fault.Kind)).Take(PerNodeMax);
        return
        [
            .. kept.Select(fault => new NodeFault(
                request.Node, fault.Service,
                fault.Kind == HostFaultKind.Unprepared ? NodeFaultKind.Unprepared : NodeFaultKind.WrongAnswerAddress, Clean(fault.Detail))),
        ];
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
