using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Rest;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>A replica whose modules are built, but not started.</summary>
internal sealed record OpenReplica(ReplicaContext Context, ReplicaModules Modules, Endpoints Endpoints, HistoryRepair Repair);

/// <summary>
/// Opens the keys, the log and the data plane of a replica on this machine, and builds its modules on them. Everything that can be
/// checked is checked before the packet programs are attached. Disposing closes what was opened, also after a failure.
/// </summary>
internal sealed class ReplicaOpener(TimeProvider time, ILoggerFactory logging) : IAsyncDisposable
{
    private readonly ILogger _log = logging.CreateLogger("gale-lb");
    private SecurityModule? _security;
    private IReplica? _engine;
    private IDataPlane? _dataPlane;
    private ReplicaModules? _modules;

    public async Task<OpenReplica> OpenAsync(string file, LoadBalancerOptions configured)
    {
        ReplicaSite site = ReplicaSite.Find(configured);
        MachineIdentity machineIdentity = MachineIdentity.Read(site.PrivateSide.Name, time);
        if (site.Options.PublicInterface.Failover != AddressFailover.None)
            ProcessPriority.Raise(Environment.ProcessId, _log);
        StateStore store = new(new LogClock(time), SupportedVersions.Rehearsed(Environment.GetEnvironmentVariable, _log));
        ReplicaFacts facts = new(store, time);

        _security = await OpenSecurityAsync(site, facts);
        site.RequireFreePorts();
        if (site.Identity.IsMachineOnly && FoundingMark.Take(site.Options.Quorum.DataDirectory))
            site = site with { Identity = site.Identity with { JoinsOnly = false } };
        (_engine, site) = OpenEngine(site, store, FormerMember.WasIn(site.Options.Quorum.DataDirectory));
        FloorCheck.Require(site.Options.Quorum.DataDirectory, _engine, store.State);

        // The kernel takes a quarter of a second to verify the packet programs.
        Task prepared = RpcModule.PrepareAsync(time);
        DataPlaneOptions planeOptions = DataPlaneModule.Bind(site.Options, _engine.Self, site.PublicSide, site.Endpoints.ControlPorts);
        _dataPlane = DataPlaneModule.Attach(planeOptions, time);
        _dataPlane.WhenNetworkChanged(_security.RefreshNodeSubnets);
        _dataPlane.WhenNetworkChanged(site.Endpoints.Node.Refresh);
        _dataPlane.WhenNetworkChanged(site.Endpoints.Peer.Refresh);

        LocalMachine machine = new(site.Identity.Endpoint.Address, planeOptions, _dataPlane, time, logging.CreateLogger<LocalMachine>());
        await machine.RunOnceAsync(CancellationToken.None);
        HistoryRepair repair = new(site.Options.Quorum.DataDirectory, _engine, time, logging.CreateLogger<HistoryRepair>());
        InputLagMeter input = new(
            () => TimeSpan.FromMilliseconds(store.State.NodeHealth.HeartbeatIntervalMs / 2.0), time, logging.CreateLogger<InputLagMeter>());
        PeerNetwork network = new(site.Identity, new PeerDirectory(), _security.Tls, time, logging.CreateLogger<PeerNetwork>());

        ReplicaContext context = new()
        {
            Identity = site.Identity,
            File = new FileSettings(site.Options),
            OnDisk = new FileOnDisk(file, site.Options),
            Facts = facts,
            Replica = _engine,
            Network = network,
            DataPlane = _dataPlane,
            PlaneOptions = planeOptions,
            Environment = new MachineEnvironment(_engine, network)
            {
                Machine = machine,
                MachineIdentity = machineIdentity,
                Input = input,
                Checks = new CheckEnvironment(_security.Secrets, _engine, network, machine, time),
                Observers = [machine, repair, input],
            },
            Time = time,
            Logging = logging,
        };
        RestOptions rest = RestOptionsOf(site, _security);
        _modules = new ReplicaModules(context, _security, rest);
        AddFindings(facts.Sources, site, repair, rest.Threads);
        await prepared;
        return new OpenReplica(context, _modules, site.Endpoints, repair);
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _modules, null) is { } modules)
            await modules.DisposeAsync();
        Interlocked.Exchange(ref _dataPlane, null)?.Dispose();
        if (Interlocked.Exchange(ref _engine, null) is { } engine)
            await engine.DisposeAsync();
        if (Interlocked.Exchange(ref _security, null) is { } security)
            await security.DisposeAsync();
    }

    private static RestOptions RestOptionsOf(ReplicaSite site, SecurityModule security) => new()
    {
        Listeners = [.. site.Endpoints.Api.Select(endpoint => ApiListener.Of(endpoint, security.Tls))],
        Access = security.Api,
        Refusals = security.Refusals,
        IsOpenedByKey = site.Options.OneInterface && site.Options.Security.ApiTokenFile is null,
        Certificate = () => security.CertificateHealth,
        ChecksTimeout = CommandRunner.ChecksTimeout,
    };

    /// <summary>Adds the findings about this machine: its ports, its disk and its processors.</summary>
    private static void AddFindings(FindingSources findings, ReplicaSite site, HistoryRepair repair, RequestThreads requests)
    {
        findings.AddWarnings(() => site.Endpoints.Findings);
        findings.Add(repair.Read);
        findings.Add(() => DiskSpace.Find(site.Options.Quorum.DataDirectory));
        findings.Add(new OverloadFindings([.. Work.All, .. requests.All]).Read);
    }

    private async Task<SecurityModule> OpenSecurityAsync(ReplicaSite site, ReplicaFacts facts)
    {
        LoadBalancerOptions options = site.Options;
        if (options.Security.ClusterKeyFile is { } key)
            await KeyFile.RequireAsync(key, site.Identity.Endpoint.Address, site.Identity.Peers, time);
        return new SecurityModule(options.Security, options.Quorum.DataDirectory, site.Identity, site.PrivateSide, facts, time, logging);
    }

    /// <summary>Opens the log. Returns the engine, and the site with the data directory that is in use.</summary>
    /// <param name="wasMember">Its cluster may still exist, so it creates none unless it is alone.</param>
    private (IReplica Engine, ReplicaSite Site) OpenEngine(ReplicaSite site, StateStore store, bool wasMember)
    {
        if (wasMember && site.Identity.Peers.Length > 1)
            site = site with { Identity = site.Identity with { JoinsOnly = true } };
        LoadBalancerQuorumOptions quorum = site.Options.Quorum;
        try
        {
            bool leases = site.Options.PublicInterface.Failover != AddressFailover.None;
            return (ConsensusEngine.Open(quorum, site.Identity, store, leases, new EngineTime()), site);
        }
        catch (StorageException error) when (error.Fault == StorageFault.Mismatch && quorum.AutoJoin)
        {
            // The member's files stay, so that restoring the address undoes a mistake.
            string own = Path.Combine(quorum.DataDirectory, $"at-{site.Identity.Endpoint.Address}-{site.Identity.Endpoint.Port}");
            _log.LogWarning("{Directory} belongs to a member with another address, so this replica uses {Own}", quorum.DataDirectory, own);
            LoadBalancerOptions moved = site.Options with { Quorum = quorum with { DataDirectory = own } };
            return OpenEngine(site with { Options = moved }, store, wasMember: true);
        }
    }
}
