using System.Net;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.State.Commands;
using GaleLb.State.Events;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>
/// Checks the promise of docs/operations/failover.md, and what health says, from the moment at which the links stop changing. What it
/// expects follows from the links, and never from a decision of the replicas.
/// </summary>
/// <remarks>
/// <see cref="Promised"/>, <see cref="Quiet"/>, <see cref="HasSplitRacks"/>, <see cref="CanElect"/> and <see cref="HasBlindLeader"/> with
/// <see cref="ReturnTime"/> are exceptions that docs/reference/addresses.md names. No scenario has the others.
/// </remarks>
internal sealed class PromiseChecker(Site site, Scenario scenario)
{
    private static readonly TimeSpan Usual = TimeSpan.FromSeconds(30);

    /// <summary>The longest pause between two probes of a failed path, and the time until a second one confirms the repair.</summary>
    private static readonly TimeSpan ProbePause = TimeSpan.FromSeconds(36);

    /// <summary>Findings take some seconds to end and to spread, after the last client has failed.</summary>
    private static readonly TimeSpan HealthDelay = TimeSpan.FromSeconds(15);

    /// <summary>When the nodes that a blind leader has removed return, the replicas probe them anew to find out who reaches them.</summary>
    private static readonly TimeSpan ReturnTime = TimeSpan.FromSeconds(20);

    private readonly TimeSpan _begunAt = site.World.Now;
    private readonly FailedLinks _links = site.World.Links;
    private (bool AreServed, TimeSpan Since) _clients = (true, site.World.Now);
    private readonly Dictionary<IPAddress, List<ulong>> _holders = [];
    private string? _places, _firstReceivers;
    private bool _wasBlind;
    private TimeSpan? _returnedAt;

    public bool CanBeServed => site.Layout.Balancers.Any(CanServe);

    /// <summary>The time after which clients must be served.</summary>
    public TimeSpan Promised => CanBeServed && site.Layout.Balancers.Where(CanServe).All(WasRepaired) ? Usual + ProbePause : Usual;

    /// <summary>The time for which no client tries. Only clients show a fault that looks like a firewall which drops probes.</summary>
    public TimeSpan Quiet => scenario.IsQuiet && !site.Layout.Balancers.Any(HasFlappedTwice) ? Promised : TimeSpan.Zero;

    /// <summary>How much longer to watch, so that each path gets a further probe when all has settled.</summary>
    public TimeSpan Remaining => new[] { _begunAt + Settled, _returnedAt + ReturnTime ?? _begunAt }.Max() + ProbePause - site.World.Now;

    /// <summary>The time from the last change of links to the last moment at which clients failed.</summary>
    public TimeSpan Outage { get; private set; }

    /// <summary>The first thing that was not as promised; null if there is none.</summary>
    public string? Violation { get; private set; }

    /// <summary>The time after which nothing may move. With BGP, a repaired balancer offers its routes again until then.</summary>
    private TimeSpan Settled => site.Layout.Balancers.Any(WasRepaired) ? Usual + ProbePause : Usual;

    private TimeSpan Age => site.World.Now - _begunAt;

    /// <summary>
    /// Whether two of five replicas with announced source addresses reach each other, but hear of no replica that reaches a majority. To
    /// them, that looks like the failure of the others, so they keep their routes.
    /// </summary>
    private bool HasSplitRacks => site.Layout is { Sources: SourceKind.Racks, Replicas: 5 }
        && site.Layout.Balancers.Any(one => GetsCopies(one) && !HearsOfLeader(one));

    /// <summary>Whether Raft can elect a leader. With five voters, each that reaches a majority may have too old a log for that.</summary>
    private bool CanElect => site.World.Machines.Any(candidate => site.Layout.Replicas < 2 * site.World.Machines.Count(
        voter => _links.AreLinked(candidate.Number, voter.Number) && !voter.Log.IsNewerThan(candidate.Log)));

    /// <summary>Whether the leader has removed all nodes, which follows from its links.</summary>
    private bool HasBlindLeader => site.World.Leader is { } leader && IsBlind(leader.Number)
        && leader.Replica?.State.Services[Layout.ServiceName] is { Ring: null };

