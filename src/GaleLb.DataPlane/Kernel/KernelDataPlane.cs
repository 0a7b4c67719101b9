using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Machine;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Probes;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using static GaleLb.DataPlane.DataPlaneWarning;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Forwards packets in the kernel. The programs are attached to interfaces of this network namespace; the maps are pinned in a BPF file
/// system.
/// </summary>
public sealed partial class KernelDataPlane : IDataPlane
{
    private readonly Lock _gate = new();

    private readonly DataPlaneOptions _options;
    private readonly ModeChoice _choice;
    private readonly RedirectTargets _redirectTargets;
    private readonly TimeProvider _time;
    private readonly PinDirectory _pins;
    private readonly ProgramSet _programs;
    private readonly Attachments _attachments;
    private readonly NextHopMonitor _nextHops;
    private readonly BpfMappedArray _silenceMemory;
    private readonly uint _flowSeed;
    private readonly FlowSweeper _sweeper;
    private readonly FlowEnder _ender;
    private readonly DeadMan _deadMan;
    private readonly FlowCopier? _copier;
    private readonly MapImage _image;
    private readonly OwnAddresses _own = new();
    private readonly OwnAddresses _ownPrivate = new();
    private readonly MovingAddresses? _moving;
    private readonly RoutedAddresses? _routed;
    private readonly RoutedSources? _routedSources;
    private volatile LocalBinding _binding;
    private ImmutableArray<IPAddress> _privateSources;
    private readonly ImmutableArray<DataPlaneWarning> _startWarnings;

    /// <summary>As they were at the start, in the order of the options.</summary>
    private readonly ImmutableArray<Link> _publicLinks;
    private readonly Link _publicLink;
    private readonly Link _privateLink;
    private readonly TaskCompletionSource<string> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly RedirectErrors? _redirectErrors;
    private readonly CounterSlots _counterSlots;
    private ForwardingTable? _table;
    private ImmutableArray<string> _unserved = [];
    private readonly Lock _explaining = new();
    private TracingPrograms? _explainer;
    private KernelTrace? _tracing;
    private bool _traceClaimed;
    private string? _traceFailure;
    private bool _stopping;
    private bool _disposed;

