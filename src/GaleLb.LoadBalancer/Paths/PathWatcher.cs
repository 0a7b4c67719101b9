using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Runs the rounds that watch both sides of this replica: reads what clients have met, sends the probes that are due, and publishes what
/// follows from them. See docs/internals/findings.md.
/// </summary>
/// <param name="observer">Null if the data plane is off.</param>
internal sealed class PathWatcher(
    IStateSource store, ITableSource tables, IPathObserver? observer, bool hasSourceNat, Func<IEnumerable<NodeFault>> readFaults,
    LatestFitness fitness, LatestPaths latest, TimeProvider time, ILogger<PathWatcher> log)
    : PeriodicWork(Interval, time, log, Work.Probes), IPathReach
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>A node may raise its MSS, so each of so many probes is as large as possible again.</summary>
    private const int ProbesPerMss = 32;

    /// <summary>Enough for one silent probe. A path that needs several must not slow down the rounds for all others.</summary>
    private static readonly TimeSpan ResultsTime = TimeSpan.FromSeconds(1.7);

    private readonly long _startedAt = time.GetTimestamp();
    private readonly PathTable _table = new();
    private readonly PathSchedule _schedule = new();
    private readonly PathSamples _samples = new();
    private readonly NodeAnswers _answers = new();
    private readonly PathDoubts _doubts = new();
    private readonly AddressArrivals _arrivals = new();
    private readonly TrafficRecord _traffic = new();
    private readonly NodeLink? _nodeLink = observer is null ? null : new(observer);
    private readonly TrafficDiagnosis? _diagnosis = observer is null ? null : new(observer, hasSourceNat);
    private readonly ProbeDiagnosis _probes = new(new PathProber(observer, time), hasSourceNat);

    /// <summary>When this replica lost the nodes of a service, until each sampled one has had a probe since.</summary>
    private readonly ConcurrentDictionary<string, TimeSpan> _lostAt = new(StringComparer.Ordinal);
    private volatile Dictionary<string, PathRecord[]>? _sampled;
    private ulong? _packets;

    /// <summary>Whether addresses move, so that replicas compare which nodes they reach.</summary>
    public required bool Compares { get; init; }

    /// <summary>Null if the data plane is off.</summary>
    public required PublicSide? PublicSide { get; init; }

    /// <summary>Returns the verdicts of the other replicas.</summary>
    public required Func<IEnumerable<PathVerdict>> OtherVerdicts { get; init; }

    /// <summary>Returns the addresses that this replica holds or announces.</summary>
    public required Func<IEnumerable<IPAddress>> HeldAddresses { get; init; }

    public SuspectTraffic Suspects { get; } = new(time);

    public SharedHandshakes Handshakes { get; } = new(observer);

    public ImmutableArray<Finding> Findings { get; private set; } = [];

    public ImmutableSortedDictionary<IPAddress, AddressAccess>? Access => PublicSide?.Access;

    public bool HearsNoNode => _answers.AreMissing;

    public IEnumerable<string> Unprobed =>
        (_sampled ?? []).Where(service => Array.TrueForAll(service.Value, path => path.ProbedAt is null)).Select(service => service.Key);

    private TimeSpan Now => Time.GetElapsedTime(_startedAt);

    public ImmutableSortedDictionary<string, ServiceReach>? ReadReach() => Compares
        ? _sampled?.ToImmutableSortedDictionary(s => s.Key, s => ReachOf(s.Key, s.Value), StringComparer.Ordinal)
        : ReplicaFitness.Unknown.Services;

    /// <summary>Voids the passed probes of these services, so that no address returns for them. The next round sends new ones.</summary>
    public void NoteLost(IEnumerable<string> services)
    {
        foreach (string service in services)
            _lostAt[service] = Now;
    }

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        (ClusterState state, TableView view, TimeSpan now) = (store.State, tables.View, Now);
        if (!view.InKernel)
            return;
        ImmutableArray<PathHandshakes> handshakes = Handshakes.Take();
        _table.Follow(state);
        if (Compares)
            _arrivals.Follow(HeldAddresses(), now);
        _traffic.Add(handshakes, state, view.Table, now);
        _answers.AddClients(handshakes, _table.Unusual.Values, now);
        Suspects.Add(handshakes, state, view.Table);
        foreach (ClientPath path in _table.Unusual.Keys.Where(path => _traffic.SucceededAt(path, state) == now).ToArray())
            _table[path] = _table[path].AfterClient(now);
        (ulong? packetsBefore, _packets) = (_packets, observer?.CountPackets());
        PathRound round = new(state, _table, _traffic, _samples.Of(state, view.Table), [.. fitness.View.Others.Values], now)
        {
            Faults = [.. readFaults().Where(fault => ClientPath.Probed(state, fault.Service, fault.Node).Any())],
            Packets = _packets - packetsBefore ?? 0,
        };
        IEnumerable<ClientPath> ofLink = Compares ? _nodeLink?.Follow(round, handshakes) ?? [] : [];
        ClientPath[] needed =
            [.. PathDoubts.FindNeeded(round), .. _arrivals.FindUnprobed(round), .. _answers.FindOutdated(_table), .. FindVoided(round)];
        List<ClientPath> due = _schedule.Next(round, needed, _doubts.Find(round, OtherVerdicts()).Concat(ofLink));
        Task asking = PublicSide?.FollowAsync(round, view.Table, handshakes, _nodeLink!.Quality) ?? Task.CompletedTask;
        Task both = Task.WhenAll(ProbeAsync(due, round, view.Table), asking);
        // An error on one side must not hide the results of the other.
        await Task.WhenAny(both).WaitAsync(stop);
        Publish(round);
        await both;
    }

    private ServiceReach ReachOf(string service, PathRecord[] sample)
    {
        ServiceReach reach = PathPolicy.ReachOf(sample, Now);
        return _lostAt.TryGetValue(service, out TimeSpan at)
            ? reach with { Answering = sample.Count(path => path.Answers && path.ProbedAt > at) }
            : reach;
    }

    private List<ClientPath> FindVoided(PathRound round)
    {
        List<ClientPath> voided = [];
        foreach (KeyValuePair<string, TimeSpan> lost in _lostAt)
        {
            ClientPath[] unprobed = Array.FindAll(round.SampleOf(lost.Key), path => !(_table[path].ProbedAt > lost.Value));
            if (unprobed.Length == 0)
                _lostAt.TryRemove(lost);
            voided.AddRange(unprobed);
        }

        return voided;
    }

    private async Task ProbeAsync(List<ClientPath> due, PathRound round, ForwardingTable table)
    {
        ClusterState state = round.State;
        ILookup<string, ServiceRow> rows = table.Services.ToLookup(row => row.Name, StringComparer.Ordinal);
        ILookup<(string, string), NodeFault> unprepared =
            round.Faults.Where(fault => fault.Kind == NodeFaultKind.Unprepared).ToLookup(fault => (fault.Service, fault.Node));
        foreach (ClientPath path in due)
            _table.Running[path] = (RunAsync(path), round.Now);
        // A replica takes addresses after its first round, so that one must be complete.
        Task all = Task.WhenAll(_table.Running.Values.Select(probe => probe.Outcome));
        await Task.WhenAny(_sampled is null ? all : all.WaitAsync(ResultsTime, Time));
        await TakeResultsAsync(state);

        async Task<ProbeOutcome> RunAsync(ClientPath path)
        {
            if (rows[path.Service].FirstOrDefault(row => path.Address?.Equals(row.Address) != false) is not { } service)
                return ProbeOutcome.Unknown;
            PathRecord known = _table[path];
            ProbeOutcome outcome = await _probes.RunAsync(
                service, path.NodeIn(state),
                isOfGroup: state.Services[path.Service].Definition.Group.Length > 0,
                isSample: Compares && round.SampleOf(path.Service).Contains(path),
                PaddingFor(known), wasDown: known.Run is { Fails: true });
            // A node that passes the probe is prepared in a way that gale-node does not know.
            return (outcome.StopsAll || outcome.IsUnknown) && unprepared[(path.Service, path.Node)].FirstOrDefault() is { } fault
                ? outcome with { Code = FindingCode.NodeUnprepared, Message = $"gale-node reports: {fault.Detail}" }
                : outcome;
        }
    }

    /// <summary>Records the probes that have ended. A later round takes the others.</summary>
    private async Task TakeResultsAsync(ClusterState state)
    {
        var isEnded = _table.Running.ToLookup(probe => probe.Value.Outcome.IsCompleted);
        TimeSpan? oldestOpen = isEnded[false].Min(probe => (TimeSpan?)probe.Value.SentAt);
        foreach ((ClientPath path, (Task<ProbeOutcome> probe, TimeSpan sentAt)) in isEnded[true])
        {
            if (!probe.IsCompletedSuccessfully)
            {
                _table.Running.Remove(path);
                continue;
            }

            // Passes are quicker than failures. Alone, they could draw an address to a replica that serves only some of its services.
            ProbeOutcome outcome = await probe;
            _answers.AddProbe(outcome, Now);
            if (!outcome.Fails && sentAt >= oldestOpen)
                continue;
            _table.Running.Remove(path);
            foreach (ClientPath repaired in outcome.HasPassed && _table[path].IsFaulty ? path.OfClients(state) : [])
                _traffic.ForgetFailures(repaired, sentAt);
            _table[path] = _table[path].After(outcome, _traffic.Supports(outcome, path, state, sentAt), sentAt);
        }

        // Throws the error of a probe, after the results of the others are recorded.
        await Task.WhenAll(isEnded[true].Select(probe => probe.Value.Outcome).Concat(_table.TakeAbandoned()));
    }

    private static ushort? PaddingFor(PathRecord known)
    {
        if (known.Outcome.Code is not null || known.Run is { Fails: true })
            return null;
        return known.Since.Probes % ProbesPerMss == 0 ? ushort.MaxValue : known.Outcome.Mss ?? ushort.MaxValue;
    }

    private void Publish(PathRound round)
    {
        HashSet<PathVerdict> others = [.. OtherVerdicts()];
        _sampled = round.Samples.ToDictionary(
            s => s.Key, s => Array.ConvertAll(s.Value, path => PathPolicy.WithRefutation(path, _table[path], others, round.Now)));
        if (_diagnosis is null)
            return;
        Findings = [.. FindAll(round, _diagnosis).DistinctBy(finding => finding with { Message = "" })];
        ImmutableArray<PathVerdict> worst =
        [
            .. from path in _table.Bypassed.Union(_table.Unusual.Keys)
               let clients = _traffic.FindFailing(path, round.State)
               let verdict = PathPolicy.Judge(path, _table[path], clients, round.HasReplacement(path), round.State)
               where verdict is not null
               group verdict.Value by (path.Service, path.Node) into verdicts
               select new PathVerdict(verdicts.Key.Service, verdicts.Key.Node, PathPolicy.Worst(verdicts)),
        ];
        latest.Publish(worst, [.. _traffic.Nodes.Select(node => (node.Key, node.Value.Total))]);
        latest.PublishTotals(_traffic.Totals);
    }

    private Finding DescribeBroken(ClientPath path, PathRound round)
    {
        FailingPath? clients = _traffic.FindFailing(path, round.State);
        Finding finding = PathPolicy.Describe(path, _table[path].Outcome, clients);
        return clients is not null || _arrivals.IsCurrent(path, round) ? finding : finding with { Severity = Severity.Risk };
    }

    private Finding[] FindAll(PathRound round, TrafficDiagnosis diagnosis)
    {
        ClusterState state = round.State;
        HashSet<ClientPath> explained = [.. _table.Unusual.Where(p => p.Value.Outcome.StopsAll).SelectMany(p => p.Key.OfClients(state))];
        IEnumerable<KeyValuePair<ClientPath, PathRecord>> broken = _table.Unusual.Where(path => path.Value.Health == PathHealth.Broken)
            .OrderByDescending(path => path.Value.Outcome.StopsAll).Take(PathSchedule.UrgentMax);
        IEnumerable<Finding> unexplained = _traffic.Failing.Where(path => !explained.Contains(path.Key))
            .Select(path => diagnosis.Describe(path.Key, path.Value, state.Services[path.Key.Service].Forwarded)).OfType<Finding>();
        return
        [
            .. broken.Select(path => DescribeBroken(path.Key, round)),
            .. diagnosis.FindUnsentDatagrams(_traffic.Addresses), .. diagnosis.FindUnsentSegments(_traffic, round.Now),
            .. unexplained.Take(PathSchedule.UrgentMax),
            .. from fault in round.Faults
               where fault.Kind == NodeFaultKind.WrongAnswerAddress
               select new Finding(FindingCode.WrongAnswerAddress, $"gale-node reports: {fault.Detail}")
               {
                   Service = fault.Service,
                   Node = fault.Node,
                   IsOfCluster = true,
               },
            .. PublicSide?.Findings ?? [],
        ];
    }
}
