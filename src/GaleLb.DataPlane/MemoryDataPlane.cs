using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane;

/// <summary>
/// A data plane without a kernel, for witnesses, <c>xdp_mode = "off"</c> and tests. It keeps the content of the maps, but forwards
/// nothing.
/// </summary>
public sealed class MemoryDataPlane(DataPlaneOptions options, TimeProvider time) : IDataPlane
{
    /// <summary>Nothing here follows the network, so addresses are simply read again.</summary>
    private static readonly TimeSpan NetworkInterval = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly List<ITimer> _networkTimers = [];
    private ForwardingTable? _table;
    private volatile bool _isShared = options.SharedMachines;
    private bool _disposed;

    /// <summary>The content that the kernel's maps would have.</summary>
    public MapImage Image { get; } = new();

    public DataPlaneStatus Status
    {
        get
        {
            lock (_gate)
            {
                if (options.IsWitness)
                    return new DataPlaneStatus(Attached: false, XdpMode.Off, [], _table?.Index, _table?.Digest, [], []);
                InterfaceStatus privateSide = new(options.PrivateInterface, 0, InterfaceRole.Private, XdpMode.Off, Attached: false);
                ImmutableArray<InterfaceStatus> interfaces = privateSide.Behind(
                    options.PublicInterfaces.Select(name => privateSide with { Name = name, Role = InterfaceRole.Public }));
                return new DataPlaneStatus(
                    Attached: false, XdpMode.Off, interfaces, _table?.Index, _table?.Digest,
                    [.. (_table?.Nodes ?? []).Present().Select(
                        n => new NextHopStatus(n.Index, n.Name, Resolved: false, "xdp_mode is off"))],
                    [new(WarningKind.Remark, "xdp_mode is off: this replica forwards no packets")])
                {
                    IsMachineShared = _isShared,
                };
            }
        }
    }

    public ImmutableArray<IPAddress> SelfAddresses =>
        options.SelfAddresses.IsEmpty ? [IPAddress.Loopback] : options.SelfAddresses;

    /// <summary>Never completes.</summary>
    public Task<string> Fatal { get; } = new TaskCompletionSource<string>().Task;

    public void WhenNetworkChanged(Action changed)
    {
        lock (_gate)
            _networkTimers.Add(time.CreateTimer(_ => changed(), null, NetworkInterval, NetworkInterval));
    }

    public void ShareMachine(bool isShared) => _isShared = isShared;

    public void RefuseOtherPortsByDefault(bool refuses)
    {
        // Without packet programs, no address is added.
    }

