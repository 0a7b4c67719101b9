using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.DataPlane.Copies;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Floating;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Problems;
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
    private static readonly TimeSpan ReadinessInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan FlushInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>A replica that stands back needs two rounds of fitness and an introduction to notice that this one stops.</summary>
    private static readonly TimeSpan StandInTime = TimeSpan.FromSeconds(3);

    private readonly ClusterModule _cluster;
    private readonly DataPlaneModule _plane;
    private readonly TimeProvider _time;
    private readonly AddressHolder? _holder;
    private readonly AddressAnnouncer? _announcer;
    private readonly BgpSessionMonitor? _sessions;
    private readonly FitnessMonitor _fitness;
    private readonly WithdrawalLeader _withdrawals;
    private readonly ProgramLink? _programs;
    private readonly FloatingChecker? _checker;
    private FlowSender? _sender;
    private volatile Readout? _ready;
    private bool _canRoute;
    private volatile bool _isStopping;

    public AddressModule(
        PublicInterfaceOptions options, ClusterModule cluster, DataPlaneModule plane, TimeProvider time, ILoggerFactory logging)
    {
        (_cluster, _plane, _time) = (cluster, plane, time);
        plane.DataPlane.SetReplicaSource(() => ReplicaMachines.Of(
            cluster.Replica.Status.Membership, cluster.Replica.Self, cluster.Network.Directory, cluster.LocalMachine()));
        if (options.Failover == AddressFailover.Arp && !plane.Options.IsWitness)
        {
            System.Net.IPAddress own = cluster.Identity.Endpoint.Address;
            Floating = new FloatingHolder(
                own, () => cluster.Store.State.Floating, () => plane.DataPlane.LeaseClock, logging.CreateLogger<FloatingHolder>());
            _programs = new ProgramLink(Floating, ProgramConnection.DefaultDirectory, time, logging.CreateLogger<ProgramLink>());
            CheckRunner probe = new(new CheckSecrets(cluster.File.Started.Security.SecretsDirectory), time);
            _checker = new FloatingChecker(
                Floating, () => cluster.Store.State.Floating, plane.DataPlane, probe, _programs, own, time,
                logging.CreateLogger<FloatingChecker>());
        }
        _fitness = new FitnessMonitor(
            () => cluster.Replica.Status, () => plane.Tables.View, cluster.Network,
            () => Paths is null ? ReplicaFitness.Unknown.Services : Paths.ReadReach(), TakesClients, time,
            logging.CreateLogger<FitnessMonitor>())
        {
            ReadState = () => cluster.Store.State,
            ReadNetworks = plane.DataPlane.ReadPublicNetworks,
            ReadAccess = () => Paths?.PublicSide?.Access,
            Floating = Floating,
        };
        Leader = new AddressLeader(
            cluster.Replica, cluster.Store, cluster.Proposer, time, logging.CreateLogger<AddressLeader>(), () => Fitness);
        // The replica that leads need not be one that announces addresses.
        _withdrawals = new WithdrawalLeader(
            cluster.Replica, cluster.Store, cluster.Proposer, time, logging.CreateLogger<WithdrawalLeader>());
        IFlowCopier? copier = plane.DataPlane.Copier;
        Heartbeats = new LeaseHeartbeats(Leader, () => plane.DataPlane.LeaseClock);
        cluster.Network.Leaving += Heartbeats.Leaving;
        if (options.Failover == AddressFailover.Bgp && !plane.Options.IsWitness)
        {
            _sessions = new BgpSessionMonitor(plane.DataPlane, time, logging.CreateLogger<BgpSessionMonitor>());
            // Without its source addresses, this replica opens no connections. Others take them over when it stops.
            _announcer = new AddressAnnouncer(
                cluster.Store, plane.DataPlane, CanRoute, copier is null ? plane.Options.ForwardAfterStop : TimeSpan.Zero, time,
                logging.CreateLogger<AddressAnnouncer>())
            {
                Fitness = () => Fitness,
                Self = cluster.Replica.Self,
                FlushUntil = WithdrawAsync,
                TellOthers = () => SendAsync(sender => sender.AnnounceRouteChangeAsync()),
            };
        }
        IDirectCopier? direct = plane.DataPlane.DirectCopier;
        if (copier is not null || direct is not null)
        {
            IFlowCopier nat = copier ?? NoNatFlows.Instance;
            Copies = new FlowReceiver(nat, cluster.Network, time, logging.CreateLogger<FlowReceiver>())
            {
                Direct = direct,
                RoutesChange = plane.DataPlane.ExpectCopies,
                HasLeader = () => cluster.Replica.Status.LeaderContact,
                SilenceExtension = plane.Options.FailoverTime.Extension,
            };
            _sender = new FlowSender(
                nat, [.. plane.Options.SourceAddresses.Select(GaleAddress.From)], cluster.Network, time,
                logging.CreateLogger<FlowSender>())
            {
                HasHeardAll = Copies.HasHeardAll,
                Direct = direct,
            };
        }
        if (plane.DataPlane.Idle is { } idle)
        {
            Idle = new IdleConnectionEnder(
                idle, () => copier is null ? Membership.Empty : cluster.Replica.Status.Membership, cluster.Network, time,
                logging.CreateLogger<IdleConnectionEnder>())
            {
                UsesArp = options.Failover == AddressFailover.Arp,
            };
        }
        bool onlyAnnounces = _announcer is not null && copier is null;
        if (options.Failover == AddressFailover.None || onlyAnnounces)
            return;
        _holder = new AddressHolder(
            cluster.Replica, cluster.Store, Leader, cluster.Network, plane.DataPlane, IsReady, time,
            logging.CreateLogger<AddressHolder>(), plane.Options.FailoverTime)
        {
            Sources = new SourceAddresses(
                cluster.Replica.Self, copier is null ? [] : plane.Options.SourceAddresses,
                member => cluster.Replica.Status.Membership.Find(member) is not null, cluster.Proposer, time,
                logging.CreateLogger<SourceAddresses>()),
            Flush = _sender is null ? null : () => SendAsync(sender => sender.FlushAsync()),
            OnlySources = options.Failover == AddressFailover.Bgp,
            IsWitness = plane.Options.IsWitness,
            Heartbeats = Heartbeats,
            Floating = Floating,
            MachineToken = cluster.OwnMachine?.Token ?? 0,
            Fitness = () => Fitness,
        };
        Heartbeats.Renewed = _holder.RunNow;
        _holder.FollowState();
    }

    /// <summary>Null if this replica watches no paths.</summary>
    public PathWatcher? Paths { get; init; }

    /// <inheritdoc cref="AddressHolder.Floating"/>
    public FloatingHolder? Floating { get; }

    public AddressLeader Leader { get; }

    public LeaseHeartbeats Heartbeats { get; }

    /// <summary>Takes copies of other replicas' connections; null if they are not copied.</summary>
    public FlowReceiver? Copies { get; }

    /// <summary>Null if this replica forwards no packets.</summary>
    public IdleConnectionEnder? Idle { get; }

    public FitnessView Fitness => _fitness.View;

    public IEnumerable<Finding> Findings => AddressFindings.Find(
        Fitness, _cluster.Store.State, _plane.DataPlane.AddressConflicts, _holder is null ? null : _plane.Options.FailoverTime,
        mac => _plane.DataPlane.Status.NextHops.FirstOrDefault(hop => hop.Mac?.ToString() == mac)?.Name,
        OldImageAdvice.OfThisReplica(_cluster.Replica.Status, _cluster.Network)
            ?? OldImageAdvice.OfAnotherReplica(_cluster.Network.Directory));

    /// <summary>The parts that the configuration needs, in the order of their start.</summary>
    internal IEnumerable<PeriodicWork> Parts =>
        new PeriodicWork?[] { _fitness, _withdrawals, _sender, _holder, _sessions, _announcer, Idle, _programs, _checker }
            .OfType<PeriodicWork>();

    public IEnumerable<Finding> ReadFloatingFindings() => Floating is null ? [] :
    [
        .. Floating.ReadFindings(),
        .. AddressFindings.OfMachine(
            _cluster.Store.State, _cluster.File.Started.HasSmallFlowTable, _cluster.LocalMachine()),
    ];

    public void Start()
    {
        foreach (PeriodicWork part in Parts)
            part.Start();
    }

    /// <summary>Called before this replica stops: others take its addresses over, if they are to.</summary>
    public async Task HandOverAsync(TimeSpan timeout)
    {
        bool serves = TakesClients();
        _isStopping = true;
        for (long since = _time.GetTimestamp(); serves && AwaitsStandIn() && _time.GetElapsedTime(since) < StandInTime;)
            await Task.Delay(ReadinessInterval, _time);
        if (_announcer is not null)
            await WithdrawAsync(_announcer.StopAsync());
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

    /// <summary>Until routers send all clients elsewhere, new connections come here. The other replicas need them at once.</summary>
    private async Task WithdrawAsync(Task withdrawn)
    {
        while (!withdrawn.IsCompleted && _sender is not null)
        {
            await Task.WhenAny(withdrawn, SendAsync(sender => sender.FlushAsync()));
            await Task.WhenAny(withdrawn, Task.Delay(FlushInterval, _time));
        }
        await withdrawn;
    }

    /// <summary>The thread of the leases neither reads flows nor waits for their lock.</summary>
    private Task SendAsync(Func<FlowSender, Task> send) => _sender is null
        ? Task.CompletedTask
        : Work.Copies.RunAsync(() => _sender is { } sender ? send(sender) : Task.CompletedTask);

    private bool AwaitsStandIn() => Fitness.AwaitsStandIn(isRouted: _announcer is not null);

    /// <summary>Before the data plane ends.</summary>
    private async Task StopSendingAsync()
    {
        if (Idle is not null)
            await Idle.DisposeAsync();
        if (Interlocked.Exchange(ref _sender, null) is { } sender)
            await sender.DisposeAsync();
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
        ReplicaStatus status = _cluster.Replica.Status;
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
        _ready = new Readout(_time.GetTimestamp(), isReady);
        return isReady;
    }

    private sealed record Readout(long At, bool IsReady);
}