    /// <param name="refusal">Why <c>xdp_mode = "auto"</c> must not select native XDP; null if no reason is known.</param>
    private KernelDataPlane(DataPlaneOptions options, string? refusal, TimeProvider time, Rollback rollback)
    {
        _options = options;
        _time = time;
        List<string> warnings = [], remarks = [];

        HostRequirements.CheckForReplica();
        NetworkSnapshot whole;
        using (NetlinkSocket netlink = NetlinkSocket.Open())
            whole = NetworkSnapshot.Read(netlink);
        NetworkSnapshot network = options.MovesAddresses ? whole.WithoutMoving() : whole;
        _publicLinks = FindPublicLinks(network, options);
        _publicLink = _publicLinks[0];
        _privateLink = FindLink(network, options.PrivateInterface, "private");
        if (L2Obstacle is { } l2 && !options.L2Services.IsEmpty)
            throw new DataPlaneException($"service {string.Join(", ", options.L2Services)}: {l2}");
        ImmutableArray<IPAddress> sources = ConfigValue.Sources(options, _privateLink, network);
        _privateSources = ConfigValue.OwnSources(_privateLink, network);
        _binding = Bind(network);
        if (_binding.SelfAddresses.IsEmpty)
        {
            throw new DataPlaneException(
                $"interface {string.Join(" or ", options.PublicInterfaces)} has no address for clients to connect to; add one to it. "
                + HostRequirements.WithoutForwarding);
        }

        _pins = PinDirectory.Open(options.PinDirectory, rollback);
        _pins.MarkNamespace(rollback);
        _redirectTargets = new RedirectTargets([.. _publicLinks, network.DeviceOf(_privateLink)]);
        _choice = refusal is null
            ? new ModeSelection(network, XdpAbility.Read)
                .Choose(options.XdpMode, _publicLinks, _privateLink, _redirectTargets.FindUnfit(_pins, network))
            : ModeChoice.Automatic(XdpMode.Tc, refusal);
        _options = options = options with
        {
            XdpMode = _choice.Mode,
            IsPrivateHeaderless = _privateLink.IsHeaderless,
            PrivateSubnet = PrivateSubnet.Of(network, _publicLinks, _privateLink),
        };
        bool changesXdp = options.PublicHook == PublicHook.Xdp
            && _pins.FindXdpPublicLinks().Any(pin => _publicLinks.Any(link => XdpHook.IsLeftInAnotherMode(pin, link, _choice.Mode)));
        // The kernel takes long for this list on large machines. A new thread is in the network namespace of this one.
        Task<SourcePortRange.LocalPorts> ports = Task.Factory.StartNew(
            SourcePortRange.ReadLocal, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        _programs = ProgramSet.Load(options, _pins, tcBehind: _choice.NeedsTcBehind, rollback);
        rollback.OnFailure(_programs.Dispose);
        KernelMaps maps = _programs.Maps;
        _counterSlots = new CounterSlots(maps);
        _deadMan = new DeadMan(maps, options.DeadMan, time);
        if (options.MovesAddresses)
        {
            GaleLeaseFlag flags =
                (options.KeepsAddresses ? GaleLeaseFlag.Keep : GaleLeaseFlag.None) | (options.RoutesAddresses ? GaleLeaseFlag.Routed
                    : GaleLeaseFlag.None);
            _moving = new MovingAddresses(
                maps, network, _publicLinks, _privateLink, flags, options.CopyFlows, options.FailoverTime.Extension);
            rollback.OnFailure(_moving.Dispose);
        }

        if (options.RoutesAddresses)
        {
            _routed = new RoutedAddresses(
                options.CopyFlows ? RoutedAddresses.LifetimeWithSources + options.FailoverTime.Extension : options.DeadMan);
            rollback.OnFailure(_routed.Dispose);
            if (options is { CopyFlows: true, AnnounceSourceAddresses: true })
                _routedSources = new RoutedSources(options.SourceAddresses, _privateLink, network, options.FailoverTime.Extension);
            rollback.OnFailure(() => _routedSources?.Dispose());
        }

        RestoreSettingsOnFailure(maps, rollback);
        _sourcePorts = FindSourcePorts(sources, ports.GetAwaiter().GetResult(), network);
        GaleConfig config = ConfigValue.Build(
            options, _publicLinks, _privateLink, _sourcePorts.Addresses, _sourcePorts.Shared,
            tunnelSources: options.CopyFlows ? _privateSources : sources);

        // Keep the flags that earlier tables have set, and the seed: existing flows can be found only with it.
        GaleConfig former = _programs.Former.GetValueOrDefault();
        GaleConfigFlag kept =
            GaleConfigFlag.Blocks | GaleConfigFlag.Ranges | GaleConfigFlag.Removed | GaleConfigFlag.FlowsFirst | Counting
            | GaleConfigFlag.ReplicaMacs | GaleConfigFlag.Shared | RouteFlags;
        if (_moving is not null)
            kept |= GaleConfigFlag.Leases | GaleConfigFlag.Released;
        // While XDP is replaced in another mode, TC forwards all packets.
        if (!changesXdp)
            kept |= GaleConfigFlag.XdpAttached;
        config.Flags |= (former.Flags & kept) | GaleConfigFlag.Loopback;
        _shouldShare = options.SharedMachines || former.Flags.HasFlag(GaleConfigFlag.Shared);
        // After a boot, neighbours still send the packets of open connections here, and the copies of these have yet to arrive.
        if (options.CopyFlows)
            config.Flags |= GaleConfigFlag.Moving;
        _looksForRemoved = config.Flags.HasFlag(GaleConfigFlag.Removed);
        _removedUntilPass = 1;
        _counting = config.Flags & Counting;
        maps.Limits.AreCounted = _counting == GaleConfigFlag.Limits;
        config.HashSeed = former.HashSeed;
        config.FlowSets = maps.Flows.Info.MaxEntries;
        config.FlowPortBits = FlowTable.PortBitsFor(config.FlowSets);
        config.FlowSeed = _programs.Former is null ? (uint)RandomNumberGenerator.GetInt32(int.MaxValue) : former.FlowSeed;
        maps.Small.Value.ControlPorts = ConfigValue.ControlPorts(options);
        maps.Small.Value.SourcePorts = _sourcePorts.ToMapValue();
        // Do not extend the existing deadline of dead_man: a process that restarts again and again must not count as working.
        if (!former.Flags.HasFlag(GaleConfigFlag.DeadMan))
            ConfirmControl();
        maps.Config.Update(0u, config);
        WriteMachine(whole);
        _image = maps.ReadImage(NowMs());

        FlowMigration? migration = _programs.MovesFlows ? new FlowMigration(_pins, maps, config, rollback) : null;
        migration?.Begin();
        OrphanedPrograms.DetachStopped(_pins, network, [.. options.PublicInterfaces, _privateLink.Name]);
        _attachments = Attachments.Attach(_programs, _choice, _publicLinks, _privateLink, network, _pins, warnings, rollback);
        if (migration?.End(rollback) is > 0 and ulong lost)
        {
            remarks.Add(
                $"{lost} connections were dropped at the start, because established_flows or half_open_flows is smaller than before");
        }

        maps.SetFlag(GaleConfigFlag.XdpAttached, options.PublicHook == PublicHook.Xdp);
        _machineFilters = new MachineFilters(
            _programs.Machine, _pins, network.Find(MachineValue.LoopbackIfindex)!, _publicLinks, _privateLink);
        _machineRequests = NetlinkSocket.OpenForChanges();
        rollback.OnFailure(_machineRequests.Dispose);
        NatSources natSources = options.SourceAddresses.IsEmpty ? NatSources.Found(sources) : NatSources.Listed(sources, network);
        _nextHops = new NextHopMonitor(natSources, options.PublicHook, WriteNextHops, InheritNextHop, FollowNetwork, time)
        { CheckHost = CheckHost, WriteSenders = maps.WriteSenders };
        rollback.OnFailure(_nextHops.Dispose);
        _silenceMemory = maps.NodeSilence.MapMemory();
        rollback.OnFailure(_silenceMemory.Dispose);
        _flowSeed = config.FlowSeed;
        DatagramNodes datagrams = new(maps.DatagramNodes, options.Timeouts.Udp, time);
        _direct = new DirectConnections(options.Timeouts.Established, time);
        _directCopier = new(MapPinned, options.Timeouts.Established, options.Timeouts.Udp, time) { HasSpoken = _direct.HasSpoken };
        rollback.OnFailure(_directCopier.Dispose);
        _records = OpenRecords(rollback);
        UseDirectCopier(
            _image.Services.Values.Any(service => service.Forwarding != ForwardingMode.L4),
            _image.Services.Values.Any(service => service.Extras.HasFlag(GaleServiceExtra.Persistence)));
        _sweeper = new FlowSweeper(
            _programs.Sweep, maps.Sweep, maps.Limits, () => CounterReader.ReadPackets(maps, GaleReason.ForwardedL4), config.FlowSets, time,
            ReleaseRings, ForgetRemoved, datagrams.Expire, FollowDirectConnections, _directCopier.Expire, _records.Expire);
        if (options.PublicHook == PublicHook.Xdp)
        {
            _redirectErrors = RedirectErrors.Attach(
                maps, _publicLinks.Concat(_publicLinks.SelectMany(network.PortsOf)), _privateLink, remarks);
        }

        if (_redirectErrors is not null)
            rollback.OnFailure(_redirectErrors.Dispose);
        if (options.CopyFlows)
        {
            _copier = FlowCopier.Open(_pins, _flowSeed, () => _moving?.AllSources ?? [], time);
            rollback.OnFailure(_copier.Dispose);
        }

        _handshakes = new HandshakeReader(maps.Handshakes);
        _ = _handshakes.Take(); // These are from before this process.
        _pathRequests = NetlinkSocket.OpenForChanges();
        _clientRoutes = OpenClientRoutes(maps);
        _probes = OpenProbes(remarks);
        rollback.OnFailure(DisposePaths);
        _ender = new FlowEnder(
            _programs.End, () => FlowTable.OpenPinned(_pins.Root, _flowSeed), () => _copier?.Sources,
            options.OnNodeFailure == RefusalPolicy.Reset ? new EndNotices(_publicLink.Name, _clientRoutes.Find, time) : null, time)
        { HeldAddresses = () => HeldAddresses };
        Idle = FollowIdleFlows(config.FlowSets);
        _startWarnings = [.. Each(WarningKind.InterfaceAtStart, warnings), .. Each(WarningKind.Remark, remarks)];
    }

    public ImmutableArray<IPAddress> SelfAddresses => _binding.SelfAddresses;

    public string? L2Obstacle => _privateLink.IsHeaderless
        ? $"forwarding \"l2\" addresses a node by its MAC, and the private interface {_privateLink.Name} has no Ethernet headers "
        + "(WireGuard, TUN); \"l4\" and \"l3\" work there"
        : null;

    public Task<string> Fatal => _fatal.Task;

    public IFlowCopier? Copier => _copier;

    /// <summary>Attaches the programs, or takes over those of an earlier process with the same pins.</summary>
    /// <exception cref="DataPlaneException">The data plane cannot start. The machine's network is unchanged, except that programs of
    /// another, stopped member may have been removed.</exception>
    public static KernelDataPlane Start(DataPlaneOptions options, TimeProvider time)
    {
        try
        {
            return Start(options, refusal: null, time);
        }
        catch (NativeXdpException e) when (options.XdpMode == XdpMode.Auto)
        {
            return Start(options, e.Message, time);
        }
    }

    private static KernelDataPlane Start(DataPlaneOptions options, string? refusal, TimeProvider time)
    {
        using Rollback rollback = new();
        try
        {
            KernelDataPlane started = new(options, refusal, time, rollback);
            started._clientRoutes.Start();
            started._nextHops.Start();
            started._sweeper.Start();
            started._ender.Start();
            started._attachments.DetachUnused(started._pins);
            started.WriteFirstMac();
            started._pins.RemoveFormerMaps();
            if (started._moving is null)
                started.ForgetLeases();
            started.ShareMachine(started._shouldShare);
            rollback.Keep();
            return started;
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"the data plane cannot start: {e.Message}", e);
        }
    }

