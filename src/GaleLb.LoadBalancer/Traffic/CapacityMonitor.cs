using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>Follows the use of the flow table and of source ports.</summary>
internal sealed class CapacityMonitor(IFlowAccess dataPlane, DataPlaneOptions options, ITableSource tables, TimeProvider time)
{
    /// <summary>How many ports of nodes other replicas learn of.</summary>
    private const int SharedPortsMax = 5;

    private readonly Shortage _slots = new("drop_table_full", time), _ports = new("drop_ports", time);
    private volatile Capacity _current = Capacity.None with { FlowsMax = options.EstablishedFlows };
    private ulong _connections;

    public Capacity Current => _current;

    /// <summary>Takes the counters of the data plane, every few seconds and from one thread at a time.</summary>
    public void Measure(Counters counters)
    {
        Capacity before = _current;
        ulong connections = counters.Services.Aggregate(0UL, (sum, service) => sum + service.Traffic.Connections);
        bool isIdle = before.Flows == 0 && counters.Sweeper.Flows == 0 && connections == _connections;
        _connections = connections;
        Capacity now = Capacity.Of(
            isIdle ? FlowCensus.Empty : dataPlane.CountFlows(FlowFilter.Everything, clientsMax: 0), tables.View.Table,
            options.EstablishedFlows, dataPlane.CountSourcePorts);
        _current = now with
        {
            LacksSlots = _slots.Lasts(counters, now.IsTableNearlyFull),
            LacksPorts = _ports.Lasts(counters, now.ArePortsNearlyUsed),
        };
    }

    /// <summary>Null if this replica forwards nothing.</summary>
    public ReplicaCapacity? ToMessage()
    {
        Capacity now = _current;
        IEnumerable<PortUse> shared = now.Ports.DistinctBy(use => use.Node.Name, StringComparer.Ordinal).Take(SharedPortsMax);
        return !options.Forwards ? null : new ReplicaCapacity
        {
            Flows = (ulong)now.Flows,
            FlowsMax = (ulong)now.FlowsMax,
            Refuses = now.LacksSlots || now.LacksPorts,
            Warnings = { now.Findings.Select(finding => finding.Message) },
            SourcePorts =
            {
                shared.Select(use => new SourcePortUse { Node = use.Node.Name, Used = (ulong)use.Used, Ports = (ulong)use.Ports }),
            },
        };
    }

    /// <summary>Follows the counter of packets that were dropped for one reason.</summary>
    private sealed class Shortage(string reason, TimeProvider time)
    {
        private static readonly TimeSpan WhileFull = TimeSpan.FromMinutes(1), Otherwise = TimeSpan.FromSeconds(10);

        private ulong? _dropped;
        private long? _grewAt;

        /// <summary>Whether the counter has grown lately. The first value may be from an earlier process.</summary>
        public bool Lasts(Counters counters, bool isFull)
        {
            ulong dropped = counters.Reasons.FirstOrDefault(counter => counter.Reason == reason)?.Packets ?? 0;
            if (dropped > _dropped)
                _grewAt = time.GetTimestamp();
            _dropped = dropped;
            if (_grewAt is { } at && time.GetElapsedTime(at) >= (isFull ? WhileFull : Otherwise))
                _grewAt = null;
            return _grewAt is not null;
        }
    }
}
