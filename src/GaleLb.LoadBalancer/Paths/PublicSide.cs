using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Finds out whether the clients of each service address can reach this replica, and get its answers.</summary>
internal sealed class PublicSide(IPublicObserver observer, AddressFailover failover, MemberId self)
{
    /// <summary>Service addresses from which one round asks. Some switches close a port above 15 ARP packets a second.</summary>
    private const int AddressQuestionsMax = 4;

    /// <summary>Handshakes in a row that nodes have answered in vain, after which a lost default route counts.</summary>
    private const int UnfinishedMin = 5;

    private static readonly TimeSpan NeighboursPause = TimeSpan.FromSeconds(9);

    /// <summary>A client that has succeeded through a gateway within this time outweighs the silence of all neighbours.</summary>
    private static readonly TimeSpan RefutesFor = TimeSpan.FromSeconds(5);

    private Dictionary<(string Interface, IPAddress Own), NeighbourRecord> _links = [];
    private Dictionary<IPAddress, PublicAddress> _addresses = [];
    private Dictionary<ServiceId, ulong> _datagrams = [];
    private TimeSpan? _neighboursAt;

    /// <summary>The addresses whose connections a move would end.</summary>
    private HashSet<IPAddress> _pinned = [];

    /// <inheritdoc cref="ReplicaFitness.Addresses"/>
    public ImmutableSortedDictionary<IPAddress, AddressAccess> Access { get; private set; } = ReplicaFitness.Unknown.Addresses;

    public ImmutableArray<Finding> Findings { get; private set; } = [];

    public async Task FollowAsync(PathRound round, ForwardingTable table, ImmutableArray<PathHandshakes> handshakes, LinkQuality toNodes)
    {
        _addresses = table.Services.Select(row => row.Address).OfType<IPAddress>().Distinct()
            .ToDictionary(address => address, address => _addresses.GetValueOrDefault(address) ?? new PublicAddress());
        _pinned = round.State.Addresses.Values.Any(assigned => assigned.IsSource) ? [] : [.. AddressesWithL4(table)];
        NoteClients(round, table, handshakes);
        NoteDatagrams(table, round.Now);
        if (failover != AddressFailover.None)
        {
            NoteRoutes(round);
            await AskAsync(round);
        }

        HashSet<IPAddress> routed = failover == AddressFailover.Bgp ? [.. AddressesWithL4(table).Where(HasDefaultRoute)] : [];
        Access = _addresses.Select(a => KeyValuePair.Create(
                a.Key, Judge(a.Key, a.Value, round) with { ToNodes = toNodes, HasDefaultRoute = routed.Contains(a.Key) }))
            .Where(a => a.Value != default).ToImmutableSortedDictionary(IpKey.Order);
        // The addresses of one link can differ in their clients.
        Findings =
        [
            .. _addresses.SelectMany(address => Describe(address.Key, address.Value, round))
                .OrderByDescending(finding => finding.Severity).DistinctBy(finding => finding with { Severity = default }),
        ];
    }

    private static IEnumerable<IPAddress> AddressesWithL4(ForwardingTable table) =>
        table.Services.Where(row => row.Forwarding == ForwardingMode.L4).Select(row => row.Address).OfType<IPAddress>().Distinct();

    private static IEnumerable<AddressAccess> OfOthers(IPAddress address, PathRound round) =>
        round.Others.Select(other => other.Addresses.GetValueOrDefault(address));

    private void NoteClients(PathRound round, ForwardingTable table, ImmutableArray<PathHandshakes> handshakes)
    {
        (ServiceRow Row, PathHandshakes Path)[] all =
        [
            .. from path in handshakes
               join row in table.Services on path.Service equals row.Id
               where row.Address is not null
               select (row, path),
        ];
        var byAddress = all.Where(one => one.Row.Protocol == Protocol.Tcp && one.Path.Node != PathHandshakes.Fenced)
            .ToLookup(one => one.Row.Address!, one => (new ClientPath(one.Row.Name, one.Row.Address, ""), one.Path));
        IPNetwork[] subnets = [.. _links.Values.SelectMany(link => link.Neighbours.Subnets)];
        foreach ((IPAddress address, PublicAddress known) in _addresses)
            known.NoteClients(byAddress[address], subnets, round.Now);
        foreach ((ServiceRow row, PathHandshakes path) in all)
        {
            (IPAddress address, PublicAddress known) = (row.Address!, _addresses[row.Address!]);
            if (row.Protocol == Protocol.Udp && path.Client is { } sender)
                known.IsLastSenderNear = Array.Exists(subnets, subnet => subnet.Contains(sender));
            if (path.Node != PathHandshakes.Fenced)
                known.ClientAt = round.Now;
            else if (round.State.Addresses.GetValueOrDefault(IpKey.Of(address)) is { } assigned && assigned.Holder != self)
                known.NoteStray(round.Now);
        }
    }

