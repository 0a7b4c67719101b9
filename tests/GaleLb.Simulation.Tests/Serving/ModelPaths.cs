using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Paths;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>What the probes and the clients of one replica meet.</summary>
internal sealed class ModelPaths(Site site, ModelBalancer replica) : IPathObserver, IPublicObserver
{
    private const int Monitor = 100;

    private static readonly Handshakes Stumbling = new(Begun: 3, Repeated: 2, Answered: 3, Completed: 2);
    private static readonly Handshakes Unanswered = new(Begun: 4, Repeated: 4, Answered: 2, Completed: 1);
    private static readonly Handshakes Succeeding = new(Begun: 4, Answered: 4, Completed: 4), Repeating = new(Begun: 4, Repeated: 4);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(1.4), QuestionTimeout = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ServiceId, ulong> _packets = [];
    private ImmutableArray<MissedEchoes> _echoes = [];

    public ImmutableArray<IPAddress> HeldAddresses => replica.Plane.HeldAddresses;

    private FailedLinks Links => site.World.Links;

    public ImmutableArray<PathHandshakes> TakeHandshakes()
    {
        TimeSpan now = site.World.Now;
        if (!Links.IsUp(replica.Number, now) && !Links.IsUp(replica.Number, now - PathWatcher.Interval))
            return [];
        List<PathHandshakes> paths = [];
        foreach (ServiceRow row in replica.View.Table.Services.Where(row => site.ReceiversOf(row.Address!).Contains(replica)))
        {
            NodeRecord[] nodes = [.. Site.NodesFor(replica.State, row.Address!)];
            (Handshakes Counts, IPAddress? Client)[] met = [.. nodes.Select((_, index) => Meet(row.Address!, hasMonitor: index == 0))];
            // Clients that connect send further packets.
            long sent = met.Sum(one => one.Counts.Begun + one.Counts.Repeated + (4 * one.Counts.Completed));
            ulong packets = _packets[row.Id] = _packets.GetValueOrDefault(row.Id) + (ulong)sent;
            foreach ((NodeRecord node, (Handshakes counts, IPAddress? client)) in nodes.Zip(met).Where(one => one.Second.Counts != default))
                paths.Add(new PathHandshakes(row.Id, PlaceFor(node, row.Address!).Index, counts, client) { ServicePackets = packets });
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
        // It is repeated once.
        if (getsAnswer && Enumerable.Range(0, 2).Any(_ => IsAnsweredByNode(isLarge: probe.PaddedForMss > 1_000)))
            return new ProbeResult(ProbeAnswer.Accepted, Mss: 1460);
        await Task.Delay(ProbeTimeout, site.Time);
        return new ProbeResult(ProbeAnswer.Silent);
    }

    public ImmutableArray<MissedEchoes> ExchangeEchoes(IEnumerable<IPAddress> nodes, int small)
    {
        ImmutableArray<MissedEchoes> last = _echoes;
        _echoes = [.. nodes.Select(node => new MissedEchoes(node, Enumerable.Range(1, small).Count(IsMissed), IsMissed(0)))];
        return site.Bug == ServingBug.MeasureNoLink ? [] : last;

        bool IsMissed(int number) => !IsAnsweredByNode(isLarge: number == 0) || (Has(FailedLinks.LimitedEchoes) && number % 3 != 1);
    }

    public ulong CountPackets() => 0;

    public ImmutableArray<PublicNeighbours> ReadNeighbours() =>
    [
        .. site.Layout.Addresses.Select(address => new PublicNeighbours(
            "public", Beside(address, 10 + replica.Number), [new IPNetwork(Beside(address, 0), 24)], [Beside(address, 254)], Replicas: [])),
    ];

    public async Task<IReadOnlySet<NeighbourQuestion>> AskAsync(IReadOnlyCollection<NeighbourQuestion> questions)
    {
        HashSet<NeighbourQuestion> answered = [.. questions.Where(IsAnswered)];
        if (answered.Count < questions.Count)
            await Task.Delay(QuestionTimeout, site.Time);
        return answered;
    }

    public string? InterfaceOf(IPAddress service) => site.Layout.IsRouted ? null : "public";

    public string? FindReturnObstacle(IPAddress? service, IPAddress client) =>
        Links.Has(replica.Number, FailedLinks.Route) && !client.Equals(Beside(service!, Monitor)) ? $"no route to {client}" : null;

    public bool HasRoute(IPAddress service, IPAddress client) => FindReturnObstacle(service, client) is null;

    public void AnnounceAgain(IPAddress service) => throw new NotSupportedException("No client goes astray.");

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => throw new NotSupportedException("No service uses UDP.");

    /// <summary>Returns the handshakes of one round with one node, and the client that the packet programs name.</summary>
    private (Handshakes Counts, IPAddress? Client) Meet(IPAddress address, bool hasMonitor)
    {
        bool isRouted = site.Clients != Clients.Near, arrive = site.HasClients && !(isRouted && Has(FailedLinks.Gateway));
        Handshakes counts = (site.Forwards(replica, address), isRouted && Has(FailedLinks.Route)) switch
        {
            _ when !arrive => default,
            (false, _) => Repeating,
            (_, true) => Repeating with { Answered = 4 },
            _ when Has(FailedLinks.LossyToNodes) => Unanswered,
            _ => Has(FailedLinks.Lossy) ? Stumbling : Succeeding,
        };
        IPAddress client = isRouted && arrive ? Distant(address) : Beside(address, Monitor);
        if (hasMonitor && site.Clients == Clients.Both && site.Forwards(replica, address))
            counts = counts.Plus(new(Begun: 1, Answered: 1, Completed: 1));
        return (counts, site.Bug == ServingBug.NameNoClient && counts.Repeated == 0 ? null : client);
    }

    private bool IsAnswered(NeighbourQuestion question)
    {
        if (site.Bug == ServingBug.MeasureNoLink && question.Number > 0)
            return true;
        if (!Links.IsUp(replica.Number, site.World.Now) || Has(FailedLinks.Gateway))
            return false;
        if (question.IsLarge && Links.DropsLargeFrames(replica.Number))
            return false;
        // The question and its answer must both pass. One that does not measure is repeated once.
        if (Has(FailedLinks.Lossy))
            return site.World.Random.Next(16) < (question.Number == 0 ? 7 : 4);
        return !Has(FailedLinks.LimitedAnswers) || question.Number is 0 or 1 or 3;
    }

    private bool IsAnsweredByNode(bool isLarge)
    {
        if (!Links.ReachesNodes(replica.Number) || (isLarge && Links.DropsLargeFramesToNodes(replica.Number)))
            return false;
        return !Has(FailedLinks.LossyToNodes) || site.World.Random.Next(4) == 0;
    }

    private bool Has(char fault) => Links.Has(replica.Number, fault);

    private static NodePlace PlaceFor(NodeRecord node, IPAddress service) =>
        node.Place!.Address.AddressFamily == service.AddressFamily ? node.Place : node.SecondPlace!;

    private static IPAddress Distant(IPAddress address) => new([77, .. address.GetAddressBytes()[1..]]);

    private static IPAddress Beside(IPAddress address, int last) => new([.. address.GetAddressBytes()[..^1], (byte)last]);
}
