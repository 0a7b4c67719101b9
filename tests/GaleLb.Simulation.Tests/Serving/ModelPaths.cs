using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>What the probes and the clients of one replica meet.</summary>
internal sealed class ModelPaths(Site site, ModelBalancer replica) : IPathObserver, IPublicObserver
{
    private static readonly Handshakes Succeeding = new(Begun: 4, Answered: 4, Completed: 4), Repeating = new(Begun: 4, Repeated: 4);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1.4), QuestionTimeout = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ServiceId, ulong> _packets = [];

    public ImmutableArray<IPAddress> HeldAddresses => replica.Plane.HeldAddresses;

    private FailedLinks Links => site.World.Links;

    public ImmutableArray<PathHandshakes> TakeHandshakes()
    {
        if (!site.HasClients || !Links.HasPublicLink(replica.Number))
            return [];
        List<PathHandshakes> paths = [];
        foreach (ServiceRow row in replica.View.Table.Services.Where(row => site.ReceiversOf(row.Address!).Contains(replica)))
        {
            bool isServed = site.Serves(replica, row.Address!);
            NodeRecord[] nodes = [.. Site.NodesFor(replica.State, row.Address!)];
            // Clients that connect send further packets.
            ulong packets = _packets[row.Id] = _packets.GetValueOrDefault(row.Id) + (ulong)(nodes.Length * (isServed ? 20 : 8));
            Handshakes counts = isServed ? Succeeding : Repeating;
            foreach (NodeRecord node in nodes)
                paths.Add(new PathHandshakes(row.Id, PlaceFor(node, row.Address!).Index, counts) { ServicePackets = packets });
        }

        return [.. paths];
    }

    public ImmutableArray<IPAddress?> SourcesFor(NodeIndex node, IPAddress address) => replica.Sources.IsEmpty
        ? [null]
        : [.. replica.Sources.Where(source => source.AddressFamily == address.AddressFamily && replica.Plane.Has(source))];

    public async Task<ProbeResult> ProbeAsync(NodeProbe probe)
    {
        // A probe may take the one of several routes that leads here, while clients take the others too.
        bool getsAnswer = probe.Source is null || site.GetsAnswersFor(replica, probe.Source) || site.HasRoute(replica, probe.Source);
        if (Links.ReachesNodes(replica.Number) && getsAnswer)
            return new ProbeResult(ProbeAnswer.Accepted, Mss: 1460);
        await Task.Delay(ProbeTimeout, site.Time);
        return new ProbeResult(ProbeAnswer.Silent);
    }

    public ImmutableArray<PublicNeighbours> ReadNeighbours() =>
    [
        .. site.Layout.Addresses.Select(address => new PublicNeighbours(
            "public", Beside(address, 10 + replica.Number), [new IPNetwork(Beside(address, 0), 24)], [Beside(address, 254)], Replicas: [])),
    ];

    public async Task<IReadOnlySet<NeighbourQuestion>> AskAsync(IReadOnlyCollection<NeighbourQuestion> questions)
    {
        if (Links.HasPublicLink(replica.Number))
            return questions.ToHashSet();
        await Task.Delay(QuestionTimeout, site.Time);
        return ImmutableHashSet<NeighbourQuestion>.Empty;
    }

    public string? InterfaceOf(IPAddress service) => site.Layout.IsRouted ? null : "public";

    public string? FindReturnObstacle(IPAddress? service, IPAddress client) => null;

    public bool HasRoute(IPAddress service, IPAddress client) => true;

    public void AnnounceAgain(IPAddress service) => throw new NotSupportedException("No client goes astray.");

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => throw new NotSupportedException("No service uses UDP.");

    private static NodePlace PlaceFor(NodeRecord node, IPAddress service) =>
        node.Place!.Address.AddressFamily == service.AddressFamily ? node.Place : node.SecondPlace!;

    private static IPAddress Beside(IPAddress address, int last) => new([.. address.GetAddressBytes()[..^1], (byte)last]);
}
