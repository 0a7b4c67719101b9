using GaleLb.DataPlane.Connections;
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
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>Builds, starts and stops the parts.</content>
public sealed partial class KernelDataPlane
{
    /// <summary>Attaches the programs and builds the parts. Their periodic work begins in <see cref="StartParts"/>.</summary>
    private KernelDataPlane(Takeover takeover, Rollback rollback)
    {
        // The maps get their settings before the programs are attached.
        _setup = takeover.Setup;
        _local = takeover.Local;
        _deadMan = new DeadMan(_setup.Maps, _setup.Options.DeadMan, _setup.Time);
        _leased = new LeasedAddresses(_setup, takeover.Network, rollback);
        takeover.RestoreSettingsOnFailure();
        SourcePortSupply supply = takeover.FindSourcePorts();
        RenewSecrets();
        GaleConfig config = takeover.WriteConfig(supply, _deadMan);
        _linkWriter = new LinkWriter(_setup);
        _linkWriter.Write(takeover.WholeNetwork);
        MapImage image = _setup.Maps.ReadImage(_setup.NowMs());
        _formerAddresses = [.. image.Services.Keys.Select(key => key.Address.ToIPAddress())];
        _attachments = takeover.Attach(config);

        // These parts open sockets and maps. A failed start closes them in reverse order.
        MachineFilters filters = CreateMachineFilters(takeover.Network);
        _machineRequests = rollback.DisposeOnFailure(NetlinkSocket.OpenForChanges());
        _nextHops = rollback.DisposeOnFailure(OpenNextHops(takeover, image));
        _silenceMemory = rollback.DisposeOnFailure(_setup.Maps.NodeSilence.MapMemory());
        DatagramNodes datagrams = new(_setup.Maps.DatagramNodes, _setup.Options.Timeouts.Udp, _setup.Time);
        DirectConnections connections = new(_setup.Options.Timeouts.Established, _setup.Time);
        _directCopier = rollback.DisposeOnFailure(CreateDirectCopier(connections));
        _records = rollback.DisposeOnFailure(OpenRecords());
        _direct = new DirectFlowTracker(_setup, _state, _local, _leased, connections, _directCopier);
        _direct.Resume(image);
        _sweeper = CreateSweeper(image, datagrams, config.FlowSets);
        _redirectErrors = takeover.AttachRedirectErrors();
        _copier = _setup.Options.CopyFlows ? rollback.DisposeOnFailure(OpenCopier()) : null;
        HandshakeReader handshakes = new(_setup.Maps.Handshakes);
        _ = handshakes.Take(); // These are from before this process.
        _sockets = rollback.DisposeOnFailure(new PathSockets(_setup, takeover.Remarks));
        _ender = CreateEnder();
        _prompter = new CookiePrompter(_setup.Maps.Floods, OpenFlowTable, CreateClientSender(), _setup.Time);

        // These parts keep the maps and the attachments up to date.
        CounterSlots slots = new(_setup.Maps);
        _replicas = new ReplicaSource(_nextHops);
        _machine = new MachineAttachments(
            _setup, _state, _attachments, filters, _machineRequests, _leased, _nextHops, _sockets.ClientRoutes);
        _strays = new StrayClientMonitor(_setup, _state, _linkWriter, _leased, _machine);
        _otherPorts = new OtherPorts(_setup, _state);
        _bypass = new XdpBypass(_setup, _attachments, _redirectErrors, _linkWriter);
        _host = new HostMonitor(_setup, _state, _attachments, _machine, _strays, _leased, _replicas, _bypass);
        _tables = new TableWriter(
            _setup, _state, image, config.Flags, slots, _nextHops, _replicas, _machine, _direct, _records, _sweeper, _ender);
        _network = new NetworkUpdater(_setup, _state, _linkWriter, _local, _leased, _nextHops, _tables);

        // These parts answer queries.
        _flows = new FlowReader(_setup, _state, _leased, _copier);
        _counters = new KernelCounters(_setup, _state, slots, _sweeper, _redirectErrors, _silenceMemory);
        _ports = new SourcePortReader(_setup.Maps, supply);
        _tracer = new PacketTracer(_setup, _state, _attachments, _machine, _linkWriter, _bypass);
        _localTraffic = new LocalTrafficStatus(_setup, _linkWriter, _leased, _nextHops);
        Paths = new PathObserver(_setup, _state, _sockets, handshakes, _local, _leased, _ports, _replicas);
        Public = new PublicObserver(_setup, _state, _sockets, Paths, _leased, _replicas, _counters);
        Idle = CreateIdleFlows(config.FlowSets);
        _startWarnings = takeover.ListWarnings();
    }