    /// <summary>Whether links half work, and no move can help: all have the same fault, or those that get the clients can serve.</summary>
    private bool GainsNothing { get; } = FailedLinks.HalfWorking.Any(fault => HasNoGain(site, scenario, fault));

    /// <summary>Called several times a second.</summary>
    public void Look()
    {
        bool areServed = site.AreClientsServed();
        if (areServed != _clients.AreServed)
            _clients = (areServed, site.World.Now);
        if (!areServed)
            Outage = Age;
        _firstReceivers ??= DescribeReceivers();
        if (GainsNothing && DescribeReceivers() != _firstReceivers)
            Violation ??= $"after {Age.TotalSeconds:F0} s, clients move without a gain, from {_firstReceivers} to {DescribeReceivers()}";
        _wasBlind |= HasBlindLeader;
        if (_wasBlind && site.World.Leader?.Replica?.State.Services[Layout.ServiceName] is { Ring: not null })
            _returnedAt ??= site.World.Now;
        if (Age < Promised || site.World.Now - _returnedAt < ReturnTime)
            return;
        string? violation = CanBeServed && CanElect && !HasSplitRacks && !HasBlindLeader ? FindOutage() ?? FindMove() : null;
        violation ??= site.Replicas.Select(FindWrongHealth).OfType<string>().FirstOrDefault();
        if (violation is not null)
            Violation ??= $"after {Age.TotalSeconds:F0} s, {violation}";
    }

    /// <summary>
    /// Called for service and source addresses. Replicas learn of faults one after the other, so an address may return once to where it has
    /// been. A second return has no cause, however early it is.
    /// </summary>
    public void NoteAssignment(AssignAddress assignment)
    {
        if (!_holders.TryGetValue(assignment.Address, out List<ulong>? holders))
            _holders[assignment.Address] = holders = [];
        if (holders.LastOrDefault() != assignment.To.Value)
            holders.Add(assignment.To.Value);
        if (holders.Count(holder => holder == assignment.To.Value) > 2)
            Violation ??= $"after {Age.TotalSeconds:F0} s, {assignment.Address} goes back and forth: {string.Join(", ", holders)}";
    }

    private static bool HasNoGain(Site site, Scenario scenario, char fault)
    {
        FailedLinks links = scenario.Last;
        int faulty = site.Layout.Balancers.Count(balancer => links.Has(balancer, fault));
        if (faulty == 0 || faulty == site.Layout.Replicas)
            return faulty > 0;
        IEnumerable<int> receivers = site.Layout.IsRouted ? site.Layout.Balancers : [scenario.Holder];
        // A replica cannot see the clients that a link keeps from it. So it gives way if that ends no connection.
        bool seemsToFail = site.Layout.Sources != SourceKind.NoSources && scenario.Clients == Clients.Near
            && fault is FailedLinks.Gateway or FailedLinks.LimitedAnswers;
        return receivers.All(one => links.CarriesClients(one, scenario.Clients) && !(seemsToFail && links.Has(one, fault)));
    }

    /// <summary>Whether no balancer that a leader of five reaches hears the nodes, while each replica misses some balancer.</summary>
    private bool IsBlind(int leader) => site.Layout.Replicas == 5
        && !site.Layout.Balancers.Any(balancer => _links.AreLinked(leader, balancer) && _links.ReachesNodes(balancer))
        && !site.Layout.All.Any(replica => site.Layout.Balancers.All(balancer => _links.AreLinked(replica, balancer)));

    private bool CanServe(int balancer) => ReachesClients(balancer) && _links.ReachesNodes(balancer) && ReachesMajority(balancer);

    /// <summary>Whether a balancer has got its link to the nodes back after so long that its probes have become rare.</summary>
    private bool WasRepaired(int balancer) =>
        _links.ReachesNodes(balancer) && scenario.Before.Where(set => !set.Links.ReachesNodes(balancer)).Sum(set => set.Seconds) >= 20;

