using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Connections;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Tracing;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>An in-memory data plane whose flows, decisions and traces are set by a test.</summary>
internal sealed class ScriptedDataPlane(IDataPlane inner) : IDataPlane
{
    public ImmutableArray<FlowRow> Flows { get; set; } = [];

    public IConnectionRecords? ConnectionRecords { get; set; }

    /// <summary>The filter of the last request for flows.</summary>
    public FlowFilter? AskedFor { get; private set; }

    /// <summary>The counters, or null for those of the inner data plane.</summary>
    public Counters? Counted { get; set; }

    /// <summary>Whether the last request for flows or a decision ran on a thread of the thread pool.</summary>
    public bool AskedOnThePool { get; private set; }

    public PacketDecision? Decision { get; set; }

    /// <summary>The packets that a trace returns, one array for each read. When the queue is empty, it returns nothing.</summary>
    public Queue<ImmutableArray<TracedPacket>> Told { get; } = [];

    public PacketFilter? TracedBy { get; private set; }

    public ScriptedTrace? Running { get; private set; }

    public DataPlaneStatus Status => inner.Status;

    public ImmutableArray<IPAddress> SelfAddresses => inner.SelfAddresses;

    /// <summary>The machine's addresses on other interfaces.</summary>
    public HashSet<IPAddress> OtherAddresses { get; } = [];

    public bool IsOwnAddress(IPAddress address) => SelfAddresses.Contains(address) || OtherAddresses.Contains(address);

    public Task<string> Fatal => inner.Fatal;

    public TimeSpan LeaseClock => inner.LeaseClock;

    public bool CanHoldAddresses { get; set; } = inner.CanHoldAddresses;

    public State.Addresses.PublicNetworks? PublicNetworks { get; set; }

    public State.Addresses.PublicNetworks? ReadPublicNetworks(bool evenOne) => PublicNetworks;

    public IFlowCopier? Copier { get; init; }

    public ImmutableArray<IPAddress> HeldAddresses => inner.HeldAddresses;

    public ImmutableArray<IPAddress> HoldAddresses(IReadOnlyList<ServiceAddressLease> leases) => inner.HoldAddresses(leases);

    public void ExpectCopies() => inner.ExpectCopies();

    public void PauseResets() => inner.PauseResets();

    public Func<BgpSockets>? Bgp { get; set; }

    public BgpSockets ReadBgpSockets() => Bgp?.Invoke() ?? inner.ReadBgpSockets();

    public void RouteAddresses(IReadOnlyCollection<ServiceAddressLease> leases) => inner.RouteAddresses(leases);

    /// <summary>Whether the machine was shared when the last table came.</summary>
    public bool WasSharedAtApply { get; private set; }

    public void ShareMachine(bool isShared) => inner.ShareMachine(isShared);

    /// <summary>The last argument of <see cref="RefuseOtherPortsByDefault"/>; null before the first call.</summary>
    public bool? RefusesOtherPortsByDefault { get; private set; }

    public void RefuseOtherPortsByDefault(bool refuses) => RefusesOtherPortsByDefault = refuses;

    public ApplyResult Apply(ForwardingTable table)
    {
        WasSharedAtApply = inner.Status.IsMachineShared;
        return inner.Apply(table);
    }

    /// <summary>Whether the maps are closed, as while the replica stops.</summary>
    public bool IsClosed { get; set; }

    public Counters ReadCounters() => IsClosed ? throw new ObjectDisposedException("BpfFd") : Counted ?? inner.ReadCounters();

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => inner.ReadServiceCounters();

    public Dictionary<ClientPrefix, BlockCounter> Dropped { get; } = [];

    public BlockCounter ReadBlock(ClientPrefix prefix) => Dropped.GetValueOrDefault(prefix, inner.ReadBlock(prefix));

