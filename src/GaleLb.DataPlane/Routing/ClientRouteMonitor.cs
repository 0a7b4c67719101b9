using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.DataPlane.Routing;

/// <summary>
/// Keeps the routes of answers up to date. After a notification it reads all routes again, because the kernel removes some without one.
/// That takes seconds with a full BGP table, so it has its own thread.
/// </summary>
internal sealed class ClientRouteMonitor(RoutingSides sides, Action<ClientRoutePlan> write, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(1), Refresh = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan SummaryRefresh = TimeSpan.FromSeconds(10);

    /// <summary>The pauses bound the share of a processor that endless changes take.</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20), PauseByRoute = TimeSpan.FromMicroseconds(10);

    private const int HeardMax = 10_000;

    /// <summary>A new address is noticed by its local route. A held one would be reported at each renewal.</summary>
    private readonly NetlinkSocket _notifications = NetlinkSocket.OpenForChanges(
        NetlinkGroups.Link | NetlinkGroups.IPv4Route | NetlinkGroups.IPv6Route | NetlinkGroups.IPv4Rule | NetlinkGroups.IPv6Rule
        | NetlinkGroups.NextHop);

    private readonly ThreadSignal _signal = new();
    private Thread? _thread;
    private RouteCollector _routes = new();
    private RoutingTables[] _tables = [];
    private volatile ClientRouting[] _routing = [];
    private volatile string? _failure;
    private volatile bool _isStopping;
    private volatile bool _isShared = sides.IsShared;
    private bool _linksChanged, _routesChanged, _wasShared;
    private int _summarizedChanges;
    private long _readAt;

    /// <summary>Why answers may not follow the present routes; null if they do.</summary>
    public string? Failure => _failure;

    /// <summary>The map is written when this method returns. The thread is in the network namespace of the caller.</summary>
    public void Start()
    {
        Update(readsRoutes: true);
        _thread = new Thread(Run) { IsBackground = true, Name = "client routes" };
        _thread.Start();
    }

    /// <summary>Changes <see cref="RoutingSides.IsShared"/>. The map follows soon. Thread-safe.</summary>
    public void ShareMachine(bool isShared)
    {
        _isShared = isShared;
        _signal.Set();
    }

    /// <summary>Returns the next hops of an answer; none if it has no route. Thread-safe, after <see cref="Start"/>.</summary>
    public ClientHop[] Find(IPAddress? service, IPAddress client) =>
        _routing.Single(routing => routing.IsIPv6 == (client.AddressFamily == AddressFamily.InterNetworkV6))
            .Choose(service is null ? default : Prefix.Of(service), Prefix.Of(client));

    public void Dispose()
    {
        if (_isStopping)
            return;
        _isStopping = true;
        _signal.Set();
        _thread?.Join();
        _signal.Dispose();
        _notifications.Dispose();
    }

    private TimeSpan UntilRead => (_routesChanged ? PauseByRoute * _routes.Count : QuietTime) - time.GetElapsedTime(_readAt);

    /// <summary>A few changes of a large table can remove all routes of one uplink.</summary>
    private TimeSpan QuietTime => _summarizedChanges > 0 && sides.Public.Length > 1 ? SummaryRefresh : Refresh;

    private void Run()
    {
        while (!_isStopping)
        {
            try
            {
                _routesChanged |= _isShared != _wasShared;
                Hear(UntilRead);
                // A lost link does not wait for a large table.
                if (_linksChanged && _routes.Count > RouteCollector.GroupMax)
                    Update(readsRoutes: false);
                if (UntilRead <= TimeSpan.Zero)
                    Update(readsRoutes: true);
            }
            catch (BpfException e)
            {
                _failure = $"answers to clients do not follow changes of routes, retrying every second: {e.Message}";
                _routesChanged = true;
                Rest(Retry);
            }
        }
    }

    private void Rest(TimeSpan duration)
    {
        if (!_isStopping)
            _signal.Wait((long)duration.TotalMilliseconds);
    }

    private void Hear(TimeSpan timeout)
    {
        for (int i = 0; i < HeardMax && _notifications.Wait(i == 0 ? timeout : TimeSpan.Zero, _signal, NoteChange, out bool overrun); i++)
        {
            _linksChanged |= overrun;
            _routesChanged |= overrun;
        }
    }

    private void NoteChange(in NetlinkMessage message)
    {
        _linksChanged |= message.Type is NetlinkType.NewLink or NetlinkType.DeleteLink;
        if (message.Type is not (NetlinkType.NewRoute or NetlinkType.DeleteRoute))
            _routesChanged = true;
        else if (RouteEntry.Parse(message.Payload) is { } route)
            _routesChanged |= !_routes.IsSummarized(route) || ++_summarizedChanges >= RouteCollector.GroupMax;
    }

    private void Update(bool readsRoutes)
    {
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        _linksChanged = false;
        // The kernel reports a link before it changes its routes. The request for a link waits until that is over.
        netlink.Request(NetlinkRequests.GetLink(1), (in NetlinkMessage _) => { }, "read the loopback interface");
        NetworkSnapshot network = NetworkSnapshot.Read(netlink);
        if (readsRoutes)
            ReadRoutes(netlink);
        _wasShared = _isShared;
        ClientRouting[] routing = [.. _tables.Select(tables => new ClientRouting(tables, network, sides with { IsShared = _wasShared }))];
        ClientRoutePlan plan = new(routing);
        write(plan);
        (_routing, _failure) = (routing, plan.Warning);
        if (_thread is not null)
            Rest(Pause + (PauseByRoute * routing.Sum(r => Math.Min(r.Sources.LongCount() * r.Clients.Count(), ushort.MaxValue))));
    }

    private void ReadRoutes(NetlinkSocket netlink)
    {
        (_routesChanged, _summarizedChanges) = (false, 0);
        NextHopObjects objects = new();
        netlink.Request(NetlinkRequests.DumpNextHops(), objects.Add, "list the next hops of routes");
        RoutingRule[] rules = ReadRules(netlink);
        RouteCollector routes = new();
        bool[] versions = [false, true];
        foreach (bool isIPv6 in versions)
        {
            netlink.RequestEach(NetlinkRequests.DumpRoutes(isIPv6), Add, "list the routes");

            // A kernel without IPv6 answers with the routes of all other families.
            void Add(in NetlinkMessage message)
            {
                if (RouteEntry.Parse(message.Payload) is { } route && route.IsIPv6 == isIPv6)
                    routes.Add(route.Hops.IsEmpty ? route with { Hops = objects.HopsOf(route.NextHopId) } : route);
            }
        }

        _tables = [.. versions.Select(isIPv6 => new RoutingTables(isIPv6, rules, routes.Routes))];
        (_routes, _readAt) = (routes, time.GetTimestamp());
    }

    private static RoutingRule[] ReadRules(NetlinkSocket netlink)
    {
        List<RoutingRule?> rules = [];
        try
        {
            netlink.Request(
                NetlinkRequests.DumpRules(), (in NetlinkMessage m) => rules.Add(RoutingRule.Parse(m.Payload)), "list the routing rules");
        }
        catch (BpfException e) when (e.Errno == Errno.EOPNOTSUPP)
        {
            return []; // This kernel has no policy routing.
        }

        return [.. rules.OfType<RoutingRule>()];
    }
}
