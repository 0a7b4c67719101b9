using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Kernel;
using GaleLb.DataPlane.Programs;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Records;
using GaleLb.LoadBalancer.Traffic;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>The data plane of this replica, and the reconciler that writes forwarding tables to it.</summary>
internal sealed class DataPlaneModule : IAsyncDisposable
{
    public DataPlaneModule(ReplicaContext context)
    {
        DataPlane = context.DataPlane;
        Options = context.PlaneOptions;
        TimeProvider time = context.Time;
        Sharing = new MachineSharing(
            Options.SharedMachines, context.Identity, context.Store, context.Replica, context.Environment.Machine,
            context.Network.Directory, DataPlane, context.Log<MachineSharing>());
        Tables = new TableReconciler(context.Store, DataPlane, Prepare, time, context.Log<TableReconciler>());
        context.Store.WhenChanged(Tables.Wake);
        Capacity = new CapacityMonitor(DataPlane, Options, Tables, time);
        FloodMonitor floods = new(context.Store, time);
        Traffic = new TrafficMeter(DataPlane, Capacity, floods, context.Facts.Paths, time, context.Log<TrafficMeter>());
        Connections = new LocalConnections(DataPlane, Tables, context.Log<LocalConnections>());
        Readiness = new Readiness(Options.Forwards, context.Facts.CatchUp);
        ConnectionLogOptions records = context.File.Started.ConnectionLog;
        Records = new ConnectionLog(
            () => DataPlane.ConnectionRecords, () => Tables.View.Table.Services.Any(service => service.Definition.LogConnections), records,
            RecordSinks.Of(records.Output), time, context.Log<ConnectionLog>());

        FindingSources findings = context.Facts.Sources;
        findings.AddWarnings(() => Sharing.Findings);
        findings.AddWarnings(() => Capacity.Current.Findings);
        findings.AddWarnings(() => Finding.Each(FindingCode.RecordsLost, Records.Warnings));
        findings.Add(() => floods.Findings);
    }

    public MachineSharing Sharing { get; }

    public IDataPlane DataPlane { get; }

    public DataPlaneOptions Options { get; }

    public TableReconciler Tables { get; }

    public CapacityMonitor Capacity { get; }

    public TrafficMeter Traffic { get; }

    public LocalConnections Connections { get; }

    public ConnectionLog Records { get; }

    public bool Forwards => Options.Forwards;

    public Readiness Readiness { get; }

    /// <summary>Why clients' packets cannot be forwarded here yet; null if they can.</summary>
    public string? Missing(BootstrapStatus bootstrap)
    {
        Readiness.NoteTable(Tables.View);
        return Readiness.Missing(bootstrap, DataPlane.IsAttached);
    }

    /// <summary>The options of [data_plane], bound to this machine.</summary>
    public static DataPlaneOptions Bind(
        LoadBalancerOptions options, MemberId self, LocalInterface publicSide, ImmutableArray<ushort> controlPorts) =>
        new(options.DataPlane)
        {
            MemberId = self.ToString(),
            IsWitness = options.Quorum.IsWitness,
            PublicInterfaces = options.PublicInterface.InterfaceNames,
            PrivateInterface = options.PrivateInterface.InterfaceName,
            // The kernel's data plane follows the interface's addresses. Without it, those at the start are shown.
            SelfAddresses = options.DataPlane.XdpMode == XdpMode.Off ? [.. publicSide.Addresses.Select(a => a.Address)] : [],
            L2Services = [.. options.Services.Where(s => s.Forwarding == ForwardingMode.L2).Select(s => s.Name)],
            ControlPorts = controlPorts,
            ProbePort = options.PrivateInterface.NodePort,
            MovesAddresses = options.PublicInterface.Failover == AddressFailover.Arp || CopiesFlows(options),
            CopyFlows = CopiesFlows(options),
            FailoverTime = options.Quorum.FailoverTime,
            RoutesAddresses = options.PublicInterface.Failover == AddressFailover.Bgp,
            RefusesOtherPorts =
                options.PublicInterface.Failover == AddressFailover.None ? false : options.PublicInterface.RefusesOtherPorts,
            // With "bgp", only source addresses move. Two replicas with the same one do little harm, since only its owner opens connections
            // from it.
            KeepsAddresses = options.PublicInterface is { WithoutQuorum: QuorumLoss.Keep } or { Failover: AddressFailover.Bgp },
        };

    /// <summary>Attaches the packet programs, unless this replica forwards nothing.</summary>
    /// <exception cref="DataPlaneException">The kernel or the configuration does not allow it.</exception>
    public static IDataPlane Attach(DataPlaneOptions options, TimeProvider time) =>
        !options.Forwards ? new MemoryDataPlane(options, time) : KernelDataPlane.Start(options, time);

    private static bool CopiesFlows(LoadBalancerOptions options) =>
        options.PublicInterface.Failover != AddressFailover.None
        && options.DataPlane is { SourceNat: true, SourceAddresses.IsEmpty: false };

    /// <summary>Prepares the data plane for the table of a state.</summary>
    private void Prepare(ClusterState state)
    {
        Sharing.Prepare(state);
        DataPlane.RefuseOtherPortsByDefault(state.StateVersion >= StateVersions.SafeDefaults);
    }

    public void Start()
    {
        Tables.Start();
        Traffic.Start();
        Records.Start();
    }

    /// <summary>Leaves the kernel as on_exit says. No table is written afterwards.</summary>
    public async Task StopAsync()
    {
        await Traffic.DisposeAsync();
        await Tables.StopAsync();
        await Records.DisposeAsync();
        DataPlane.Stop();
    }

    /// <summary>Removes what a disposed data plane has left in the kernel, whatever on_exit says.</summary>
    public void RemovePrograms()
    {
        if (Options.Forwards)
            OrphanedPrograms.Detach(Options.PinPath, [.. Options.PublicInterfaces, Options.PrivateInterface]);
    }

    public async ValueTask DisposeAsync()
    {
        await Traffic.DisposeAsync();
        await Tables.DisposeAsync();
        await Records.DisposeAsync();
    }
}