    public ApplyResult Apply(ForwardingTable table)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            long started = time.GetTimestamp();
            try
            {
                long now = (long)time.GetElapsedTime(0, started).TotalMilliseconds;
                ImmutableArray<MapOperation> plan = Planner.Plan(Image, table, new LocalBinding(SelfAddresses), now, graceMs: 0);
                foreach (MapOperation operation in plan)
                    Image.Record(operation, now);
                _table = table;
                return new ApplyResult(table.Index, table.Digest, plan.Length, time.GetElapsedTime(started));
            }
            catch (PlanException e)
            {
                throw new DataPlaneException($"table {table.Index.Value} could not be applied: {e.Message}", e);
            }
        }
    }

    public Counters ReadCounters()
    {
        lock (_gate)
        {
            TrafficCounter none = new(0, 0, 0, 0, 0, 0);
            return new Counters(
                [.. Enum.GetValues<GaleReason>().Select(r => new ReasonCounter(SnakeCase.Of(r), 0, 0))],
                [.. (_table?.Nodes ?? []).Present().Select(
                    n => new NodeCounter(n.Index, n.Name, none) { Open = n.MaxConnections > 0 ? 0 : null })],
                [.. (_table?.Services ?? []).Select(s => new ServiceCounter(s.Id, s.Name, none))],
                default);
        }
    }

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => ReadCounters().Services;

    public BlockCounter ReadBlock(ClientPrefix prefix) => default;

    public ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit) => [];

    public PacketDecision? Explain(Protocol protocol, IPEndPoint client, IPEndPoint service, bool opening) => null;

    public IPacketTrace? TryTrace(PacketFilter wanted) => throw new DataPlaneException(
        $"{(options.IsWitness ? "this replica is a witness" : "xdp_mode is off")}: there are no packets to trace");

    public FlowRow? FindFlow(Protocol protocol, IPEndPoint client, IPEndPoint service) => null;

    public void ConfirmControl()
    {
    }

    public void AdmitWriters(TimeSpan? time)
    {
    }

    public bool TakesNewFlows { get; private set; } = true;

    public void RefuseNewFlows(bool on) => TakesNewFlows = !on;

    /// <summary>The leases that were last applied.</summary>
    public IReadOnlyCollection<ServiceAddressLease> Leases { get; private set; } = [];

    public TimeSpan LeaseClock => time.GetElapsedTime(0);

    public bool CanHoldAddresses => !options.IsWitness;

    public State.Addresses.PublicNetworks? ReadPublicNetworks(bool evenOne) => null;

    /// <summary>The same for routed addresses.</summary>
    public IReadOnlyCollection<ServiceAddressLease> Routed { get; private set; } = [];

    public ImmutableArray<IPAddress> HeldAddresses =>
        [.. Leases.Concat(Routed).Where(l => l.Until > LeaseClock).Select(l => l.Address)];

    public ImmutableArray<IPAddress> HoldAddresses(IReadOnlyList<ServiceAddressLease> leases)
    {
        Leases = leases;
        return [];
    }

    public void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases) => Routed = leases;

    /// <summary>Whether <see cref="ExpectCopies"/> was called.</summary>
    public bool ExpectsCopies { get; set; }

    public void ExpectCopies() => ExpectsCopies = true;

    /// <summary>When <see cref="PauseResets"/> was last called, on the <see cref="LeaseClock"/>.</summary>
    public TimeSpan? ResetsPausedAt { get; private set; }

    public void PauseResets() => ResetsPausedAt = LeaseClock;

    public Netlink.BgpSockets ReadBgpSockets() => new(Listens: false, Connections: 0);

    public bool IsAttached => Status.Attached;

    public bool IsOwnAddress(IPAddress address) => SelfAddresses.Contains(address);

    public ImmutableArray<SourceAddressPorts> SourcePorts => [];

    public int CountSourcePorts(NodeIndex node) => 0;

    public void SetReplicaSource(Func<OtherReplicas> read)
    {
    }

    public string? L2Obstacle => null;

    public ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence) => [];

    public IPathObserver? Paths => null;

    public IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes) =>
        ImmutableDictionary<string, NodeActivity>.Empty;

    public IReadOnlySet<IPAddress> FindUsedSources() => ImmutableHashSet<IPAddress>.Empty;

    public FlowCensus CountFlows(FlowFilter filter, int clientsMax) => FlowCensus.Empty;

    public IReadOnlyDictionary<string, long> CountDirectConnections() => ImmutableDictionary<string, long>.Empty;

    public long EndFlows(FlowFilter filter) => 0;

    public ImmutableArray<long> EndOldestFlows(FlowFilter filter, IReadOnlyList<FlowQuota> quotas) => [.. quotas.Select(_ => 0L)];

    public IConnectionRecords? ConnectionRecords => null;

    public IIdleFlows? Idle => null;

    public IFlowCopier? Copier => null;

    public IDirectCopier? DirectCopier => null;

    public KeptClient? FindClient(string service, IPAddress client) => null;

    public IPublicObserver? Public => null;

    public string? FenceFloating() => null;

    public ImmutableArray<AddressConflict> AddressConflicts => [];

    public void Stop() => Dispose();

    public void Dispose()
    {
        lock (_gate)
        {
            _disposed = true;
            _networkTimers.ForEach(timer => timer.Dispose());
        }
    }
}
