using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.NextHops;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Routing;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>
/// Loads the packet programs, and puts them in the place of those of an earlier process, if there are any. It lives only during the start.
/// </summary>
/// <remarks>
/// The steps must run in this order. Each one tells the rollback how to undo it.
/// <list type="number">
/// <item>The constructor checks the machine, chooses the mode and loads the programs.</item>
/// <item><see cref="RestoreSettingsOnFailure"/> saves the settings of the earlier programs.</item>
/// <item><see cref="WriteConfig"/> writes the new settings, while the earlier programs still forward.</item>
/// <item><see cref="Attach"/> makes the new programs forward.</item>
/// </list>
/// </remarks>
internal sealed class Takeover
{
    private readonly Rollback _rollback;
    private readonly ImmutableArray<IPAddress> _sources;
    private readonly Task<SourcePortRange.LocalPorts> _localPorts;
    private readonly bool _changesXdp;
    private readonly List<string> _warnings = [];

    /// <param name="refusal">Why <c>xdp_mode = "auto"</c> must not select native XDP; null if no reason is known.</param>
    public Takeover(DataPlaneOptions options, string? refusal, TimeProvider time, Rollback rollback)
    {
        _rollback = rollback;
        HostRequirements.CheckForReplica();
        using (NetlinkSocket netlink = NetlinkSocket.Open())
            WholeNetwork = NetworkSnapshot.Read(netlink);
        Network = options.MovesAddresses ? WholeNetwork.WithoutMoving() : WholeNetwork;
        ForwardingLinks links = ForwardingLinks.Find(Network, options);
        _sources = ConfigValue.Sources(options, links.Private, Network);
        Local = new LocalAddresses(options, links, Network, time);

        PinDirectory pins = PinDirectory.Open(options.PinDirectory, rollback);
        pins.MarkNamespace(rollback);
        Targets = new RedirectTargets([.. links.Public, Network.DeviceOf(links.Private)]);
        ModeSelection selection = new(Network, XdpAbility.Read)
        {
            IsRestartWithoutXdp = IsRestartWithoutXdp(pins, links),
            DetachesAtStop = options.ForwardAfterStop == TimeSpan.Zero,
        };
        ModeChoice choice = refusal is null
            ? selection.Choose(options.XdpMode, links.Public, links.Private, Targets.FindUnfit(pins, Network))
            : ModeChoice.Automatic(XdpMode.Tc, refusal);
        options = options with
        {
            XdpMode = choice.Mode,
            IsPrivateHeaderless = links.Private.IsHeaderless,
            PrivateSubnet = PrivateSubnet.Of(Network, links.Public, links.Private),
        };
        _changesXdp = options.PublicHook == PublicHook.Xdp
            && pins.FindXdpPublicLinks().Any(pin => links.Public.Any(link => XdpHook.IsLeftInAnotherMode(pin, link, choice.Mode)));

        // The kernel takes long for this list on large machines. A new thread is in the network namespace of this one.
        _localPorts = Task.Factory.StartNew(
            SourcePortRange.ReadLocal, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        ProgramSet programs = rollback.DisposeOnFailure(ProgramSet.Load(options, pins, tcBehind: choice.NeedsTcBehind, rollback));
        Setup = new KernelSetup(options, links, choice, pins, programs, time);
    }

    public KernelSetup Setup { get; }

    /// <summary>The network at the start, with the addresses that move between replicas.</summary>
    public NetworkSnapshot WholeNetwork { get; }

    /// <summary>The network at the start, without the addresses that move.</summary>
    public NetworkSnapshot Network { get; }

    public LocalAddresses Local { get; }

    public RedirectTargets Targets { get; }

    /// <summary>Collects what operators should know about the start, but need not act on.</summary>
    public List<string> Remarks { get; } = [];

    public ImmutableArray<DataPlaneWarning> ListWarnings() =>
        [.. DataPlaneWarning.Each(WarningKind.InterfaceAtStart, _warnings), .. DataPlaneWarning.Each(WarningKind.Remark, Remarks)];

    public NatSources FindNatSources() =>
        Setup.Options.SourceAddresses.IsEmpty ? NatSources.Found(_sources) : NatSources.Listed(_sources, Network);

    /// <summary>Saves the settings of the earlier programs, which get them back if the start fails.</summary>
    public void RestoreSettingsOnFailure()
    {
        if (Setup.Programs.Former is not { } config)
            return;
        KernelMaps maps = Setup.Maps;
        GaleControlPorts ports = maps.Small.Value.ControlPorts;
        GaleSourcePorts sourcePorts = maps.Small.Value.SourcePorts;
        maps.DeadMan.TryLookUp(0u, out ulong deadline);
        maps.PublicMac.TryLookUp(0u, out ulong mac);
        maps.Machine.TryLookUp(0u, out GaleMachine machine);
        _rollback.OnFailure(() =>
        {
            maps.Config.Update(0u, config);
            maps.Small.Value.ControlPorts = ports;
            maps.Small.Value.SourcePorts = sourcePorts;
            maps.DeadMan.Update(0u, deadline);
            maps.PublicMac.Update(0u, mac);
            maps.Machine.Update(0u, machine);
        });
    }

    /// <summary>Finds the ports that NAT may use. It waits for the list of this machine's own ports.</summary>
    public SourcePortSupply FindSourcePorts()
    {
        SourcePortRange.LocalPorts local = _localPorts.GetAwaiter().GetResult();
        using NetlinkSocket netlink = NetlinkSocket.Open();
        return new SourcePortSupply(
            Setup.Options, _sources, local, source => SourcePortSupply.IsUnused(source, Network, to => Route.Ask(netlink.Request, to)));
    }

    /// <summary>Writes the settings of this process to the maps, and returns them.</summary>
    public GaleConfig WriteConfig(SourcePortSupply sourcePorts, DeadMan deadMan)
    {
        DataPlaneOptions options = Setup.Options;
        KernelMaps maps = Setup.Maps;
        GaleConfig config = ConfigValue.Build(
            options, Setup.Links.Public, Setup.Links.Private, sourcePorts.Addresses, sourcePorts.Shared,
            tunnelSources: options.CopyFlows ? Local.PrivateSources : _sources);

        GaleConfig former = Setup.Programs.Former.GetValueOrDefault();
        config.Flags |= (former.Flags & KeptFlags()) | GaleConfigFlag.Loopback | OtherPorts.FlagAtStart(Setup);
        // After a boot, neighbours still send the packets of open connections here, and the copies of these have yet to arrive.
        if (options.CopyFlows)
            config.Flags |= GaleConfigFlag.Moving;
        maps.Limits.AreCounted = (config.Flags & TableWriter.Counting) == GaleConfigFlag.Limits;
        config.HashSeed = former.HashSeed;
        config.FlowSets = maps.Flows.Info.MaxEntries;
        config.FlowPortBits = FlowTable.PortBitsFor(config.FlowSets);
        config.FlowSeed = Setup.FlowSeed;

        maps.Small.Value.ControlPorts = ConfigValue.ControlPorts(options);
        maps.Small.Value.SourcePorts = sourcePorts.ToMapValue();
        maps.Small.Value.UsedPorts = default;
        // Do not extend the existing deadline of dead_man: a process that restarts again and again must not count as working.
        if (!former.Flags.HasFlag(GaleConfigFlag.DeadMan))
            deadMan.Confirm();
        maps.Config.Update(0u, config);
        return config;
    }

    /// <summary>Attaches the programs. If they have a new flow table, the flows move there meanwhile.</summary>
    public Attachments Attach(GaleConfig config)
    {
        FlowMigration? migration = Setup.Programs.MovesFlows ? new FlowMigration(Setup.Pins, Setup.Maps, config, _rollback) : null;
        migration?.Begin();
        OrphanedPrograms.DetachStopped(Setup.Pins, Network, [.. Setup.Options.PublicInterfaces, Setup.Links.Private.Name]);
        Attachments attachments = Attachments.Attach(
            Setup.Programs, Setup.Choice, Setup.Links.Public, Setup.Links.Private, Network, Setup.Pins, _warnings, _rollback);
        if (migration?.End(_rollback) is > 0 and ulong lost)
        {
            Remarks.Add(
                $"{lost} connections were dropped at the start, because established_flows or half_open_flows is smaller than before");
        }

        Setup.Maps.SetFlag(GaleConfigFlag.XdpAttached, Setup.Options.PublicHook == PublicHook.Xdp);
        if (Setup.Options.PublicHook == PublicHook.Xdp)
            Setup.Maps.SetFlag(GaleConfigFlag.XdpBypassed, on: false);
        return attachments;
    }

    /// <summary>Begins to count the frames that XDP redirects in vain. Returns null in TC, and if the kernel refuses.</summary>
    public RedirectErrors? AttachRedirectErrors()
    {
        if (Setup.Options.PublicHook != PublicHook.Xdp)
            return null;
        ImmutableArray<Link> publicLinks = Setup.Links.Public;
        RedirectErrors? errors = RedirectErrors.Attach(
            Setup.Maps, publicLinks.Concat(publicLinks.SelectMany(Network.PortsOf)), Setup.Links.Private, Remarks);
        if (errors is not null)
            _rollback.OnFailure(errors.Dispose);
        return errors;
    }

    /// <inheritdoc cref="ModeSelection.IsRestartWithoutXdp"/>
    private bool IsRestartWithoutXdp(PinDirectory pins, ForwardingLinks links)
    {
        if (KernelMaps.ReadConfig(pins) is not { Flags: var flags })
            return false;
        if (!flags.HasFlag(GaleConfigFlag.XdpAttached) || flags.HasFlag(GaleConfigFlag.XdpBypassed))
            return true;
        Link target = Network.DeviceOf(links.Private);
        bool transmits = HasNativeXdp(target) || XdpFeaturesReader.Read(target.Ifindex)?.HasFlag(XdpFeatures.Transmit) == true;
        return !transmits || !links.Public.All(HasNativeXdp);

        static bool HasNativeXdp(Link link) => XdpAttachment.Query(link.Ifindex).NativeProgramId != 0;
    }

    /// <summary>Returns the flags that stay as the earlier process and its tables have set them.</summary>
    private GaleConfigFlag KeptFlags()
    {
        GaleConfigFlag kept =
            GaleConfigFlag.Blocks | GaleConfigFlag.Ranges | GaleConfigFlag.Removed | TableWriter.Counting
            | GaleConfigFlag.ReplicaMacs | GaleConfigFlag.Shared | GaleConfigFlag.XdpBypassed | ClientRoutePlan.AllFlags;
        if (Setup.Options.MovesAddresses)
            kept |= GaleConfigFlag.Leases | GaleConfigFlag.Released;
        // While XDP is replaced in another mode, TC forwards all packets.
        if (!_changesXdp)
            kept |= GaleConfigFlag.XdpAttached;
        return kept;
    }
}
