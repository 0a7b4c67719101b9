using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Paths;

/// <summary>A monitor of the service "web" with the nodes n1, n2 and so on. The test gives what clients and probes meet.</summary>
internal sealed class WatchedPaths : IPathObserver, IPublicObserver, IAsyncDisposable
{
    public static readonly IPAddress Address = IPAddress.Parse("203.0.113.10"), Source = IPAddress.Parse("10.9.0.51");
    public static readonly IPAddress Gateway = IPAddress.Parse("203.0.113.1"), Peer = IPAddress.Parse("203.0.113.3");
    public static readonly Handshakes Succeeding = new(Begun: 4, Answered: 4, Completed: 4), Repeating = new(Begun: 4, Repeated: 4);

    private readonly LatestFitness _fitness = new();
    private readonly ManualTime _time = new();
    private readonly ForwardingTable _table;
    private PathVerdict[] _otherVerdicts = [];
    private ClusterState _state;
    private ulong _packets;

    public WatchedPaths(
        ForwardingMode mode = ForwardingMode.L4, Func<ServiceDefinition, ServiceDefinition>? change = null, int nodes = 3,
        bool hasSourceNat = true, AddressFailover failover = AddressFailover.None, int services = 1)
    {
        ServiceDefinition web = new("web", [Address], 80, Protocol.Tcp, mode, HashPolicy.FiveTuple, 8080);
        web = change?.Invoke(web) ?? web;
        ServiceRow row = new(new ServiceId(1), Address, web with { TargetPortSet = false }, new RingId(1));
        NodeRow[] rows = [.. Enumerable.Range(1, nodes).Select(n => new NodeRow(
            new NodeIndex((ushort)n), new Generation(1), $"n{n}", IPAddress.Parse($"10.0.{n / 256}.{n % 256}"), 0, NodeFlows.Keep))];
        IEnumerable<ServiceRow> all = Enumerable.Range(2, services - 1)
            .Select(n => row.With(d => d with { Name = $"web{n}", TargetPort = (ushort)(8080 + n) }) with { Id = new((ushort)n) })
            .Prepend(row);
        RingRow ring = new(new RingId(1), [.. rows.Select(node => node.Index)]);
        _table = new ForwardingTable(LogIndex.Zero, [.. all], [ring], [.. rows]) { Digest = "" };
        ServiceRecord service = new() { Definition = web, Endpoints = [new ServiceEndpoint(row.Id, Address)], LastChange = LogIndex.Zero };
        _state = ClusterState.Empty with
        {
            Addresses = ClusterState.Empty.Addresses.Add(IpKey.Of(Address), new(Address, default, new(2), default, default, default)),
            Services = all.ToImmutableSortedDictionary(one => one.Name, one => service with { Definition = web with { Name = one.Name } }),
            Nodes = rows.ToImmutableSortedDictionary(node => node.Name, node => new NodeRecord
            {
                Name = node.Name,
                Group = web.Group,
                Instance = 1,
                Place = new NodePlace(node.Index, node.Generation, node.Address),
                Phase = NodePhase.Routable,
                PhaseSince = default,
                RegisteredIndex = LogIndex.Zero,
            }),
        };
        Monitor = new PathWatcher(
            Given.State(() => _state), Given.View(() => new TableView(_table, InKernel: true, null)), this, hasSourceNat, () => Faults,
            _fitness, Latest, _time, NullLogger<PathWatcher>.Instance)
        {
            Compares = failover != AddressFailover.None,
            PublicSide = new PublicSide(this, failover, new MemberId(1)),
            OtherVerdicts = () => _otherVerdicts,
            HeldAddresses = () => HeldAddresses,
        };
    }

    public PathWatcher Monitor { get; }

    public LatestPaths Latest { get; } = new();

    /// <summary>Returns a prober of the same nodes, whose connections through the kernel the test answers.</summary>
    public ReachProber ProberOf(Func<IPEndPoint, ProbeAnswer> connect, TimeProvider time) => new(
        Given.Table(() => _table), Given.State(() => _state), new PathProber(this, time),
        (endpoint, _, _) => Task.FromResult(connect(endpoint)), time);

    /// <summary>Stores what another replica has reported.</summary>
    public void Hear(ReplicaFitness other, params PathVerdict[] verdicts)
    {
        _fitness.Publish(FitnessView.Empty with { Others = FitnessView.Empty.Others.Add(new MemberId(2), other) });
        _otherVerdicts = verdicts;
    }

    /// <summary>The handshakes of each round, by the number of the node.</summary>
    public Func<int, Handshakes> Clients { get; set; } = _ => default;

    public Func<NodeProbe, ProbeAnswer> Answers { get; set; } = _ => ProbeAnswer.Accepted;

    public Func<NodeProbe, Task> BeforeAnswer { get; set; } = _ => Task.CompletedTask;

    public ImmutableArray<IPAddress?> Sources { get; set; } = [Source];

    /// <summary>The packets of each round that are no SYNs.</summary>
    public int OtherPackets { get; set; } = 10;

    public IPAddress Client { get; set; } = IPAddress.Loopback;

    public TimeSpan Now => _time.GetElapsedTime(0);

    public int Strays { get; set; }

    public int Announcements { get; private set; }

    public Func<NeighbourQuestion, bool> Hears { get; set; } = _ => true;