    /// <summary>Attaches the programs, or takes over those of an earlier process with the same pins.</summary>
    /// <exception cref="DataPlaneException">The data plane cannot start. The machine's network is unchanged, except that programs of
    /// another, stopped member may have been removed.</exception>
    public static KernelDataPlane Start(DataPlaneOptions options, TimeProvider time)
    {
        try
        {
            return Start(options, refusal: null, time);
        }
        catch (NativeXdpException e) when (options.XdpMode == XdpMode.Native)
        {
            throw new DataPlaneException($"{e.Message}; xdp_mode = \"auto\" uses TC where native XDP does not work", e);
        }
        catch (NativeXdpException e) when (options.XdpMode == XdpMode.Auto)
        {
            return Start(options, e.Message, time);
        }
    }

    public void Stop()
    {
        _state.BeginStopping();
        _tracer.StopTrace();
        lock (_state.Gate)
        {
            if (_state.IsDisposed)
                return;
            bool hasForwarded = _state.Table is not null || _setup.Programs.Former is not null;
            if (_setup.Options.ForwardAfterStop == TimeSpan.Zero || !hasForwarded)
                RemoveFromKernel();
            else
                LeaveForwarding(_setup.Options.ForwardAfterStop);
        }

        Dispose();
    }

    public void Dispose()
    {
        _state.BeginStopping();
        _tracer.StopTrace();
        if (!_state.TryBeginDisposal())
            return;

        // The main lock is free here, because some parts wait for threads that take it.
        _sockets.Dispose();
        _leased.Dispose();
        _tracer.Dispose();
        _sweeper.Dispose();
        _ender.Dispose();
        _copier?.Dispose();
        _prompter.Dispose();
        _records.Dispose();
        _directCopier.Dispose();
        _silenceMemory.Dispose();
        _nextHops.Dispose();
        _host.Dispose();
        _machine.Dispose();
        _strays.Dispose();
        _machineRequests.Dispose();
        _attachments.Dispose();
        _redirectErrors?.Dispose();
        _setup.Programs.Dispose();
    }

    private static KernelDataPlane Start(DataPlaneOptions options, string? refusal, TimeProvider time)
    {
        using Rollback rollback = new();
        try
        {
            KernelDataPlane started = new(new Takeover(options, refusal, time, rollback), rollback);
            started.StartParts();
            rollback.Keep();
            return started;
        }
        catch (BpfException e)
        {
            throw new DataPlaneException($"the data plane cannot start: {e.Message}", e);
        }
    }

    /// <summary>Starts the threads, and then removes what only the earlier process needed.</summary>
    private void StartParts()
    {
        _bypass.Start();
        _sockets.ClientRoutes.Start();
        _nextHops.Start();
        _sweeper.Start();
        _ender.Start();
        _prompter.Start();
        _attachments.DetachUnused(_setup.Pins);
        _linkWriter.WriteFirstMac();
        if (_leased.Moving is null)
            _leased.ForgetLeases();
        _machine.ShareMachine(_setup.IsSharedAtStart);
    }

    /// <summary>Detaches all programs and removes their pins. The caller holds the main lock.</summary>
    private void RemoveFromKernel()
    {
        MachineFilters.DetachAll(_setup.Pins);
        FixedSources.RemoveRoutes(_setup.Pins, _machineRequests);
        _attachments.Detach();
        using (NetlinkSocket netlink = NetlinkSocket.Open())
            ClsactQdisc.Remove(_setup.Pins, NetworkSnapshot.Read(netlink), netlink);
        _setup.Pins.RemoveAll();
    }

