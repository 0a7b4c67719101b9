using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>Measures the traffic through this replica every 5 s, and keeps the last hour.</summary>
/// <param name="capacity">Gets the counters of each measurement too.</param>
/// <param name="floods">Gets them as well.</param>
internal sealed class TrafficMeter(
    ITrafficCounters dataPlane, CapacityMonitor capacity, FloodMonitor floods, LatestPaths paths, TimeProvider time,
    ILogger<TrafficMeter> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Nodes)
{
    public const int StepsPerMinute = 12;

    /// <summary>The dashboard shows single nodes only if there are few.</summary>
    private const int NodeHistoriesMax = 8;

    public static readonly TimeSpan Step = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly RateHistory _connections = new(), _packets = new(), _bytes = new();
    private readonly RateTable _services = new(ForwardingTable.ServicesMax);
    private readonly RateTable _nodes = new(NodeHistoriesMax);
    private ServiceTotals[] _totals = [];
    private long _step;
    private long? _measuredAt;

    public ReplicaTraffic Read()
    {
        lock (_gate)
        {
            return new ReplicaTraffic
            {
                Connections = _connections.ToMessage(),
                Packets = _packets.ToMessage(),
                Bytes = _bytes.ToMessage(),
                Services = { _services.ToMessages() },
                Nodes = { _nodes.ToMessages() },
                Capacity = capacity.ToMessage(),
                Totals = { _totals },
            };
        }
    }

    /// <summary>All replicas measure at the same times of day, so that their rates can be added.</summary>
    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        long step = Time.GetUtcNow().Ticks / Step.Ticks;
        if (step == _step)
            return;
        _step = step;
        // Not on this thread: reading the counters of many nodes would delay heartbeats.
        await Work.Background.Enter();
        Measure(step);
    }

    private ServiceTotals TotalsOf(IGrouping<string, ServiceCounter> service)
    {
        TrafficCounter traffic = service.Select(address => address.Traffic).Aggregate((sum, next) => sum.Plus(next));
        Handshakes handshakes = paths.Totals.GetValueOrDefault(service.Key);
        return new ServiceTotals
        {
            Name = service.Key,
            Connections = traffic.Connections,
            Refused = traffic.Refused,
            Failed = (ulong)handshakes.Refused,
            Retries = (ulong)handshakes.Repeated,
        };
    }

    private void Measure(long step)
    {
        Counters counters = dataPlane.ReadCounters();
        capacity.Measure(counters);
        floods.Measure(counters);
        lock (_gate)
        {
            TimeSpan since = _measuredAt is { } last ? Time.GetElapsedTime(last) : Step;
            if (since < Step / 2)
                return; // the wall clock was set
            Amounts total = _services.Measure(counters.Services.Select(service => (service.Name, service.Traffic)), since.TotalSeconds);
            _nodes.Measure(counters.Nodes.Select(node => (node.Name, node.Traffic)), since.TotalSeconds);
            _totals = [.. counters.Services.GroupBy(service => service.Name, StringComparer.Ordinal).Select(TotalsOf)];
            bool isFirst = _measuredAt is null;
            _measuredAt = Time.GetTimestamp();
            if (isFirst)
                return;
            // After a pause of this process, the average stands for all steps that it missed.
            for (long missed = Math.Min((long)Math.Round(since / Step), RateHistory.ValuesMax * StepsPerMinute) - 1; missed >= 0; missed--)
            {
                bool endsMinute = (step - missed) % StepsPerMinute == 0;
                _connections.Add(total.Connections, endsMinute);
                _packets.Add(total.Packets, endsMinute);
                _bytes.Add(total.Bytes, endsMinute);
                _services.Keep(endsMinute);
                _nodes.Keep(endsMinute);
            }
        }
    }
}
