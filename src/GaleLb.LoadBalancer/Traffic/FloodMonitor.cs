using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>Finds the services that are flooded with SYNs or reach a limit here, and says what happens to their clients.</summary>
internal sealed class FloodMonitor(IStateSource store, TimeProvider time)
{
    /// <summary>A flood that comes in waves is one finding.</summary>
    public static readonly TimeSpan EndAfter = TimeSpan.FromSeconds(30);

    private static readonly Finding Defended = new(
        FindingCode.SynFlood, "a flood of SYNs is answered with SYN cookies, so a new connection needs one more round trip");

    private readonly Dictionary<(string Service, string Code), (Finding Finding, long SeenAt)> _seen = [];
    private Dictionary<string, Counts> _counts = [];
    private Counters? _before;
    private volatile Finding[] _findings = [];

    /// <summary>The texts contain no counts, so that they are logged once.</summary>
    public IEnumerable<Finding> Findings => _findings;

    /// <summary>Takes the counters of the data plane, every few seconds and from one thread at a time.</summary>
    public void Measure(Counters counters)
    {
        ClusterState state = store.State;
        List<(ServiceDefinition Service, Counts Grown)> growth = TakeGrowth(counters, state);
        bool dropsSyns = HasGrown(counters, "drop_handshakes"), hasFullNodes = HasGrown(counters, "drop_node_full");
        bool limitsClients = HasGrown(counters, "drop_client_connections") || HasGrown(counters, "drop_client_rate");
        _before = counters;

        // The kernel does not say whose SYNs it has dropped, but it counts each one among the refusals of its service.
        long mostRefused = growth.Where(one => one.Service.IsTcpWithL4).Select(one => one.Grown.Refused).DefaultIfEmpty().Max();
        foreach ((ServiceDefinition service, Counts grown) in growth)
        {
            bool isAmongMostRefused = service.IsTcpWithL4 && grown.Refused > mostRefused / 2;
            if (grown.CookiesSent > 0 || (dropsSyns && isAmongMostRefused))
                Note(service, grown.CookiesSent > 0 ? Defended : Dropping(service, state.StateVersion));
            if (grown.Refused > 0 && hasFullNodes)
                Note(service, LimitFindings.OfNodes(state.Services[service.Name], state, counters));
            if (grown.Refused > 0 && limitsClients)
                Note(service, LimitFindings.OfClients(service, refusesMost: grown.Refused > grown.Connections));
        }

        foreach (((string Service, string Code) key, (_, long seenAt)) in _seen)
        {
            if (time.GetElapsedTime(seenAt) >= EndAfter || state.FindService(key.Service) is null)
                _seen.Remove(key);
        }

        _findings = [.. _seen.Values.Select(seen => seen.Finding)];
    }

    private static ulong Packets(Counters counters, string reason) =>
        counters.Reasons.FirstOrDefault(counter => counter.Reason == reason)?.Packets ?? 0;

    private bool HasGrown(Counters counters, string reason) => _before is not null && Packets(counters, reason) > Packets(_before, reason);

    private void Note(ServiceDefinition service, Finding? finding)
    {
        if (finding is not null)
            _seen[(service.Name, finding.Code)] = (finding with { Service = service.Name }, time.GetTimestamp());
    }

    private static Finding Dropping(ServiceDefinition service, uint stateVersion)
    {
        const string Seen = "clients must repeat their SYNs, because unfinished handshakes have the source ports or slots, as in a flood";
        string remedy = service switch
        {
            { SynCookies: false } => "SYN cookies are off; set syn_cookies = true, or add source_addresses",
            _ when !service.HasSynCookiesIn(stateVersion) =>
                "A service with allow gets SYN cookies only with syn_cookies = true; set that, or add source_addresses",
            _ => "SYN cookies have not begun; keep net.ipv4.tcp_syncookies = 1 on nodes, raise half_open_flows, or add source_addresses",
        };
        return new Finding(FindingCode.SynFlood, $"{Seen}. {remedy}") { Severity = Severity.Risk };
    }

    /// <summary>Returns how the counters have grown. The first values of a service may be from an earlier process or name.</summary>
    private List<(ServiceDefinition Service, Counts Grown)> TakeGrowth(Counters counters, ClusterState state)
    {
        Dictionary<string, Counts> before = _counts;
        _counts = new(StringComparer.Ordinal);
        foreach (ServiceCounter address in counters.Services)
            _counts[address.Name] = _counts.GetValueOrDefault(address.Name).Plus(address);

        List<(ServiceDefinition, Counts)> growth = [];
        foreach ((string name, Counts now) in _counts)
        {
            if (before.TryGetValue(name, out Counts earlier) && state.FindService(name) is { } service)
                growth.Add((service.Definition, now.Minus(earlier)));
        }

        return growth;
    }

    /// <summary>The sums of all addresses of a service. They fall if it loses an address.</summary>
    private readonly record struct Counts(long CookiesSent, long Refused, long Connections)
    {
        public Counts Plus(ServiceCounter address) => new(
            CookiesSent + (long)address.CookiesSent, Refused + (long)address.Traffic.Refused,
            Connections + (long)address.Traffic.Connections);

        public Counts Minus(Counts earlier) =>
            new(CookiesSent - earlier.CookiesSent, Refused - earlier.Refused, Connections - earlier.Connections);
    }
}