    /// <summary>Lets the programs forward without this process, and releases moving addresses. The caller holds the main lock.</summary>
    private void LeaveForwarding(TimeSpan duration)
    {
        if (duration != Timeout.InfiniteTimeSpan)
        {
            _setup.Maps.ForwardUntil.Update(0u, MonotonicClock.Nanoseconds(_setup.Time) + (ulong)(duration.TotalMilliseconds * 1_000_000));
            _setup.Maps.SetFlag(GaleConfigFlag.Stopped, on: true);
        }

        _leased.Moving?.ReleaseAll(_host.AnswersForLoopback);
    }

    private MachineFilters CreateMachineFilters(NetworkSnapshot network) => new(
        _setup.Programs.Machine, _setup.Pins, network.Find(Link.LoopbackIfindex)!, _setup.Links.Public, _setup.Links.Private,
        _setup.Options.RefusesOtherPorts != false);

    /// <summary>Opens the monitor of next hops. Its thread also drives two parts that are built later, so lambdas name them.</summary>
    private NextHopMonitor OpenNextHops(Takeover takeover, MapImage image)
    {
        NextHopWriter writer = new(_setup, _state, image, takeover.Targets);
        return new NextHopMonitor(
            takeover.FindNatSources(), _setup.Options.PublicHook, writer.Write, writer.Inherit, network => _network.Update(network),
            _setup.Time)
        {
            CheckHost = () => _host.Check(),
            WriteSenders = _setup.Maps.WriteSenders,
        };
    }

    private DirectCopier CreateDirectCopier(DirectConnections connections) =>
        new(MapPinned, _setup.Options.Timeouts.Established, _setup.Options.Timeouts.Udp, _setup.Time) { HasSpoken = connections.HasSpoken };

    private BpfMappedArray MapPinned(string name)
    {
        using BpfMap map = BpfMap.OpenPinned(_setup.Pins.Path(name));
        return map.MapMemory();
    }

    private KernelRecords OpenRecords() => new(
        name => BpfMap.OpenPinned(_setup.Pins.Path(name)), _setup.Pins, _directCopier.IsElsewhere, _setup.Options.Timeouts, _setup.Time);

    /// <summary>Creates the sweeper with the work between its steps. Lambdas name the parts that are built later.</summary>
    private FlowSweeper CreateSweeper(MapImage image, DatagramNodes datagrams, uint sets)
    {
        KernelMaps maps = _setup.Maps;
        RingReleaser rings = new(_setup, _state, image);
        return new FlowSweeper(
            _setup.Programs.Sweep, maps.Sweep, maps.Limits, () => CounterReader.ReadPackets(maps, GaleReason.ForwardedL4), sets,
            _setup.Time,
            rings.Release, () => _tables.ForgetRemoved(), datagrams.Expire, _direct.Expire, _directCopier.Expire, _records.Expire,
            RenewSecrets, () => _prompter.Wake(), () => _ender.WakeIfDue());
    }

    private FlowCopier OpenCopier() => FlowCopier.Open(_setup.Pins, _setup.FlowSeed, () => _leased.Moving?.AllSources ?? [], _setup.Time);

    private void RenewSecrets() => _setup.Maps.Floods.RenewSecrets(MonotonicClock.Milliseconds(_setup.Time));

    private FlowTable OpenFlowTable() => FlowTable.OpenPinned(_setup.Pins.Root, _setup.FlowSeed);

    private ClientSender CreateClientSender() => new(_setup.Links.Public[0].Name, _sockets.ClientRoutes.Find);

    private FlowEnder CreateEnder()
    {
        EndNotices? notices = _setup.Options.OnNodeFailure == RefusalPolicy.Reset ? new(CreateClientSender(), _setup.Time) : null;
        return new FlowEnder(_setup.Programs.End, OpenFlowTable, () => _copier?.Sources, notices, _setup.Time)
        {
            HeldAddresses = () => _leased.Held,
            AllSources = () => _copier?.AllSources ?? [],
        };
    }

    /// <summary>Creates the finder of idle connections, and has the sweeper report to it.</summary>
    private IdleFlows CreateIdleFlows(uint sets)
    {
        IdleFlows idle = new(sets, _flows.OpenFlows, _ender, () => _copier?.Sources, _setup.Options.Timeouts.Established, _setup.Time)
        {
            Services = () => _state.Table?.Services ?? [],
            IsInherited = _setup.Programs.Former is not null,
        };
        _sweeper.FoundIdle += idle.Mark;
        return idle;
    }
}
