using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.Rpc.V1;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Collects findings, shares them with the other replicas and, as the leader, acts on them.</summary>
internal sealed class FindingsModule : IAsyncDisposable
{
    private readonly FindingLeader _leader;

    public FindingsModule(ClusterModule cluster, DataPlaneModule plane, NodesModule nodes, TimeProvider time, ILoggerFactory logging)
    {
        bool hasFailover = cluster.File.Started.PublicInterface.Failover != AddressFailover.None;
        Board = new FindingBoard(
            cluster.Identity.Address, cluster.Forwards, cluster.Replica, cluster.Store, cluster.Network, time,
            logging.CreateLogger<FindingBoard>())
        {
            Served = () => hasFailover ? plane.DataPlane.HeldAddresses.ToHashSet() : null,
        };
        Board.Add(() => UnservedAddresses.Find(cluster.Store.State, Board.View, hasLog: !cluster.Replica.Status.DirectoryEmpty));
        _leader = new FindingLeader(
            () => Board.View, cluster.Replica, cluster.Store, cluster.Proposer, time, logging.CreateLogger<FindingLeader>());
        Board.Add(() => LoginFindings.Read(nodes.Registry.BlockedLogins));
        Board.Add(nodes.Refused.Read);
        bool compares = hasFailover && !plane.Options.IsWitness;
        if (plane.DataPlane.Paths is null && !compares)
            return;
        Paths = new PathWatcher(
            () => cluster.Store.State, () => plane.Tables.View, plane.DataPlane.Paths, plane.Options.SourceNat,
            () => nodes.Service.Faults, time, logging.CreateLogger<PathWatcher>())
        {
            Compares = compares,
            OtherVerdicts = () => Board.View.Reports.Where(r => r.Replica != cluster.Identity.Address).SelectMany(r => r.Verdicts),
            PublicSide = plane.DataPlane.Public is { } observer
                ? new PublicSide(observer, cluster.File.Started.PublicInterface.Failover, cluster.Replica.Self)
                : null,
        };
        Board.Add(() => Paths.Findings);
        Board.Verdicts = () => Paths.Verdicts;
    }

    public FindingBoard Board { get; }

    /// <summary>Null if this replica forwards nothing.</summary>
    public PathWatcher? Paths { get; }

    /// <summary>Adds the findings that follow from the configuration and from controllers.</summary>
    /// <param name="file">Returns the present content of this replica's file.</param>
    public void AddConfiguration(ClusterModule cluster, DataPlaneOptions plane, LocalMachine local, Func<LoadBalancerOptions> file)
    {
        IEnumerable<Introduction> Members() => cluster.Replica.Status.Membership.Members.Where(member => member.Id != cluster.Replica.Self)
            .Select(member => cluster.Network.Directory.Find(member.Id)?.Introduction).OfType<Introduction>();
        ConfigurationFindings configuration = new(
            plane, () => cluster.Store.State, () => local.View, Members, () => file().UnusedAddresses);
        Board.Add(configuration.Read);
        Board.Add(new AccessFindings(cluster.File.Started.Security, () => cluster.Store.State).Read);
        Board.Add(new ControllerFindings(cluster.Controllers, () => cluster.Contact.Age).Read);
    }

    public void Start()
    {
        Paths?.Start();
        Board.Start();
        _leader.Start();
    }

    public async ValueTask DisposeAsync()
    {
        await _leader.DisposeAsync();
        await Board.DisposeAsync();
        if (Paths is not null)
            await Paths.DisposeAsync();
    }
}
