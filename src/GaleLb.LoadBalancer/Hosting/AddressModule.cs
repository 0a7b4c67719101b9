using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Programs;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Log;
using GaleAddress = GaleLb.DataPlane.Layout.GaleAddress;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>
/// Service addresses that move between replicas or are routed to all of them: grants leases as the leader, and holds or announces addresses
/// if the configuration says so.
/// </summary>
internal sealed class AddressModule : IAsyncDisposable
{
    private const string LastResort = "this replica is drained, but goes on serving, because no replica that is not drained is ready";

    private static readonly TimeSpan ReadinessInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>A replica that stands back needs two rounds of fitness and an introduction to notice that this one stops.</summary>
    private static readonly TimeSpan StandInTime = TimeSpan.FromSeconds(3);

    private readonly ReplicaContext _context;
    private readonly ClusterModule _cluster;
    private readonly DataPlaneModule _plane;
    private readonly TimeProvider _time;
    private readonly AddressHolder? _holder;
    private readonly AddressAnnouncer? _announcer;
    private readonly BgpSessionMonitor? _sessions;
    private readonly DefaultRouteWait? _routeWait;
    private readonly FitnessMonitor _fitness;
    private readonly WithdrawalLeader _withdrawals;
    private readonly ProgramLink? _programs;
    private readonly FloatingChecker? _checker;
    private readonly CopyFlusher _flusher;
    private volatile Readout? _ready;
    private volatile bool _canRoute;
    private volatile bool _isStopping;

    /// <param name="paths">Null if this replica watches no paths.</param>
    public AddressModule(ReplicaContext context, DataPlaneModule plane, ClusterModule cluster, IPathReach? paths)
    {
        (_context, _cluster, _plane, _time) = (context, cluster, plane, context.Time);
        (IReplica replica, StateStore store, PeerNetwork network) = (context.Replica, context.Store, context.Network);
        IDataPlane dataPlane = plane.DataPlane;
        LatestFitness fitness = context.Facts.Fitness;
        dataPlane.SetReplicaSource(
            () => ReplicaMachines.Of(replica.Status.Membership, replica.Self, network.Directory, context.Environment.Machine.View));

        if (context.Failover == AddressFailover.Arp && !plane.Options.IsWitness)
        {
            IPAddress own = context.Identity.Endpoint.Address;
            Floating = new FloatingHolder(own, store, () => dataPlane.LeaseClock, context.Log<FloatingHolder>());
            _programs = new ProgramLink(Floating, ProgramConnection.DefaultDirectory, _time, context.Log<ProgramLink>());
            CheckRunner checks = new(new CheckSecrets(context.File.Started.Security.SecretsDirectory), _time);
            _checker = new FloatingChecker(Floating, store, dataPlane, checks, _programs, own, _time, context.Log<FloatingChecker>());
        }

        if (context.Failover == AddressFailover.Bgp && paths is not null && dataPlane.Public is { } observer)
            paths = _routeWait = new DefaultRouteWait(paths, observer, store, _time);
        _fitness = new FitnessMonitor(
            replica, store, plane.Tables, network, dataPlane, paths, Floating, TakesClients, fitness, _time, context.Log<FitnessMonitor>());

        // The replica that leads need not be one that holds or announces addresses.
        Leader = new AddressLeader(replica, store, cluster.Proposer, fitness, _time, context.Log<AddressLeader>());
        _withdrawals = new WithdrawalLeader(replica, store, cluster.Proposer, _time, context.Log<WithdrawalLeader>());
        Heartbeats = new LeaseHeartbeats(Leader, () => dataPlane.LeaseClock);
        network.Leaving += Heartbeats.Leaving;

        Copies = CreateReceiver();
        _flusher = new CopyFlusher(Copies is null ? null : CreateSender(Copies), _time);
        Idle = dataPlane.Idle is { } idle ? CreateIdleEnder(idle) : null;

        if (context.Failover == AddressFailover.Bgp && !plane.Options.IsWitness)
        {
            _sessions = new BgpSessionMonitor(dataPlane, _time, context.Log<BgpSessionMonitor>());
            // Without its source addresses, this replica opens no connections. Others take them over when it stops.
            TimeSpan forwardAfterStop = dataPlane.Copier is null ? plane.Options.ForwardAfterStop : TimeSpan.Zero;
            _announcer = new AddressAnnouncer(
                replica.Self, store, dataPlane, fitness, _flusher, CanRoute, forwardAfterStop, _time, context.Log<AddressAnnouncer>());
        }

        bool onlyAnnounces = _announcer is not null && dataPlane.Copier is null;
        if (context.Failover != AddressFailover.None && !onlyAnnounces)
        {
            _holder = CreateHolder();
            Heartbeats.Renewed += _holder.RunNow;
        }

        AddFindings(context.Facts.Sources);
    }

