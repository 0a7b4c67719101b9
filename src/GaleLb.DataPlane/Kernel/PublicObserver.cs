using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Probes;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Asks the neighbours on the public interfaces, to find out whether clients can reach this replica.</summary>
internal sealed class PublicObserver(
    KernelSetup setup, DataPlaneState state, PathSockets sockets, IPathObserver paths, LeasedAddresses leased, ReplicaSource replicaSource,
    ITrafficCounters counters) : IPublicObserver
{
    /// <summary>The most gateways, and the most replicas, that are asked on one interface and in one IP version.</summary>
    private const int NeighboursMax = 4;

    /// <summary>How long to wait after a question that measures, after another one, and at last for those that are still open.</summary>
    private static readonly TimeSpan MeasureWait = TimeSpan.FromMilliseconds(40), AnswerWait = TimeSpan.FromMilliseconds(100),
        LastWait = TimeSpan.FromMilliseconds(800);

    /// <summary>The MAC addresses from which the gateways have last answered; zero if they have not. It needs the sockets' lock.</summary>
    private Dictionary<(string Interface, IPAddress Gateway), MacAddress> _gateways = [];

    public ImmutableArray<IPAddress> HeldAddresses => leased.Held;

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => counters.ReadServiceCounters();

    public string? InterfaceOf(IPAddress service) => setup.Options.RoutesAddresses ? null : leased.Moving?.InterfaceOf(service);

    public void AnnounceAgain(IPAddress service) => leased.Moving?.AnnounceAgain(service);

    public bool HasRoute(IPAddress service, IPAddress client) =>
        sockets.ClientRoutes.Find(service, client).Length > 0 || paths.FindReturnObstacle(service, client) is null;

    public ImmutableArray<PublicNeighbours> ReadNeighbours()
    {
        // The status says that the kernel refuses packet sockets.
        if (sockets.Probes is null)
            return [];
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        NetworkSnapshot network = NetworkSnapshot.Read(netlink).WithoutMoving();
        ILookup<int, IPAddress> gateways = Gateways.Read().ToLookup(hop => hop.Ifindex, hop => hop.Gateway);
        IPAddress[] replicas = [.. replicaSource.Read().Addresses.Select(replica => replica.Address).Except(leased.Moving?.Known ?? [])];
        Link[] links = [.. setup.Links.Public.Select(link => network.Find(link.Ifindex)).OfType<Link>().Where(link => !link.IsHeaderless)];
        lock (sockets.Gate)
        {
            foreach (Link link in state.IsDisposed ? [] : links)
                sockets.Neighbours[link.Name] = (sockets.Neighbours.GetValueOrDefault(link.Name).Socket ?? new(link.Ifindex), link);
        }

        IEnumerable<IGrouping<AddressFamily, InterfaceAddress>> AddressesByFamily(Link link) =>
            network.AddressesOf(link.Ifindex).Where(a => a.IsGlobal).GroupBy(a => a.Address.AddressFamily);
        IEnumerable<IPAddress> ReplicasIn(ImmutableArray<IPNetwork> subnets) =>
            replicas.Where(replica => subnets.Any(subnet => subnet.Contains(replica)));
        ImmutableArray<PublicNeighbours> all =
        [
            .. from link in links
               from own in AddressesByFamily(link)
               let subnets = own.Select(a => new IPNetwork(a.Address, a.PrefixLength)).ToImmutableArray()
               let routers = Some(DefaultGateways(link, own.Key) is [_, ..] usual ? usual : gateways[link.Ifindex], own.Key)
               select new PublicNeighbours(
                   link.Name, own.MaxBy(a => routers.Any(a.HasInSubnet))!.Address, subnets, routers,
                   Some(ReplicasIn(subnets), own.Key)),
        ];
        lock (sockets.Gate)
        {
            _gateways = all.SelectMany(link => link.Gateways, (link, gateway) => (link.Interface, gateway)).Distinct()
                .ToDictionary(key => key, key => _gateways.GetValueOrDefault(key));
        }

        return all;

        IPAddress[] DefaultGateways(Link link, AddressFamily family) =>
        [
            .. sockets.ClientRoutes.Find(service: null, IPublicObserver.Elsewhere(family)).Where(hop => hop.Link.Ifindex == link.Ifindex)
                .Select(hop => hop.Gateway).OfType<IPAddress>(),
        ];

        // All replicas choose the same ones.
        static ImmutableArray<IPAddress> Some(IEnumerable<IPAddress> all, AddressFamily family) =>
            [.. all.Where(a => a.AddressFamily == family).OrderBy(State.Nodes.IpKey.Of).Take(NeighboursMax)];
    }

    public async Task<IReadOnlySet<NeighbourQuestion>> AskAsync(IReadOnlyCollection<NeighbourQuestion> questions)
    {
        _ = ReadAnswers(); // These are older than the questions.
        List<NeighbourQuestion> open = [];
        // The other questions come last, so that a gateway which limits its answers treats the measures of all replicas alike.
        foreach (IGrouping<int, NeighbourQuestion> wave in questions.GroupBy(one => one.Number).OrderBy(wave => (wave.Key == 0, wave.Key)))
        {
            open.AddRange(wave.Where(TrySend));
            await CloseAnsweredAsync(open, wave.Key == 0 ? AnswerWait : MeasureWait);
        }

        if (open.Count > 0)
        {
            open.RemoveAll(question => question.Number == 0 && !TrySend(question));
            await CloseAnsweredAsync(open, LastWait);
        }

        return questions.Except(open).ToHashSet();
    }

    /// <summary>An answer does not name its question, so it counts for the latest one that fits.</summary>
    private async Task CloseAnsweredAsync(List<NeighbourQuestion> open, TimeSpan wait)
    {
        await Task.Delay(wait, setup.Time);
        foreach (NeighbourQuestion answer in ReadAnswers())
        {
            if (open.FindLastIndex(question => question with { Number = 0, IsLarge = false } == answer) is >= 0 and int index)
                open.RemoveAt(index);
        }
    }

    private bool TrySend(NeighbourQuestion question)
    {
        lock (sockets.Gate)
        {
            if (state.IsDisposed || leased.Moving?.MayClaim(question.From) == false)
                return false;
            (NeighbourSocket socket, Link link) = sockets.Neighbours[question.Interface];
            byte[] frame = Announcement.Question(question.Target, question.From, link.Mac);
            if (question.Number > 0)
            {
                MacAddress gateway = _gateways.GetValueOrDefault((question.Interface, question.Target));
                if (gateway.IsZero)
                    return true;
                frame = Announcement.Poll(question.Target, gateway, question.From, link.Mac, question.IsLarge ? SizeFor(link) : 0);
            }

            socket.Sender.Offer(frame);
            return true;
        }
    }

    private static int SizeFor(Link link) => (int)Math.Min(link.Mtu, PathSockets.ClientMtu);

    private List<NeighbourQuestion> ReadAnswers()
    {
        List<NeighbourQuestion> answers = [];
        lock (sockets.Gate)
        {
            foreach ((string name, (NeighbourSocket socket, _)) in state.IsDisposed ? [] : sockets.Neighbours)
            {
                foreach ((IPAddress address, MacAddress by, IPAddress to) in socket.Read())
                {
                    answers.Add(new NeighbourQuestion(name, to, address));
                    if (_gateways.ContainsKey((name, address)))
                        _gateways[(name, address)] = by;
                }
            }
        }

        return answers;
    }
}
