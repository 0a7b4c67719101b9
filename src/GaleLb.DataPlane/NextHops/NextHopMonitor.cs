using System.Collections.Immutable;
using System.Net.Sockets;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.NextHops;

/// <summary>
/// Keeps the map next_hops and the settings of the public interface up to date. It follows the kernel's notifications, reads
/// and confirms everything every 15 s, and retries missing entries every second. After an error it starts again a second later.
/// It has its own thread; <see cref="SetNodes"/> resolves what the kernel already knows before it returns.
/// </summary>
public sealed class NextHopMonitor : IDisposable
{
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan UnresolvedInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan HostInterval = TimeSpan.FromSeconds(1);

    /// <summary>The maximum number of notifications to read before processing them, in case they do not end.</summary>
    private const int HeardMax = 10_000;

    private readonly Lock _gate = new();
    private readonly NextHopTable _table;
    private readonly Action<ImmutableArray<(NodeIndex Node, GaleNextHop Value)>> _write;
    private readonly Func<NodeRow, GaleNextHop> _inherit;
    private readonly Action<NetworkSnapshot> _networkChanged;
    private readonly TimeProvider _time;
    private readonly NetlinkSocket _requests;
    private readonly NetlinkSocket _notifications;
    private readonly Thread _thread;
    private ImmutableArray<NodeRow> _taken = [];
    private OtherReplicas? _takenReplicas;
    private ReplicaSenders? _writtenSenders;
    private readonly ThreadSignal _signal = new();
    private volatile bool _isStopping;
    private volatile string? _failure;
    private volatile Lazy<ImmutableArray<NextHopStatus>> _status = new(() => []);

    /// <summary>False while reading the interfaces and neighbours was interrupted, so that the table is incomplete.</summary>
    private bool _whole;

    /// <summary>A filter or qdisc was removed from an interface.</summary>
    private bool _filtersChanged;

    /// <param name="hook">Where clients' packets are forwarded, XDP or TC.</param>
    /// <param name="write">Writes changed values into the map; called under this monitor's lock.</param>
    /// <param name="inherit">Returns the next hop in the map if it belongs to this node; otherwise zeros.</param>
    /// <param name="networkChanged">Receives the interfaces and addresses after each change; called without that lock.</param>
    public NextHopMonitor(
        NatSources sources, PublicHook hook, Action<ImmutableArray<(NodeIndex Node, GaleNextHop Value)>> write,
        Func<NodeRow, GaleNextHop> inherit, Action<NetworkSnapshot> networkChanged, TimeProvider time)
    {
        _table = new NextHopTable(sources, hook);
        _write = write;
        _inherit = inherit;
        _networkChanged = networkChanged;
        _time = time;
        _requests = NetlinkSocket.Open();
        try
        {
            _notifications = NetlinkSocket.Open(
                NetlinkGroups.Link | NetlinkGroups.Neighbour | NetlinkGroups.IPv4Address | NetlinkGroups.IPv4Route
                | NetlinkGroups.IPv6Address | NetlinkGroups.IPv6Route | NetlinkGroups.TrafficControl);
        }
        catch
        {
            _requests.Dispose();
            throw;
        }

        _thread = new Thread(Run) { IsBackground = true, Name = "next hops" };
    }

    /// <summary>
    /// Called every second, and when a traffic-control filter was removed, to check what other programs may have changed.
    /// </summary>
    public required Action CheckHost { get; init; }

    /// <summary>Writes changed senders into their maps; called under this monitor's lock.</summary>
    public required Action<ReplicaSenders> WriteSenders { get; init; }

    /// <summary>Why the network cannot be monitored at the moment; null if it can.</summary>
    public string? Failure => _failure;

    /// <summary>Takes no lock, so that readers never delay a table.</summary>
    public ImmutableArray<NextHopStatus> Status => _status.Value;

    /// <inheritdoc cref="NextHopTable.LocalFamilies"/>
    public ImmutableArray<AddressFamily> LocalFamilies => _table.LocalFamilies;

    public void Start()
    {
        lock (_gate)
            ReadAll();
        _thread.Start();
    }

