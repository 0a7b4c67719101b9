using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Probes;

namespace GaleLb.DataPlane.Kernel;

/// <content>Questions to the neighbours on the public interfaces.</content>
public sealed partial class KernelDataPlane : IPublicObserver
{
    /// <summary>Of gateways, and of replicas, on one interface and in one IP version.</summary>
    private const int NeighboursMax = 4;

    /// <summary>After the question, and after its repetition.</summary>
    private static readonly int[] AnswerWaitsMs = [100, 900];

    private readonly Dictionary<string, (NeighbourSocket Socket, Link Link)> _neighbourSockets = new(StringComparer.Ordinal);

    public IPublicObserver Public => this;

    public string? InterfaceOf(IPAddress service) => _options.RoutesAddresses ? null : _moving?.InterfaceOf(service);

    public void AnnounceAgain(IPAddress service) => _moving?.AnnounceAgain(service);

    public bool HasRoute(IPAddress service, IPAddress client) =>
        _clientRoutes.Find(service, client).Length > 0 || FindReturnObstacle(service, client) is null;

    public ImmutableArray<PublicNeighbours> ReadNeighbours()
    {
        // The status says that the kernel refuses packet sockets.
        if (_probes is null)
            return [];
        using NetlinkSocket netlink = NetlinkSocket.OpenForChanges();
        NetworkSnapshot network = NetworkSnapshot.Read(netlink).WithoutMoving();
        ILookup<int, IPAddress> gateways = Gateways.Read().ToLookup(hop => hop.Ifindex, hop => hop.Gateway);
        IPAddress[] replicas = [.. _readReplicas().Addresses.Select(replica => replica.Address).Except(_moving?.Known ?? [])];
        Link[] links = [.. _publicLinks.Select(link => network.Find(link.Ifindex)).OfType<Link>().Where(link => !link.IsHeaderless)];
        lock (_observing)
        {
            foreach (Link link in _disposed ? [] : links)
                _neighbourSockets[link.Name] = (_neighbourSockets.GetValueOrDefault(link.Name).Socket ?? new(link.Ifindex), link);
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
            .. _clientRoutes.Find(service: null, IPublicObserver.Elsewhere(family)).Where(hop => hop.Link.Ifindex == link.Ifindex)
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
            await Task.Delay(TimeSpan.FromMilliseconds(waitMs), _time);
            answered.UnionWith(ReadAnswers());
        }

        return answered;
    }

    private bool TrySend(NeighbourQuestion question)
    {
        lock (_observing)
        {
            if (_disposed || _moving?.MayClaim(question.From) == false)
                return false;
            (NeighbourSocket socket, Link link) = _neighbourSockets[question.Interface];
            socket.Sender.Offer(Announcement.Question(question.Target, question.From, link.Mac));
            return true;
        }
    }

    private NeighbourQuestion[] ReadAnswers()
    {
        lock (_observing)
        {
            return _disposed
                ? []
                : [.. _neighbourSockets.SelectMany(s => s.Value.Socket.Read(), (s, c) => new NeighbourQuestion(s.Key, c.To, c.Address))];
        }
    }
}