    /// <summary>Whether the failed link of a balancer to the nodes has twice worked so briefly that no probe need have passed.</summary>
    private bool HasFlappedTwice(int balancer) =>
        !_links.ReachesNodes(balancer) && scenario.Before.Count(set => set.Links.ReachesNodes(balancer) && set.Seconds <= 3) >= 2;

    private bool ReachesClients(int balancer) =>
        _links.CarriesClients(balancer, site.Clients) && (!site.Layout.IsRouted || _links.HasSession(balancer));

    private bool ReachesMajority(int replica) =>
        2 * site.Layout.All.Count(other => _links.AreLinked(replica, other)) > site.Layout.Replicas;

    private bool GetsCopies(int replica) => site.Layout.Balancers.Any(other => other != replica && _links.CanCall(other, replica));

    private bool HearsOfLeader(int replica) => site.Layout.All.Any(other => _links.AreLinked(replica, other) && ReachesMajority(other));

    private string? FindOutage()
    {
        if (!_clients.AreServed)
            return $"clients fail: {DescribePlaces()}";
        // With racks, the answers for open connections follow the routes of the source addresses.
        IEnumerable<IPAddress> sources = site.Layout.Sources == SourceKind.Racks ? site.Replicas.SelectMany(one => one.Sources) : [];
        return sources.FirstOrDefault(source => !site.Replicas.Any(replica => site.HasRoute(replica, source))) is { } unrouted
            ? $"open connections hang, because {unrouted} has no route"
            : null;
    }

    private string? FindMove()
    {
        if (Age < Settled)
            return null;
        string places = DescribePlaces();
        _places ??= places;
        return places == _places ? null : $"something moves without a cause, from {_places} to {places}";
    }

    private string DescribePlaces() => $"leader '{site.World.Leader?.Number}', {DescribeReceivers()}";

    private string DescribeReceivers() => string.Join(
        ", ", site.Layout.Addresses.Select(address => $"{address} at '{string.Concat(site.ReceiversOf(address).Select(r => r.Number))}'"));

    private string? FindWrongHealth(ModelBalancer replica)
    {
        FindingsView health = replica.Health;
        TimeSpan lasted = site.World.Now - _clients.Since;
        if (!_clients.AreServed)
        {
            bool isWrong = lasted >= Usual && health.Summary.StartsWith("clients are served", StringComparison.Ordinal);
            return isWrong && CanObserveOutage(replica) ? $"clients fail, but replica {replica.Number} says: {health.Summary}" : null;
        }

        bool reachesHolders =
            site.Layout.Addresses.All(address => site.ReceiversOf(address).Any(one => HearsOf(replica.Number, one.Number)));
        bool saysOutage = health.Visible.Any(f => f.Severity == Severity.Outage && (CanBeServed || !IsAboutUnheardNodes(f.Key, health)));
        return lasted >= HealthDelay && reachesHolders && saysOutage
            ? $"clients are served, but replica {replica.Number} says: {health.Summary}"
            : null;
    }

    /// <summary>
    /// Nodes that no leader hears may still serve, and no replica can tell that from their failure. A replica without a leader keeps its
    /// table, so it may even serve with nodes that the leader has removed.
    /// </summary>
    private bool IsAboutUnheardNodes(FindingKey finding, FindingsView health) => finding.Code == FindingCode.NoNodes
        ? !health.HasLeader && site.Replicas.Any(replica => replica.State.Services[Layout.ServiceName].Ring is null)
        : finding.Code == FindingCode.NodesSuspect;

    /// <summary>A replica cannot know that clients fail at another one of which it does not hear, even through a third one.</summary>
    private bool CanObserveOutage(ModelBalancer replica) => site.Layout.Addresses.Any(address =>
    {
        ModelBalancer[] receivers = [.. site.ReceiversOf(address)];
        return receivers.Length == 0 || receivers.Any(one => !site.Serves(one, address) && HearsOf(replica.Number, one.Number));
    });

    private bool HearsOf(int replica, int other) =>
        site.Layout.All.Any(between => _links.AreLinked(replica, between) && _links.AreLinked(between, other));
}