    /// <summary>
    /// Sets the nodes of a new table. Next hops with a known neighbour are in the map when this method returns. The kernel resolves the
    /// others.
    /// </summary>
    public void SetNodes(ImmutableArray<NodeRow> nodes)
    {
        // Most tables change only rings. Recomputing thousands of next hops, or waiting for the lock, would take longer than
        // everything else.
        if (AreSame(nodes, _taken))
            return;
        _taken = []; // Until they are: what fails here is to be done again.
        lock (_gate)
        {
            ImmutableArray<NodeRow> fresh = _table.SetNodes(nodes);
            foreach (NodeRow node in fresh)
                _table.Inherit(node.Index, _inherit(node));
            foreach (NodeRow node in fresh)
                _table.SetRoute(node.Index, Route.Ask(_requests.Request, node.Address));

            DecideAndWrite(probe: !fresh.IsEmpty);
            foreach (NeighbourKey key in _table.TakeDoubtfulNeighbours())
                ResolveAgain(key);
        }

        _taken = nodes;
    }

    /// <summary>Sets the other replicas. The maps follow before this method returns, as far as the kernel knows the neighbours.</summary>
    public void SetReplicas(OtherReplicas replicas)
    {
        if (replicas == _takenReplicas)
            return;
        lock (_gate)
        {
            _table.Replicas = replicas;
            DecideAndWrite(probe: true);
        }

        _takenReplicas = replicas;
    }

    /// <summary>Sets <see cref="NextHopTable.LocalIfindex"/>. The map follows before this method returns.</summary>
    public void SetLocalIfindex(int? ifindex)
    {
        lock (_gate)
        {
            _table.LocalIfindex = ifindex;
            if (_table.Nodes.Any())
                DecideAndWrite(probe: false);
        }
    }

    /// <summary>Sets changed source addresses. The next hops follow within moments.</summary>
    public void SetSources(NatSources sources)
    {
        lock (_gate)
            _table.SetSources(sources);
        _signal.Set();
    }

    public void Dispose()
    {
        if (_isStopping)
            return;
        _isStopping = true;
        _signal.Set();
        if (_thread.IsAlive)
            _thread.Join();
        _signal.Dispose();
        _requests.Dispose();
        _notifications.Dispose();
    }

    /// <summary>Compares by reference: an unchanged row is the same object in the next table.</summary>
    private static bool AreSame(ImmutableArray<NodeRow> one, ImmutableArray<NodeRow> other)
    {
        if (one.Length != other.Length)
            return false;
        for (int i = 0; i < one.Length; i++)
        {
            if (!ReferenceEquals(one[i], other[i]))
                return false;
        }

        return true;
    }

    /// <summary>A pass visits all nodes and interfaces. If they are many, the notifications of a pause share the next one.</summary>
    internal static TimeSpan RestAfter(TimeSpan pass) =>
        TimeSpan.FromMilliseconds(pass.TotalMilliseconds < 3 ? 0 : Math.Min(9 * pass.TotalMilliseconds, 500));

    private void Run()
    {
        long read = _time.GetTimestamp(), probed = read, hostChecked = read;
        TimeSpan lastRest = TimeSpan.Zero;
        while (!_isStopping)
        {
            try
            {
                // Other periodic work is not more frequent, and shares this wake-up.
                bool heard = Hear(HostInterval - _time.GetElapsedTime(hostChecked), out bool overrun);
                long begun = _time.GetTimestamp();
                NetworkSnapshot? network;
                lock (_gate)
                {
                    if (overrun || !_whole || _time.GetElapsedTime(read) >= ProbeInterval)
                    {
                        ReadAll();
                        read = _time.GetTimestamp();
                    }

                    // A dead node is probed every second, which must not delay the others.
                    bool probe = _time.GetElapsedTime(probed) >= (_table.HasUnresolved ? UnresolvedInterval : ProbeInterval);
                    bool changed = heard || _table.RoutesChanged;
                    if (_table.RoutesChanged)
                        ReadRoutes();
                    if (changed || probe)
                        DecideAndWrite(probe);

                    if (probe)
                        probed = _time.GetTimestamp();
                    network = _table.TakeNetwork();
                }

                if (network is not null)
                    _networkChanged(network);
                // A single slow pass may have waited for the lock or for a processor.
                TimeSpan earned = heard || overrun ? RestAfter(_time.GetElapsedTime(begun)) : TimeSpan.Zero;
                TimeSpan rest = earned < lastRest ? earned : lastRest;
                lastRest = earned;
                if (_filtersChanged || _time.GetElapsedTime(hostChecked) >= HostInterval)
                {
                    _filtersChanged = false;
                    hostChecked = _time.GetTimestamp();
                    CheckHost();
                }

                _failure = null;
                if (rest > TimeSpan.Zero && !_isStopping)
                    _signal.Wait((long)rest.TotalMilliseconds);
            }
            catch (Exception e) when (e is BpfException or DataPlaneException)
            {
                _failure = $"changes of this machine's network cannot be read, retrying every second: {e.Message}";
                lock (_gate)
                    _whole = false;
                if (!_isStopping)
                    _signal.Wait((long)UnresolvedInterval.TotalMilliseconds);
            }
        }
    }