    /// <summary>What each node misses of the echoes of a round, by its number.</summary>
    public Func<int, (int Small, bool Large)> Misses { get; set; } = _ => default;

    public ImmutableArray<IPAddress> Gateways { get; set; } = [Gateway];

    public ImmutableArray<IPAddress> HeldAddresses { get; set; } = [];

    /// <summary>As another replica receives it.</summary>
    public ReplicaFitness Fitness => FitnessCodec.Read(new()
    {
        Fitness = FitnessCodec.Write(new(true, true, false, Monitor.ReadReach()!, default) { Addresses = Monitor.PublicSide!.Access }),
    });

    public string? Obstacle { get; set; }

    public List<NodeFault> Faults { get; } = [];

    public ConcurrentQueue<NodeProbe> Sent { get; } = [];

    public IEnumerable<string> Found => Monitor.Findings.Select(finding => $"{finding.Code} {finding.Node}".Trim()).Order();

    public IEnumerable<string> Verdicts =>
        Latest.Verdicts.Where(verdict => verdict.State != PathState.Suspect).Select(verdict => $"{verdict.State} {verdict.Node}").Order();

    public static ServiceDefinition Udp(ServiceDefinition service) => service with { Protocol = Protocol.Udp };

    /// <summary>Lets n1 answer in one way on the clients' path, and in another on that of checks.</summary>
    public void BreakFirst(ProbeAnswer onPath = ProbeAnswer.Silent, ProbeAnswer direct = ProbeAnswer.Accepted) => Answers = probe =>
        probe switch
        {
            { Node.Value: not 1 } => ProbeAnswer.Accepted,
            { Source: null, ServiceAddress: null } => direct,
            _ => onPath,
        };

    public void ChangeFirst(Func<NodeRecord, NodeRecord> change) =>
        _state = _state with { Nodes = _state.Nodes.SetItem("n1", change(_state.Nodes["n1"])) };

    /// <summary>Returns all findings that there were meanwhile. The default leaves 4 of the 30 s for spreading them.</summary>
    public async Task<IReadOnlySet<string>> RunAsync(int seconds = 26)
    {
        HashSet<string> seen = [];
        for (int round = 0; round < seconds / PathWatcher.Interval.TotalSeconds; round++)
        {
            _time.Advance(PathWatcher.Interval);
            await Monitor.RunOnceAsync(CancellationToken.None);
            seen.UnionWith(Found);
        }

        return seen;
    }

    /// <summary>Begins a round, and lets its interval pass.</summary>
    public Task RunWhileTimePassesAsync()
    {
        Task round = Monitor.RunOnceAsync(CancellationToken.None).AsTask();
        _time.Advance(PathWatcher.Interval);
        return round;
    }

    /// <summary>Waits for the next such probe, which must come within the longest pause after a failure.</summary>
    public async Task RunUntilAsync(Func<NodeProbe, bool> isWanted)
    {
        Sent.Clear();
        for (int seconds = 0; seconds < 32 && !Sent.Any(isWanted); seconds += 2)
            await RunAsync(2);
        Sent.Should().Contain(probe => isWanted(probe));
    }

    public ImmutableArray<PathHandshakes> TakeHandshakes()
    {
        PathHandshakes[] paths =
        [
            .. _table.Nodes.Select(n => new PathHandshakes(new ServiceId(1), n.Index, Clients(n.Index.Value), Client)),
            new(new ServiceId(1), PathHandshakes.Fenced, new(Strays)),
        ];
        _packets += (ulong)(OtherPackets + paths.Sum(path => path.Counts.Begun + path.Counts.Repeated));
        return [.. paths.Where(path => path.Counts != default).Select(path => path with { ServicePackets = _packets })];
    }

    public string? FindReturnObstacle(IPAddress? service, IPAddress client) => Obstacle;

    public ImmutableArray<IPAddress?> SourcesFor(NodeIndex node, IPAddress address) => Sources;

    public async Task<ProbeResult> ProbeAsync(NodeProbe probe)
    {
        Sent.Enqueue(probe);
        await BeforeAnswer(probe);
        return new ProbeResult(Answers(probe), Mss: 1460, Length: 1500);
    }

    public ImmutableArray<MissedEchoes> ExchangeEchoes(IEnumerable<IPAddress> nodes, int small) =>
        [.. from node in nodes let misses = Misses(node.GetAddressBytes()[^1]) select new MissedEchoes(node, misses.Small, misses.Large)];

    public ulong CountPackets() => _packets;

    public ImmutableArray<PublicNeighbours> ReadNeighbours() =>
        [new("pub", IPAddress.Parse("203.0.113.2"), [new(Address, 24)], Gateways, [Peer])];

    public string? InterfaceOf(IPAddress service) => "pub";

    public Task<IReadOnlySet<NeighbourQuestion>> AskAsync(IReadOnlyCollection<NeighbourQuestion> questions) =>
        Task.FromResult<IReadOnlySet<NeighbourQuestion>>(questions.Where(Hears).ToHashSet());

    public bool HasRoute(IPAddress service, IPAddress client) => Obstacle is null;

    public void AnnounceAgain(IPAddress service) => Announcements++;

    public ImmutableArray<ServiceCounter> ReadServiceCounters() => [new(new ServiceId(1), "web", new(0, _packets, 0, 0, 0, 0))];

    public ValueTask DisposeAsync() => Monitor.DisposeAsync();
}
