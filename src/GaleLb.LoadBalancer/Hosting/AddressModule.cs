using System.Collections.Immutable;
using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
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

    private static readonly TimeSpan StandInInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>A replica that stands back needs two rounds of fitness and an introduction to notice that this one stops.</summary>
    private static readonly TimeSpan StandInTime = TimeSpan.FromSeconds(3);

    private readonly ReplicaContext _context;
    private readonly ClusterModule _cluster;
    private readonly DataPlaneModule _plane;
    private readonly TimeProvider _time;
    private readonly AddressHolder? _holder;
    private readonly AddressAnnouncer? _announcer;
    private readonly BgpSessionMonitor? _sessions;
    private readonly ServingMonitor _serving;
    private readonly WithdrawalLeader _withdrawals;
    private readonly RemovedSources _removed;
    private readonly ProgramLink? _programs;
    private readonly FloatingChecker? _checker;
    private readonly CopyFlusher _flusher;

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

        _serving = new ServingMonitor(
            CreateSetup(), replica, store, plane.Tables, network, dataPlane, fitness, _time, context.Log<ServingMonitor>())
        {
            Paths = paths,
            Public = dataPlane.Public,
            Floating = Floating,
            ReadLocal = ReadLocalFacts,
        };

        // The replica that leads need not be one that holds or announces addresses.
        Leader = new AddressLeader(replica, store, cluster.Proposer, fitness, _time, context.Log<AddressLeader>());
        _withdrawals = new WithdrawalLeader(replica, store, cluster.Proposer, _time, context.Log<WithdrawalLeader>());
        _removed = new RemovedSources(
            replica, store, cluster.Proposer, cluster.Connections, network.Directory, _time, context.Log<RemovedSources>());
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
            _announcer = new AddressAnnouncer(dataPlane, fitness, _flusher, forwardAfterStop, _time, context.Log<AddressAnnouncer>());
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
        new PeriodicWork?[] { _serving, _withdrawals, _removed, _flusher.Sender, _holder, _sessions, _announcer, Idle, _programs, _checker }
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
        bool serves = Fitness.Own.TakesAddresses;
        _serving.NoteStop();
        for (long since = _time.GetTimestamp(); serves && AwaitsStandIn() && _time.GetElapsedTime(since) < StandInTime;)
            await Task.Delay(StandInInterval, _time);
        // Until routers send all clients elsewhere, new connections come here. The other replicas need them at once.
        if (_announcer is not null)
            await _flusher.FlushUntilAsync(_announcer.StopAsync());
        if (_holder is not null)
            await _holder.HandOverAsync(timeout);
        await StopSendingAsync();
    }

    /// <summary>Ends the questions to the data plane, before that stops. The other replicas keep the last report.</summary>
    public ValueTask StopObservingAsync() => _serving.DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        await _withdrawals.DisposeAsync();
        await _removed.DisposeAsync();
        await _serving.DisposeAsync();
        foreach (PeriodicWork part in new PeriodicWork?[] { _holder, _sessions, _announcer, _checker, _programs }.OfType<PeriodicWork>())
            await part.DisposeAsync();
        await StopSendingAsync();
    }

    private FlowReceiver? CreateReceiver()
    {
        IDataPlane dataPlane = _plane.DataPlane;
        if (dataPlane.Copier is null && dataPlane.DirectCopier is null)
            return null;
        return new FlowReceiver(dataPlane.Copier ?? NoNatFlows.Instance, _context.Network, _time, _context.Log<FlowReceiver>())
        {
            Direct = dataPlane.DirectCopier,
            RoutesChange = dataPlane.ExpectCopies,
            SilenceExtension = _plane.Options.FailoverTime.Extension,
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
            replica, _context.Store, Leader, Heartbeats, _context.Network, _plane.DataPlane, _context.Facts.Fitness, _flusher,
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
        LatestFitness latest = _context.Facts.Fitness;
        findings.AddWarnings(() => latest.Decision.IsLastResort ? [new Finding(FindingCode.DrainOverridden, LastResort)] : []);
        findings.AddWarnings(FindAddressFaults);
        findings.Add(() => Idle?.Findings ?? []);
        findings.Add(() => AddressFindings.OfRoutes(latest.View, latest.Decision));
        findings.Add(() => UnservedAddresses.Find(
            _context.Store.State, _context.Facts.Findings.View, hasLog: !_context.Replica.Status.DirectoryEmpty, Leader.MayBeLeased));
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

    private ServingSetup CreateSetup()
    {
        AddressMode mode = _context.Failover switch
        {
            AddressFailover.Arp => AddressMode.Leased,
            AddressFailover.Bgp => AddressMode.Routed,
            _ => AddressMode.Fixed,
        };
        bool hasSources = _plane.DataPlane.Copier is not null;
        return new ServingSetup(_context.Replica.Self, mode)
        {
            IsWitness = _plane.Options.IsWitness,
            HasSources = hasSources,
            AnnouncesSources = hasSources && _plane.Options.AnnounceSourceAddresses,
            Extension = _plane.Options.FailoverTime.Extension,
        };
    }

    private LocalFacts ReadLocalFacts() => new()
    {
        Obstacle = ReadObstacle(),
        KernelTakesFlows = _plane.DataPlane.TakesNewFlows,
        HasLink = _plane.DataPlane.CanHoldAddresses,
        Sources = ReadSources(),
        IsAnnouncing = _announcer is { IsOffering: true },
        Session = _sessions?.Session ?? BgpSession.Unread,
        Copies = Copies?.Read() ?? new CopyFacts(),
    };

    private string? ReadObstacle()
    {
        ReplicaStatus status = _context.Replica.Status;
        if (status.IsContradicted)
            return "the log of this replica has another history";
        string? refusal = _plane.DataPlane.TakesNewFlows ? null : "this replica refuses new connections";
        return _cluster.Settings.Refusal ?? refusal ?? _plane.Missing(status.Bootstrap);
    }

    private SourceUse ReadSources()
    {
        if (_plane.DataPlane.Copier is not { } copier)
            return SourceUse.Absent;
        ImmutableArray<IPAddress> own = _plane.Options.SourceAddresses;
        if (own.All(source => copier.Sources.Contains(GaleAddress.From(source))))
            return SourceUse.Leased;
        return own.All(_plane.DataPlane.HeldAddresses.Contains) ? SourceUse.Kept : SourceUse.Absent;
    }
}