    public Counters ReadCounters()
    {
        ForwardingTable? current;
        lock (_gate)
            current = _table;
        return CounterReader.Read(_programs.Maps, current, _counterSlots, _sweeper.Counters) with
        {
            RedirectErrors = _redirectErrors?.Count ?? 0,
        };
    }

    public ImmutableArray<ServiceCounter> ReadServiceCounters()
    {
        ForwardingTable? current;
        lock (_gate)
            current = _table;
        return current is null ? [] : CounterReader.ReadServices(_programs.Maps, current, _counterSlots);
    }

    public ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence)
    {
        // The caller must not wait while a table is applied. It asks again soon.
        if (!_gate.TryEnter())
            return [];
        ForwardingTable? current = _disposed ? null : _table;
        _gate.Exit();
        return current is null ? [] : UnansweredNodes.Read(_silenceMemory, current, silence, MonotonicClock.Milliseconds(_time));
    }

    public BlockCounter ReadBlock(ClientPrefix prefix) => CounterReader.ReadBlock(_programs.Maps, prefix);

    public ImmutableArray<FlowRow> ListFlows(FlowFilter filter, int limit)
    {
        using FlowTable flows = OpenFlows();
        return FlowListing.Read(flows, filter, limit, MonotonicClock.Milliseconds(_time));
    }

    public FlowCensus CountFlows(FlowFilter filter, int clientsMax)
    {
        using FlowTable flows = OpenFlows();
        return FlowCensus.Take(flows, filter, clientsMax, HeldAddresses, _copier?.AllSources ?? []);
    }

    public FlowRow? FindFlow(Protocol protocol, IPEndPoint client, IPEndPoint service)
    {
        using FlowTable flows = OpenFlows();
        return FlowListing.Find(flows, protocol, client, service, MonotonicClock.Milliseconds(_time));
    }

    public void ConfirmControl() => _deadMan.Confirm();

    public bool TakesNewFlows => _deadMan.TakesNewFlows;

    public void RefuseNewFlows(bool on)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            _deadMan.Refuse(on);
        }

        ConfirmControl();
    }

    public void Stop()
    {
        lock (_gate)
            _stopping = true;
        CurrentTrace?.Dispose();
        lock (_gate)
        {
            if (_disposed)
                return;
            bool hasForwarded = _table is not null || _programs.Former is not null;
            if (_options.ForwardAfterStop == TimeSpan.Zero || !hasForwarded)
            {
                MachineFilters.DetachAll(_pins);
                FixedSources.RemoveRoutes(_pins, _machineRequests);
                _attachments.Detach();
                using (NetlinkSocket netlink = NetlinkSocket.Open())
                    ClsactQdisc.Remove(_pins, NetworkSnapshot.Read(netlink), netlink);
                _pins.RemoveAll();
            }
            else
            {
                if (_options.ForwardAfterStop != Timeout.InfiniteTimeSpan)
                {
                    _programs.Maps.ForwardUntil.Update(
                        0u, MonotonicClock.Nanoseconds(_time) + (ulong)(_options.ForwardAfterStop.TotalMilliseconds * 1_000_000));
                    _programs.Maps.SetFlag(GaleConfigFlag.Stopped, on: true);
                }

                _moving?.ReleaseAll(Array.Exists(Arp, settings => settings.AnswersForLoopback));
                using Rollback opened = new();
                if (PinDirectory.Has(_pins.TcPrivateProgram))
                    ProgramOrder.LeaveFilters(Placements(opened), _machineRequests);
            }
        }

        Dispose();
    }

    public void Dispose()
    {
        lock (_gate)
            _stopping = true;
        CurrentTrace?.Dispose();
        lock (_gate)
        {
            if (_disposed)
                return;
            _disposed = true;
        }

        DisposePaths();
        _moving?.Dispose();
        _routed?.Dispose();
        _routedSources?.Dispose();
        lock (_explaining)
            _explainer?.Dispose();
        _ender.Dispose();
        _copier?.Dispose();
        _sweeper.Dispose();
        _records.Dispose();
        _directCopier.Dispose();
        _silenceMemory.Dispose();
        _nextHops.Dispose();
        Array.ForEach(_arpSettings ?? [], settings => settings.Dispose());
        _groups.Dispose();
        _strayClients.Dispose();
        _machineRequests.Dispose();
        _attachments.Dispose();
        _redirectErrors?.Dispose();
        _programs.Dispose();
    }

    /// <summary>Only for as long as somebody reads: mapped pages count as memory of this process.</summary>
    private FlowTable OpenFlows()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            return FlowTable.OpenPinned(_pins.Root, _flowSeed);
        }
    }

    /// <summary>If the start fails, the programs of the earlier process must keep their settings.</summary>
    private void RestoreSettingsOnFailure(KernelMaps maps, Rollback rollback)
    {
        if (_programs.Former is not { } config)
            return;
        GaleControlPorts ports = maps.Small.Value.ControlPorts;
        GaleSourcePorts sourcePorts = maps.Small.Value.SourcePorts;
        maps.DeadMan.TryLookUp(0u, out ulong deadline);
        maps.PublicMac.TryLookUp(0u, out ulong mac);
        maps.Machine.TryLookUp(0u, out GaleMachine machine);
        rollback.OnFailure(() =>
        {
            maps.Config.Update(0u, config);
            maps.Small.Value.ControlPorts = ports;
            maps.Small.Value.SourcePorts = sourcePorts;
            maps.DeadMan.Update(0u, deadline);
            maps.PublicMac.Update(0u, mac);
            maps.Machine.Update(0u, machine);
        });
    }

    private long NowMs() => (long)(MonotonicClock.Nanoseconds(_time) / 1_000_000);
}