    /// <inheritdoc cref="AddressHolder.Floating"/>
    public FloatingHolder? Floating { get; }

    public AddressLeader Leader { get; }

    public LeaseHeartbeats Heartbeats { get; }

    /// <summary>Takes copies of other replicas' connections; null if they are not copied.</summary>
    public FlowReceiver? Copies { get; }

    /// <summary>Null if this replica forwards no packets.</summary>
    public IdleConnectionEnder? Idle { get; }

    /// <summary>The parts that the configuration needs, in the order of their start.</summary>
    internal IEnumerable<PeriodicWork> Parts =>
        new PeriodicWork?[] { _fitness, _withdrawals, _flusher.Sender, _holder, _sessions, _announcer, Idle, _programs, _checker }
            .OfType<PeriodicWork>();

    private FitnessView Fitness => _context.Facts.Fitness.View;

    public void Start()
    {
        _holder?.WakeOnAssignments();
        foreach (PeriodicWork part in Parts)
            part.Start();
    }

    /// <summary>Lets others take the addresses of this replica over, before it stops.</summary>
    public async Task HandOverAsync(TimeSpan timeout)
    {
        bool serves = TakesClients();
        _isStopping = true;
        for (long since = _time.GetTimestamp(); serves && AwaitsStandIn() && _time.GetElapsedTime(since) < StandInTime;)
            await Task.Delay(ReadinessInterval, _time);
        // Until routers send all clients elsewhere, new connections come here. The other replicas need them at once.
        if (_announcer is not null)
            await _flusher.FlushUntilAsync(_announcer.StopAsync());
        if (_holder is not null)
            await _holder.HandOverAsync(timeout);
        await StopSendingAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _withdrawals.DisposeAsync();
        await _fitness.DisposeAsync();
        foreach (PeriodicWork part in new PeriodicWork?[] { _holder, _sessions, _announcer, _checker, _programs }.OfType<PeriodicWork>())
            await part.DisposeAsync();
        await StopSendingAsync();
    }

    private FlowReceiver? CreateReceiver()
    {
        IDataPlane dataPlane = _plane.DataPlane;
        if (dataPlane.Copier is null && dataPlane.DirectCopier is null)
            return null;
        return new FlowReceiver(
            dataPlane.Copier ?? NoNatFlows.Instance, _context.Network, _context.Replica, _time, _context.Log<FlowReceiver>())
        {
            Direct = dataPlane.DirectCopier,
            RoutesChange = dataPlane.ExpectCopies,
            SilenceExtension = _plane.Options.FailoverTime.Extension,
            // A firewall that rejects looks like a stop. A majority then ends the routes here by claiming the source addresses,
            // and this replica needs its copies before it returns. No claim arrives for addresses that move by BGP.
            OutlastsStoppedReplicas = () => _canRoute && !_plane.Options.AnnounceSourceAddresses,
        };
    }

    private FlowSender CreateSender(FlowReceiver receiver) => new(
        _plane.DataPlane.Copier ?? NoNatFlows.Instance, [.. _plane.Options.SourceAddresses.Select(GaleAddress.From)], _context.Network,
        _time, _context.Log<FlowSender>())
    {
        HasHeardAll = receiver.HasHeardAll,
        Direct = _plane.DataPlane.DirectCopier,
    };

    private IdleConnectionEnder CreateIdleEnder(IIdleFlows flows) => new(
        flows, () => _plane.DataPlane.Copier is null ? Membership.Empty : _context.Replica.Status.Membership, _context.Network, _time,
        _context.Log<IdleConnectionEnder>())
    {
        UsesArp = _context.Failover == AddressFailover.Arp,
    };