    /// <summary>
    /// Reads all pending notifications, so that they are processed together. This is also necessary after an overrun: the kernel reports it
    /// only once, and drops further notifications until the earlier ones are read.
    /// </summary>
    private bool Hear(TimeSpan timeout, out bool overrun)
    {
        bool heard = _notifications.Wait(timeout, _signal, ApplyMessage, out overrun);
        for (int i = 0; heard && i < HeardMax && _notifications.Wait(TimeSpan.Zero, _signal, ApplyMessage, out bool another); i++)
            overrun |= another;
        return heard;
    }

    private void ApplyMessage(in NetlinkMessage message)
    {
        _filtersChanged |= message.Type is NetlinkType.DeleteFilter or NetlinkType.DeleteQdisc;
        lock (_gate)
            _table.ApplyMessage(in message);
    }

    private void ReadAll()
    {
        _whole = false;
        _table.Clear();
        _requests.Request(NetlinkRequests.DumpLinks(), _table.ApplyMessage, "list the network interfaces");
        _requests.Request(NetlinkRequests.DumpAddresses(), _table.ApplyMessage, "list the addresses of the network interfaces");
        _requests.Request(NetlinkRequests.DumpNeighbours(), _table.ApplyMessage, "list the neighbours");
        _whole = true;
    }

    private void ReadRoutes()
    {
        foreach (NodeRow node in _table.Nodes.ToArray())
            _table.SetRoute(node.Index, Route.Ask(_requests.Request, node.Address));
        _table.RoutesRead();
    }

    private void DecideAndWrite(bool probe)
    {
        if (!_whole)
            ReadAll();
        (ImmutableArray<(NodeIndex Node, GaleNextHop Value)> changed, ImmutableArray<NeighbourKey> probes) = _table.Decide(
            (long)_time.GetElapsedTime(0).TotalMilliseconds);
        if (!changed.IsEmpty)
        {
            _write(changed);
            foreach ((NodeIndex node, GaleNextHop value) in changed)
                _table.Written(node, value);
        }

        if (_table.Senders is { } senders && _writtenSenders?.IsSame(senders) != true)
        {
            WriteSenders(senders);
            _writtenSenders = senders;
        }

        _status = _table.Snapshot();
        if (!probe)
            return;
        foreach (NeighbourKey key in probes)
            Probe(key);
    }

    /// <summary>Makes the kernel ask all machines for an address. Forwarded packets keep their next hop meanwhile.</summary>
    private void ResolveAgain(NeighbourKey key)
    {
        try
        {
            _requests.Request(NetlinkRequests.DeleteNeighbour(key), (in NetlinkMessage _) => { }, $"forget the neighbour {key.Address}");
        }
        catch (BpfException e) when (e.Errno is Errno.ENOENT or Errno.ENODEV)
        {
            // The entry or its interface has just been removed.
        }

        Probe(key);
    }

    private void Probe(NeighbourKey key)
    {
        try
        {
            _requests.Request(NetlinkRequests.UseNeighbour(key), (in NetlinkMessage _) => { }, $"resolve {key.Address}");
        }
        catch (BpfException)
        {
            // The interface was removed, or the neighbour table is full. Continue with the other nodes. The status names this node, and the
            // next round tries again.
            return;
        }
    }
}
