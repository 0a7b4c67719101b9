using GaleLb.Api;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>Adds the traffic of several replicas.</summary>
internal sealed class TrafficSum
{
    private readonly HistorySum _connections = new(), _packets = new(), _bytes = new();
    private readonly SortedDictionary<string, RatesSum> _services = new(StringComparer.Ordinal), _nodes = new(StringComparer.Ordinal);

    /// <param name="missed">The number of measurements that have followed, and are unknown.</param>
    public void Add(ReplicaTraffic traffic, int missed)
    {
        _connections.Add(traffic.Connections, missed);
        _packets.Add(traffic.Packets, missed);
        _bytes.Add(traffic.Bytes, missed);
        Add(_services, traffic.Services, missed);
        Add(_nodes, traffic.Nodes, missed);
        foreach (ServiceTotals totals in traffic.Totals)
            _services.GetValueOrDefault(totals.Name)?.Add(totals);
    }

    public TrafficDocument ToDocument(IReadOnlyList<TrafficReplicaDocument> replicas) => new()
    {
        Replicas = replicas,
        Connections = _connections.ToDocument(),
        Packets = _packets.ToDocument(),
        Bytes = _bytes.ToDocument(),
        Services = [.. _services.Select(service => service.Value.ToDocument(service.Key))],
        Nodes = [.. _nodes.Select(node => node.Value.ToDocument(node.Key))],
    };

    private static void Add(SortedDictionary<string, RatesSum> sums, IEnumerable<TrafficRates> all, int missed)
    {
        foreach (TrafficRates rates in all)
        {
            if (!sums.TryGetValue(rates.Name, out RatesSum? sum))
                sums[rates.Name] = sum = new RatesSum();
            sum.Add(rates, missed);
        }
    }

    private static double Rounded(double rate) => Math.Round(rate, 2);

    private sealed class RatesSum
    {
        private readonly HistorySum _history = new();
        private Amounts _now;
        private ServiceTotalsDocument? _totals;

        public void Add(ServiceTotals totals)
        {
            _totals ??= new ServiceTotalsDocument();
            _totals.Connections += totals.Connections;
            _totals.Refused += totals.Refused;
            _totals.Failed += totals.Failed;
            _totals.Retries += totals.Retries;
        }

        public void Add(TrafficRates rates, int missed)
        {
            _history.Add(rates.History, missed);
            if (missed == 0)
                _now += new Amounts(rates.Connections, rates.Packets, rates.Bytes);
        }

        public TrafficRatesDocument ToDocument(string name) => new()
        {
            Name = name,
            Connections = Rounded(_now.Connections),
            Packets = Rounded(_now.Packets),
            Bytes = Rounded(_now.Bytes),
            History = _history.ToDocument(),
            Totals = _totals,
        };
    }

    private sealed class HistorySum
    {
        /// <summary>The newest value is first, because replicas have kept values for different times.</summary>
        private readonly List<double> _recent = [], _hour = [];

        public void Add(TrafficHistory? history, int missed)
        {
            Add(_recent, history?.Recent ?? [], missed);
            Add(_hour, history?.Hour ?? [], missed / TrafficMeter.StepsPerMinute);
        }

        public TrafficHistoryDocument ToDocument() => new()
        {
            Recent = [.. _recent.Select(Rounded).Reverse()],
            Hour = [.. _hour.Select(Rounded).Reverse()],
        };

        private static void Add(List<double> sums, IEnumerable<float> values, int missed)
        {
            int at = missed;
            foreach (float value in values.Reverse().Take(RateHistory.ValuesMax - missed))
            {
                while (sums.Count <= at)
                    sums.Add(0);
                sums[at++] += value;
            }
        }
    }
}
