using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Forwards packets in the kernel. The programs are attached to interfaces of this network namespace; the maps are pinned in a BPF file
/// system. This class builds the parts and passes each call to one of them. Tables reach the maps in <see cref="TableWriter"/>.
/// </summary>
/// <remarks>
/// <see cref="DataPlaneState"/> lists the phases. A thread that needs several locks takes them in this order:
/// <list type="number">
/// <item>The lock of a running <see cref="KernelTrace"/>.</item>
/// <item>The main lock, <see cref="DataPlaneState.Gate"/>.</item>
/// <item>The lock inside a part, such as <see cref="NextHopMonitor"/> or <see cref="DeadMan"/>.</item>
/// </list>
/// Probes, <see cref="Explain"/> and the renewals of leases and of dead_man never wait for the main lock.
/// </remarks>
public sealed partial class KernelDataPlane : IDataPlane
{
    private readonly KernelSetup _setup;
    private readonly DataPlaneState _state = new();
    private readonly ImmutableArray<DataPlaneWarning> _startWarnings;

    // Tables and addresses
    private readonly TableWriter _tables;
    private readonly DeadMan _deadMan;
    private readonly NextHopMonitor _nextHops;
    private readonly ReplicaSource _replicas;
    private readonly LocalAddresses _local;
    private readonly LeasedAddresses _leased;

    /// <summary>The service addresses in the last table of the earlier process.</summary>
    private readonly ImmutableArray<IPAddress> _formerAddresses;

    // This machine
    private readonly Attachments _attachments;
    private readonly MachineAttachments _machine;
    private readonly NetlinkSocket _machineRequests;
    private readonly LinkWriter _linkWriter;
    private readonly NetworkUpdater _network;
    private readonly HostMonitor _host;
    private readonly StrayClientMonitor _strays;
    private readonly OtherPorts _otherPorts;
    private readonly XdpBypass _bypass;

    // Flows
    private readonly FlowReader _flows;
    private readonly FlowSweeper _sweeper;
    private readonly FlowEnder _ender;
    private readonly CookiePrompter _prompter;
    private readonly FlowCopier? _copier;
    private readonly DirectFlowTracker _direct;
    private readonly DirectCopier _directCopier;
    private readonly KernelRecords _records;
    private readonly SourcePortReader _ports;

    // Diagnostics
    private readonly KernelCounters _counters;
    private readonly BpfMappedArray _silenceMemory;
    private readonly RedirectErrors? _redirectErrors;
    private readonly PathSockets _sockets;
    private readonly PacketTracer _tracer;
    private readonly LocalTrafficStatus _localTraffic;

    public IPathObserver Paths { get; }

    public IPublicObserver Public { get; }

    public IIdleFlows Idle { get; }

    public IConnectionRecords ConnectionRecords => _records;

    public IFlowCopier? Copier => _copier;

    public IDirectCopier DirectCopier => _directCopier;

    public string? L2Obstacle => _setup.Links.L2Obstacle;

    public Task<string> Fatal => _state.Fatal;

    public ImmutableArray<IPAddress> SelfAddresses => _local.Binding.SelfAddresses;

    public ImmutableArray<SourceAddressPorts> SourcePorts => _ports.SourcePorts;

    public bool TakesNewFlows => _deadMan.TakesNewFlows;

    public TimeSpan LeaseClock => BootClock.Now;

    public bool CanHoldAddresses => _leased.CanHoldAddresses;

    public ImmutableArray<IPAddress> HeldAddresses => _leased.Held;

    public ImmutableArray<AddressConflict> AddressConflicts => _leased.Moving?.Conflicts ?? [];

    /// <summary>The sweeper, which tests stop so that old flows stay.</summary>
    internal FlowSweeper Sweeper => _sweeper;

    public ApplyResult Apply(ForwardingTable table)
    {
        lock (_state.Gate)
        {
            _state.ThrowIfDisposed();
            if (_state.Table is null)
                _leased.Routed?.Abandon(_formerAddresses.Except(table.Services.Select(row => row.Address).OfType<IPAddress>()));
            return _tables.Apply(table, _local.Binding);
        }
    }

    public void ShareMachine(bool isShared) => _machine.ShareMachine(isShared);

    public void RefuseOtherPortsByDefault(bool refuses) => _otherPorts.RefuseByDefault(refuses);

    public void SetReplicaSource(Func<OtherReplicas> read) => _replicas.Connect(read);

    public void ConfirmControl() => _deadMan.Confirm();

    public void AdmitWriters(TimeSpan? time) => _deadMan.AdmitWriters(time);

    public void RefuseNewFlows(bool on)
    {
        lock (_state.Gate)
        {
            _state.ThrowIfDisposed();
            _deadMan.Refuse(on);
        }

        ConfirmControl();
    }

    public bool IsOwnAddress(IPAddress address) => _local.Binding.IsOwn(address);

    public void WhenNetworkChanged(Action changed) => _network.WhenNetworkChanged(changed);

    public State.Addresses.PublicNetworks? ReadPublicNetworks(bool evenOne) => _leased.Moving?.ReadNetworks(evenOne);

    public ImmutableArray<IPAddress> HoldAddresses(IReadOnlyList<ServiceAddressLease> leases) => _leased.HoldAddresses(leases, _copier);

    public string? FenceFloating() => _machine.FenceFloating();

    public void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases) => _leased.RouteAddresses(leases);

    public void ExpectCopies() => _leased.Moving?.ExpectCopies();

    public void PauseResets() => _leased.Resets.Begin(BootClock.Now);

    public BgpSockets ReadBgpSockets() => BgpSockets.Read();

    public Counters ReadCounters() => _counters.ReadCounters();

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => _counters.ReadServiceCounters();

    public ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence) => _counters.ReadUnansweredNodes(silence);

    public BlockCounter ReadBlock(ClientPrefix prefix) => _counters.ReadBlock(prefix);

    public ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit) => _flows.ListFlows(filter, limit);

    public FlowCensus CountFlows(FlowFilter filter, int clientsMax) => _flows.CountFlows(filter, clientsMax);

    public FlowRow? FindFlow(Protocol protocol, IPEndPoint client, IPEndPoint service) => _flows.FindFlow(protocol, client, service);

    public IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes) => _flows.ReadActivity(nodes);

    public IReadOnlySet<IPAddress> FindUsedSources() => _flows.FindUsedSources();

    public IReadOnlyDictionary<string, long> CountDirectConnections() => _direct.CountDirectConnections();

    public KeptClient? FindClient(string service, IPAddress client) => _direct.FindClient(service, client);

    public int CountSourcePorts(NodeIndex node) => _ports.CountSourcePorts(node);

    public long EndFlows(FlowFilter filter) => Disconnect(() => _ender.End(filter));

    public ImmutableArray<long> EndOldestFlows(FlowFilter filter, IReadOnlyList<FlowQuota> quotas) => Disconnect<ImmutableArray<long>>(
        () => quotas.Count == 0 ? [] : [.. _flows.FindOldest(filter, quotas).Select(found => found.LongCount(one => _ender.TryEnd(one)))]);

    private T Disconnect<T>(Func<T> end)
    {
        try
        {
            _records.NoteDisconnect();
            return end();
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"connections could not be ended: {e.Message}", e);
        }
    }

    public PacketDecision? Explain(Protocol protocol, IPEndPoint client, IPEndPoint service, bool opening) =>
        _tracer.Explain(protocol, client, service, opening);

    public IPacketTrace? TryTrace(PacketFilter wanted) => _tracer.TryTrace(wanted);
}