    /// <summary>UDP with L2 and L3 has no handshakes, and one L4 flow can last for days.</summary>
    private void NoteDatagrams(ForwardingTable table, TimeSpan now)
    {
        ServiceRow[] rows = [.. table.Services.Where(row => row is { Protocol: Protocol.Udp, Address: not null })];
        ImmutableArray<ServiceCounter> counters = rows.Length == 0 ? [] : observer.ReadServiceCounters();
        Dictionary<ServiceId, ulong> before = _datagrams;
        _datagrams = counters.DistinctBy(counter => counter.Service).ToDictionary(c => c.Service, c => c.Traffic.PacketsToNode);
        foreach (ServiceRow row in rows.Where(r => _datagrams.GetValueOrDefault(r.Id) > before.GetValueOrDefault(r.Id, ulong.MaxValue)))
            _addresses[row.Address!].NoteDatagrams(now);
    }

    /// <summary>A replica that has given an address away sees no more clients. So it keeps the last one until that has a route.</summary>
    private void NoteRoutes(PathRound round)
    {
        foreach ((IPAddress address, PublicAddress known) in _addresses)
        {
            if (known.ClientAt == round.Now || known.HadDefaultRoute is null)
                known.HadDefaultRoute = known.HadDefaultRoute == true || HasDefaultRoute(address);
            bool isKept = known.Unrouted is { Client: var client } && !observer.HasRoute(address, client);
            if (OfOthers(address, round).Any(other => other.HasRoutes))
                known.RoutedElsewhereAt = round.Now;
            if (!isKept || !(round.Now - known.RoutedElsewhereAt < NeighboursPause))
                known.Unrouted = null;
        }

        var routed = _addresses.Values.Where(known => !known.Routed.Traffic.IsIdle).Select(one => (one.Routed.Path, one.Routed.Traffic));
        var datagrams = round.Traffic.Addresses.Where(address => address.Value.IsUdp).Select(address => (address.Key, address.Value));
        foreach ((ClientPath path, PathTraffic traffic) in routed.Concat(datagrams))
        {
            if (path.Address is not { } address || _addresses.GetValueOrDefault(address) is not { } known)
                continue;
            if (FindUnrouted(address, known, traffic, round.Now) is { } client)
                known.Unrouted = (client, path);
        }
    }

    private IPAddress? FindUnrouted(IPAddress address, PublicAddress known, PathTraffic traffic, TimeSpan now)
    {
        bool hasSucceeded = now - traffic.SucceededAt < RefutesFor;
        bool needsAnswers = traffic.IsUdp ? hasSucceeded : traffic is { HasFailed: true, Failed.Answered: > 0 };
        // Clients that give up within a second repeat no SYN, so that none of them is known.
        bool mayHaveLostRoute = !hasSucceeded && traffic.Failed.Answered >= UnfinishedMin && known.HadDefaultRoute == true;
        // Beside a default route, a client has none only on purpose.
        if (!(needsAnswers || mayHaveLostRoute) || HasDefaultRoute(address))
            return null;
        if (needsAnswers && traffic.Client is { } client)
            return observer.HasRoute(address, client) ? null : client;
        return mayHaveLostRoute ? IPublicObserver.Elsewhere(address.AddressFamily) : null;
    }

    private bool HasDefaultRoute(IPAddress address) => observer.HasRoute(address, IPublicObserver.Elsewhere(address.AddressFamily));

