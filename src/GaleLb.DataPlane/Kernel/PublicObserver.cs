using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Addresses;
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

    /// <summary>How long to wait after the question, and after its repetition.</summary>
    private static readonly int[] AnswerWaitsMs = [100, 900];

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
        return
        [
            .. from link in links
               from own in AddressesByFamily(link)
               let subnets = own.Select(a => new IPNetwork(a.Address, a.PrefixLength)).ToImmutableArray()
               let routers = Some(DefaultGateways(link, own.Key) is [_, ..] usual ? usual : gateways[link.Ifindex], own.Key)
               select new PublicNeighbours(
                   link.Name, own.MaxBy(a => routers.Any(a.HasInSubnet))!.Address, subnets, routers,
                   Some(ReplicasIn(subnets), own.Key)),
        ];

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
        HashSet<NeighbourQuestion> answered = [];
        foreach (int waitMs in AnswerWaitsMs.TakeWhile(_ => !answered.IsSupersetOf(questions)))
        {
            answered.UnionWith(questions.Except(answered).ToList().FindAll(question => !TrySend(question)));
            await Task.Delay(TimeSpan.FromMilliseconds(waitMs), setup.Time);
            answered.UnionWith(ReadAnswers());
        }

        return answered;
    }

    private bool TrySend(NeighbourQuestion question)
    {
        lock (sockets.Gate)
        {
            if (state.IsDisposed || leased.Moving?.MayClaim(question.From) == false)
                return false;
            (NeighbourSocket socket, Link link) = sockets.Neighbours[question.Interface];
            socket.Sender.Offer(Announcement.Question(question.Target, question.From, link.Mac));
            return true;
        }
    }

    private NeighbourQuestion[] ReadAnswers()
    {
        lock (sockets.Gate)
        {
            return state.IsDisposed
                ? []
                : [.. sockets.Neighbours.SelectMany(s => s.Value.Socket.Read(), (s, c) => new NeighbourQuestion(s.Key, c.To, c.Address))];
        }
    }
}