    public ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit)
    {
        AskedFor = filter;
        AskedOnThePool = Thread.CurrentThread.IsThreadPoolThread;
        return [.. Flows.Take(limit)];
    }

    /// <summary>The result of counting flows, whatever the filter is.</summary>
    public FlowCensus Census { get; set; } = FlowCensus.Empty;

    /// <summary>The filters of the requests to end flows. Each one ends three.</summary>
    public List<FlowFilter> Ended { get; } = [];

    public Dictionary<string, long> Direct { get; } = [];

    public IReadOnlyDictionary<string, long> CountDirectConnections() => Direct;

    /// <summary>Runs during each pass over the flow table.</summary>
    public Action Counting { get; set; } = () => { };

    public FlowCensus CountFlows(FlowFilter filter, int clientsMax)
    {
        Counting();
        AskedFor = filter;
        return Census;
    }

    public long EndFlows(FlowFilter filter)
    {
        Ended.Add(filter);
        return 3;
    }

    /// <summary>The quotas of the requests to end the oldest flows. All of them are met.</summary>
    public List<FlowQuota> EndedOldest { get; } = [];

    public ImmutableArray<long> EndOldestFlows(FlowFilter filter, IReadOnlyList<FlowQuota> quotas)
    {
        AskedFor = filter;
        EndedOldest.AddRange(quotas);
        return [.. quotas.Select(quota => quota.Count)];
    }

    public int CountSourcePorts(NodeIndex node) => 1000;

    public FlowRow? FindFlow(Protocol protocol, IPEndPoint client, IPEndPoint service) =>
        Flows.FirstOrDefault(f => f.Protocol == protocol && f.Client.Equals(client) && f.Service.Equals(service));

    public PacketDecision? Explain(Protocol protocol, IPEndPoint client, IPEndPoint service, bool opening)
    {
        AskedOnThePool = Thread.CurrentThread.IsThreadPoolThread;
        return Decision;
    }

    public IPacketTrace? TryTrace(PacketFilter wanted)
    {
        if (Running is { Ended: false })
            return null;
        TracedBy = wanted;
        return Running = new ScriptedTrace(Told);
    }

    /// <summary>How often the timeout of dead_man was restarted.</summary>
    public int Confirmations { get; private set; }

    public void ConfirmControl() => Confirmations++;

    /// <summary>The arguments of <see cref="AdmitWriters"/>, in order.</summary>
    public System.Collections.Concurrent.ConcurrentQueue<TimeSpan?> Admissions { get; } = [];

    public void AdmitWriters(TimeSpan? time) => Admissions.Enqueue(time);

    public bool TakesNewFlows => inner.TakesNewFlows;

    public void RefuseNewFlows(bool on) => inner.RefuseNewFlows(on);

    public bool IsAttached => Status.Attached;

    public ImmutableArray<SourceAddressPorts> SourcePorts => [];

    public void WhenNetworkChanged(Action changed)
    {
    }

    public void SetReplicaSource(Func<OtherReplicas> read)
    {
    }

    public string? L2Obstacle => null;

    public ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence) => [];

    public IPathObserver? Paths => null;

    public IReadOnlyDictionary<string, NodeActivity> ReadActivity(IReadOnlySet<string> nodes) =>
        ImmutableDictionary<string, NodeActivity>.Empty;

    public HashSet<IPAddress> UsedSources { get; } = [];

    public IReadOnlySet<IPAddress> FindUsedSources() => UsedSources;

    public IIdleFlows? Idle => null;

    public IDirectCopier? DirectCopier => null;

    public KeptClient? FindClient(string service, IPAddress client) => null;

    public IPublicObserver? Public { get; init; }

    public string? FenceFloating() => null;

    public ImmutableArray<AddressConflict> AddressConflicts => [];

    public void Stop() => inner.Stop();

    public void Dispose() => inner.Dispose();

    internal sealed class ScriptedTrace(Queue<ImmutableArray<TracedPacket>> told) : IPacketTrace
    {
        private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Ended => _ended.Task.IsCompleted;

        /// <summary>Completes when the trace is disposed.</summary>
        public Task Ending => _ended.Task;

        public ulong Lost => 3;

        public ImmutableArray<TracedPacket> Take() => told.TryDequeue(out ImmutableArray<TracedPacket> next) ? next : [];

        public void Dispose() => _ended.TrySetResult();
    }
}