    private async Task AskAsync(PathRound round)
    {
        FollowNeighbours(round.Now);
        HashSet<IPAddress> held = failover == AddressFailover.Arp ? [.. observer.HeldAddresses] : [];
        foreach ((IPAddress address, PublicAddress known) in _addresses)
        {
            if (failover == AddressFailover.Arp)
                known.CarriedElsewhere |= OfOthers(address, round).Select(other => other.ToGateway.Carries).DefaultIfEmpty().Max();
            if (!held.Contains(address))
                known.NoteAbsence();
            else if (OfOthers(address, round).Any(other => other.HasStrays))
                observer.AnnounceAgain(address);
        }

        (NeighbourQuestion Question, NeighbourRecord Link)[] fromServices =
        [
            .. (from address in _addresses
                where held.Contains(address.Key) && address.Value.IsQuestionDue(round.Now)
                orderby address.Value.AskedAt
                from link in LinksOf(address.Key)
                where link.Gateway is { } gateway && AreNeighbours(link.Neighbours, address.Key, gateway)
                select (new NeighbourQuestion(link.Neighbours.Interface, address.Key, link.Gateway!), link)).Take(AddressQuestionsMax),
        ];
        IReadOnlySet<NeighbourQuestion> answered =
            await observer.AskAsync([.. _links.Values.SelectMany(link => link.Ask()), .. fromServices.Select(asked => asked.Question)]);
        foreach (NeighbourRecord link in _links.Values)
            link.Take(answered, round.Packets);
        foreach ((NeighbourQuestion question, _) in fromServices.Where(asked => asked.Question.Target.Equals(asked.Link.Gateway)))
            _addresses[question.From].NoteQuestion(answered.Contains(question), round.Now);

        // Routers ignore questions from other subnets.
        static bool AreNeighbours(PublicNeighbours link, IPAddress address, IPAddress gateway) =>
            link.Subnets.Any(subnet => subnet.Contains(address) && (gateway.IsIPv6LinkLocal || subnet.Contains(gateway)));
    }

    private void FollowNeighbours(TimeSpan now)
    {
        if (now - _neighboursAt < NeighboursPause)
            return;
        _links = observer.ReadNeighbours().Where(link => _addresses.Keys.Any(a => a.AddressFamily == link.Own.AddressFamily))
            .ToDictionary(link => (link.Interface, link.Own), link =>
            {
                NeighbourRecord known = _links.GetValueOrDefault((link.Interface, link.Own)) ?? new NeighbourRecord(link);
                known.Neighbours = link;
                return known;
            });
        _neighboursAt = now;
    }

    private NeighbourRecord[] LinksOf(IPAddress address)
    {
        string? name = observer.InterfaceOf(address);
        return
        [
            .. _links.Values.Where(link => link.Neighbours.Own.AddressFamily == address.AddressFamily)
                .Where(link => name is null || link.Neighbours.Interface == name),
        ];
    }

    /// <summary>With BGP, each replica may have another router, so that only its own past shows what a link should do.</summary>
    private (Neighbourhood? HearsOnly, FrameSizes Loses) FindFaults(PublicAddress known, NeighbourRecord[] links, PathRound round)
    {
        if (links.All(link => link.HearsOnly is not null && (link.HasHeardMore || failover == AddressFailover.Arp)))
            return (round.Now - known.SucceededAt < RefutesFor ? null : links.Max(link => link.HearsOnly), FrameSizes.None);
        FrameSizes lost = links.Aggregate(FrameSizes.All, (sizes, link) => sizes & link.Measure.Loses);
        FrameSizes expected = links.Max(link => link.Measure.HasCarried) | known.CarriedElsewhere;
        return (null, (lost & expected) == FrameSizes.None ? FrameSizes.None : lost);
    }

    /// <summary>Whether the gateway may only limit its answers. Handshakes are small, so they say nothing about large frames.</summary>
    private static bool IsUnnoticed(FrameSizes loses, PublicAddress known) => loses.HasFlag(FrameSizes.Small) && known.AreClientsSteady;

    private AddressAccess Judge(IPAddress address, PublicAddress known, PathRound round)
    {
        NeighbourRecord[] links = LinksOf(address);
        (Neighbourhood? hearsOnly, FrameSizes loses) = FindFaults(known, links, round);
        // A move that ends connections needs most clients to fail.
        bool isPinned = _pinned.Contains(address), mostSucceed = known.AreMostClientsNear && round.Now - known.AnySucceededAt < RefutesFor;
        bool isRefuted = IsUnnoticed(loses, known) && (isPinned || round.Now - known.SucceededAt < RefutesFor);
        AddressAccess own = new()
        {
            HearsOnly = isPinned && mostSucceed ? null : hearsOnly,
            ToGateway = new(
                isRefuted ? FrameSizes.None : loses,
                known.Unrouted is null && links.Length > 0 ? links.Min(link => link.Measure.Carries) : FrameSizes.None),
            Unrouted = known.Unrouted?.Client,
            HasStrays = known.HasStrays(round.Now),
            Idle = round.Now - known.ClientAt,
        };
        AddressAccess[] faults = [.. OfOthers(address, round).Where(other => other.IsImpaired)];
        bool isSound = own.Unrouted is null && (links.Length == 0 || !links.All(link => link.HasLostSome));
        if (faults.Length == 0 || !isSound)
            return own;
        IPAddress[] clients = [.. faults.Select(fault => fault.Unrouted).OfType<IPAddress>()];
        bool hearsEnough = own.HearsOnly is null || faults.All(fault => fault.HearsOnly <= own.HearsOnly);
        Neighbourhood steadiest = links.Where(link => !link.Measure.IsWeak).Select(link => link.Steady).DefaultIfEmpty().Max();
        return own with
        {
            Hears = steadiest,
            HasRoutes = hearsEnough && clients.Length > 0 && clients.All(client => observer.HasRoute(address, client)),
        };
    }

