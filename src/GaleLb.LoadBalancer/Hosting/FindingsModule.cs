using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Findings.Configuration;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Hosting;

/// <summary>Probes the paths to nodes, collects findings, shares them with the other replicas and, as the leader, acts on them.</summary>
internal sealed class FindingsModule : IAsyncDisposable
{
    private readonly ReplicaContext _context;
    private readonly WorkList _work;

    public FindingsModule(ReplicaContext context, DataPlaneModule plane, ClusterModule cluster, NodesModule nodes)
    {
        _context = context;
        ReplicaFacts facts = context.Facts;
        Parts = new ReplicaParts(
            context.Identity, context.File, context.Store, context.Replica, context.Network, cluster.Contact, cluster.Settings,
            cluster.Digests, plane.DataPlane, plane.Options, plane.Tables, plane.Capacity, plane.Records, nodes.LocalNodes,
            context.Environment.Machine, plane.Missing);
        Services = new ServiceStates(
            (node, service) => FailedCheck.Of(nodes.Checker.FindLastResult(node.Name, service), nodes.Heartbeats.Of(node.Name)));
        LastStop = new LastStop(context.File.Started.Quorum.DataDirectory, context.Time, context.Logging.CreateLogger("gale-lb"));

        // The time until the view is stale begins now, since opening a large log can take as long.
        facts.Findings.Publish(FindingsView.Empty);
        Paths = CreatePathWatcher(plane, nodes);
        Func<IEnumerable<IPAddress>> readServed = () => UnservedAddresses.ServedHere(plane.DataPlane, facts.Fitness.View);
        Board = new FindingBoard(
            context.Identity.Address, plane.Forwards, context.Replica, context.Store, context.Network, facts.Sources, facts.Paths,
            context.Failover == AddressFailover.None ? null : readServed, facts.Findings, context.Time, context.Log<FindingBoard>());
        FindingLeader leader = new(
            facts.Findings, context.Replica, context.Store, cluster.Proposer, context.Time, context.Log<FindingLeader>());
        _work = new WorkList(Paths, Board, leader);
        AddFindings(facts.Sources);
    }

    public ReplicaParts Parts { get; }

    public ServiceStates Services { get; }

    public LastStop LastStop { get; }

    public FindingBoard Board { get; }

    /// <summary>Null if this replica forwards nothing.</summary>
    public PathWatcher? Paths { get; }

    public void Start()
    {
        LastStop.NoteStart();
        _work.Start();
    }

    public ValueTask DisposeAsync() => _work.DisposeAsync();

    private PathWatcher? CreatePathWatcher(DataPlaneModule plane, NodesModule nodes)
    {
        bool compares = _context.Failover != AddressFailover.None && !plane.Options.IsWitness;
        if (plane.DataPlane.Paths is null && !compares)
            return null;
        return new PathWatcher(
            _context.Store, plane.Tables, plane.DataPlane.Paths, plane.Options.SourceNat, () => nodes.Service.Faults,
            _context.Facts.Fitness, _context.Facts.Paths, _context.Time, _context.Log<PathWatcher>())
        {
            Compares = compares,
            OtherVerdicts = ReadOtherVerdicts,
            HeldAddresses = () => plane.DataPlane.HeldAddresses,
            PublicSide = plane.DataPlane.Public is { } observer ? new PublicSide(observer, _context.Failover, _context.Replica.Self) : null,
        };
    }

    /// <summary>Adds the findings that need the parts of several modules.</summary>
    private void AddFindings(FindingSources findings)
    {
        StateStore store = _context.Store;
        ReplicaFaults replica = new(Parts);
        findings.AddWarnings(() => Finding.Each(FindingCode.ClientsRefused, Parts.Settings.Refusal ?? Parts.ControlPlaneTimeout));
        findings.AddWarnings(replica.OfDataPlane);
        findings.Add(replica.OfForwarding);
        findings.Add(replica.OfConsensus);
        findings.Add(replica.OfReplicas);
        findings.Add(LastStop.Read);

        ServiceFaults services = new(Services, _context.Time);
        findings.Add(() => services.Find(store.State, _context.Facts.Findings.View.HasLeader));
        findings.Add(() => Paths?.Findings ?? []);

        ConfigurationFindings configuration = new(
            _context.PlaneOptions, store, _context.Environment.Machine, ReadOtherMembers, () => _context.OnDisk.Options.UnusedAddresses);
        findings.Add(configuration.Read);
        findings.Add(new AccessFindings(_context.File.Started.Security).Read);
    }

    private IEnumerable<PathVerdict> ReadOtherVerdicts() => _context.Facts.Findings.View.Reports
        .Where(report => report.Replica != _context.Identity.Address)
        .SelectMany(report => report.Verdicts);

    private IEnumerable<Introduction> ReadOtherMembers()
    {
        foreach (Member member in _context.Replica.Status.Membership.Members)
        {
            if (member.Id != _context.Replica.Self && _context.Network.Directory.Find(member.Id)?.Introduction is { } theirs)
                yield return theirs;
        }
    }
}