    private AddressHolder CreateHolder()
    {
        IReplica replica = _context.Replica;
        return new AddressHolder(
            replica, _context.Store, Leader, Heartbeats, _context.Network, _plane.DataPlane, _context.Facts.Fitness, _flusher, IsReady,
            _plane.Options.FailoverTime, _time, _context.Log<AddressHolder>())
        {
            Sources = new SourceAddresses(
                replica.Self, _plane.DataPlane.Copier is null ? [] : _plane.Options.SourceAddresses,
                member => replica.Status.Membership.Find(member) is not null, _cluster.Proposer, _time, _context.Log<SourceAddresses>()),
            OnlySources = _context.Failover == AddressFailover.Bgp,
            IsWitness = _plane.Options.IsWitness,
            Floating = Floating,
            MachineToken = _context.Environment.MachineIdentity?.Token ?? 0,
        };
    }

    private void AddFindings(FindingSources findings)
    {
        findings.AddWarnings(() => Fitness.IsLastResort ? [new Finding(FindingCode.DrainOverridden, LastResort)] : []);
        findings.AddWarnings(FindAddressFaults);
        findings.Add(() => Idle?.Findings ?? []);
        findings.Add(() => _routeWait?.Findings ?? []);
        if (Floating is null)
            return;
        findings.Add(Floating.ReadFindings);
        findings.Add(() => AddressFindings.OfMachine(
            _context.Store.State, _context.File.Started.HasSmallFlowTable, _context.Environment.Machine.View));
    }

    private IEnumerable<Finding> FindAddressFaults() => AddressFindings.Find(
        Fitness, _context.Store.State, _plane.DataPlane.AddressConflicts, _holder is null ? null : _plane.Options.FailoverTime,
        mac => _plane.DataPlane.Status.NextHops.FirstOrDefault(hop => hop.Mac?.ToString() == mac)?.Name,
        OldImageAdvice.OfThisReplica(_context.Replica.Status, _context.Network)
            ?? OldImageAdvice.OfAnotherReplica(_context.Network.Directory));

    private bool AwaitsStandIn() => Fitness.AwaitsStandIn(isRouted: _announcer is not null);

    /// <summary>Stops the parts that read flows, before the data plane ends.</summary>
    private async Task StopSendingAsync()
    {
        if (Idle is not null)
            await Idle.DisposeAsync();
        await _flusher.StopAsync();
    }

    /// <summary>
    /// Whether clients can be routed here. To begin, this replica needs leases for its source addresses. Without a quorum it can go on with
    /// those that it has, but if it was cut off, it may lack copies of new connections.
    /// </summary>
    private bool CanRoute()
    {
        IFlowCopier? copier = _plane.DataPlane.Copier;
        return _canRoute = IsReady() && (copier is null || _plane.Options.SourceAddresses.All(
            source => _canRoute ? _plane.DataPlane.HeldAddresses.Contains(source) : copier.Sources.Contains(GaleAddress.From(source))));
    }

    /// <summary>Whether another replica may leave its clients to this one.</summary>
    private bool TakesClients()
    {
        if (_isStopping || _plane.Options.IsWitness || _sessions is { LacksSession: true })
            return false;
        return _announcer?.IsOffering ?? (_holder is null ? Forwards() : IsReady());
    }

    private bool Forwards()
    {
        ReplicaStatus status = _context.Replica.Status;
        bool isAccepted = _cluster.Settings.Refusal is null && !status.IsContradicted;
        return isAccepted && _plane.DataPlane.TakesNewFlows && _plane.Missing(status.Bootstrap) is null;
    }

    /// <summary>As /readyz, but it needs a link to clients and no vote. Leases are renewed more often than that changes.</summary>
    private bool IsReady()
    {
        if (_ready is { } last && _time.GetElapsedTime(last.At) < ReadinessInterval)
            return last.IsReady;
        bool isReady = Forwards() && _plane.DataPlane.CanHoldAddresses && Copies is not { HasAll: false };
        isReady = Copies?.IsReadyForDirect(isReady) ?? isReady;
        // Just after a start, the last round of fitness may have known no other replica.
        if (isReady && _routeWait is not null)
            isReady = _routeWait.Admits(() => Fitness with { Others = _fitness.ReadOthers() }, _plane.DataPlane.Copier is not null);
        _ready = new Readout(_time.GetTimestamp(), isReady);
        return isReady;
    }

    private sealed record Readout(long At, bool IsReady);
}