    private IEnumerable<Finding> Describe(IPAddress address, PublicAddress known, PathRound round)
    {
        AddressAccess access = Access.GetValueOrDefault(address);
        NeighbourRecord[] links = LinksOf(address);
        (Neighbourhood? hearsOnly, FrameSizes loses) = FindFaults(known, links, round);
        Severity ofGateway = known.AreAllClientsNear && round.Now - known.AnySucceededAt < RefutesFor ? Severity.Risk : Severity.Outage;
        foreach (NeighbourRecord link in loses == FrameSizes.None ? [] : links)
            yield return DescribeLoss("the gateway", loses, known, round.Now) with { Subject = link.Neighbours.Interface };
        if (access.ToNodes.Loses != FrameSizes.None)
            yield return DescribeLoss("the nodes", access.ToNodes.Loses, known, round.Now);

        bool worksElsewhere = OfOthers(address, round).Any(other => other.Hears > hearsOnly);
        foreach (NeighbourRecord link in hearsOnly is null ? [] : links)
        {
            // Without a gateway, the other replicas may just be switched off.
            bool mayBeAlone = link.Neighbours.Gateways.IsEmpty && !round.Others.Any(o => o.Addresses.GetValueOrDefault(address).IsImpaired);
            if (worksElsewhere || (link.HasHeardMore && !mayBeAlone))
                yield return DescribeSilence(link) with { Subject = link.Neighbours.Interface, Severity = ofGateway };
        }

        bool hasLostRoute = known.HadDefaultRoute == true && known.Routed.Traffic.HasFailed;
        if (known.Unrouted is var (client, path) && (hasLostRoute || round.Now - known.RoutedElsewhereAt < NeighboursPause))
        {
            string route = client.Equals(IPublicObserver.Elsewhere(client.AddressFamily)) ? "default route" : $"route to {client}";
            yield return TrafficDiagnosis.DescribeUnsent(path, $"this machine has no {route}");
        }

        if (known.IsFiltered)
        {
            yield return new(
                FindingCode.AddressFiltered,
                "the gateway answers this replica's own address, but not the service address; allow that address in the port security "
                + "or anti-spoofing filter of the switch or hypervisor, and remove static neighbour entries for it")
            { Subject = $"{address}", Severity = ofGateway };
        }

        if (access.HasStrays)
        {
            yield return new(
                FindingCode.RouterStale,
                $"new clients still arrive at replica {self}, which no longer holds the address, although the holder announces it again; "
                + "clear the router's neighbour entry for it, and let the router accept gratuitous ARP")
            { Subject = $"{address}", IsOfCluster = true };
        }
    }

    private static Finding DescribeLoss(string to, FrameSizes loses, PublicAddress known, TimeSpan now) => new(
        FindingCode.LinkLossy,
        loses.HasFlag(FrameSizes.Small)
            ? $"the link to {to} loses many frames, or keeps failing; check the cable, the ports of a bond, and the error counters of the "
                + "switch port"
            : $"the link to {to} carries small frames, but none of the full size; check the MTU of the switch port, and of VLANs and "
                + "tunnels on the way")
    { Severity = now - known.ClientAt < 3 * NeighboursPause && !IsUnnoticed(loses, known) ? Severity.Outage : Severity.Risk };

    private static Finding DescribeSilence(NeighbourRecord link) => new(
        FindingCode.PublicSideSilent,
        link.HearsOnly == Neighbourhood.Nobody
            ? $"no gateway or replica answers {link.Neighbours.Own}; check the cable, and the VLAN and port security of the switch port"
            : $"other replicas answer {link.Neighbours.Own}, but no gateway does ({string.Join(", ", link.Neighbours.Gateways)}); "
                + "check the router, and the VLANs on the way to it");
}
