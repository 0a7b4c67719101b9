using System.Collections.Immutable;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.LoadBalancer.Problems;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Findings.Paths;

/// <summary>
/// Combines what clients, probes and gale-node show about the paths from this replica to nodes that look healthy. See
/// docs/internals/findings.md.
/// </summary>
internal sealed class PathMonitor(
    Func<ClusterState> readState, Func<TableView> readTable, IPathObserver observer, bool hasSourceNat,
    Func<IEnumerable<NodeFault>> readFaults, TimeProvider time, ILogger<PathMonitor> log)
    : PeriodicWork(Interval, time, log, Work.Probes)
{
    public const int SuspectsMax = 512, DoubtedMax = 128, RefutedMax = 16_384;

    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private const int UnknownRoundsMax = 5;

    private readonly long _startedAt = time.GetTimestamp();
    private readonly ProbeSchedule _schedule = new();
    private readonly TrafficRecord _traffic = new();
    private readonly TrafficDiagnosis _diagnosis = new(observer, hasSourceNat);
    private readonly ProbeDiagnosis _probes = new(observer, hasSourceNat);
    private Dictionary<ClientPath, SuspectPath> _suspects = [];

    /// <summary>For the addresses that have suspects: another node that has passed its probes in the last round.</summary>
    private Dictionary<ClientPath, ClientPath> _working = [];

    public ImmutableArray<Finding> Findings { get; private set; } = [];

    public ImmutableArray<PathVerdict> Verdicts { get; private set; } = [];

    /// <summary>The counts of the paths that have had clients within a minute, since they last had none for so long.</summary>
    public ImmutableArray<(ClientPath Path, Handshakes Counts)> Handshakes { get; private set; } = [];

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        (ClusterState state, TableView view) = (readState(), readTable());
        if (!view.InKernel)
            return;
        TimeSpan now = Time.GetElapsedTime(_startedAt);
        _traffic.Add(observer.TakeHandshakes(), state, view.Table, now);
        NodeFault[] faults = [.. readFaults().Where(fault => ClientPath.Probed(state, fault.Service, fault.Node).Any())];
        (ClientPath Path, ProbeOutcome Outcome)[] outcomes = await ProbeAsync(ChoosePaths(state, faults, now), state, view.Table, stop);
        Follow(outcomes, state, faults, now);
        Findings = [.. FindAll(state, faults, now).DistinctBy(finding => finding with { Message = "" })];
        Verdicts =
        [
            .. from path in outcomes.Where(probed => !probed.Outcome.StopsAll).Select(probed => probed.Path).Union(_suspects.Keys)
               let verdict = Judge(path, state)
               where verdict is not null
               group verdict.Value by (path.Service, path.Node) into verdicts
               select new PathVerdict(verdicts.Key.Service, verdicts.Key.Node, verdicts.MaxBy(Severity)),
        ];
        Handshakes = [.. _traffic.Nodes.Select(node => (node.Key, node.Value.Total))];
    }

    private static int Severity(PathState state) => state switch
    {
        PathState.Confirmed => 3,
        PathState.Fails => 2,
        PathState.Refuted => 1,
        _ => 0,
    };

    private static bool IsBypassed(ClientPath path, ClusterState state) => state.Nodes[path.Node].Bypassed.Contains(path.Service);

    /// <summary>A node may take a service address only for UDP, by a NAT rule. Neither gale-node nor a probe sees that.</summary>
    private static bool HasTcpEvidence(ClientPath path, ClusterState state) =>
        state.Nodes[path.Node].Bypassed.Append(path.Service).Select(state.FindService).Any(
            service => service is { Definition.Protocol: Protocol.Tcp } && service.Endpoints.Any(e => Equals(e.Address, path.Address)));

    /// <summary>The paths of the clients for which a probed path stands.</summary>
    private static IEnumerable<ClientPath> OfClients(ClientPath probed, ClusterState state) => probed.Address is null
        ? state.Services[probed.Service].Endpoints.Select(endpoint => probed with { Address = endpoint.Address })
            .Where(path => !path.IsToSecond(state))
        : [probed];

    /// <summary>Suspect and bypassed paths are probed in every round, doubted ones soon, and the others in turn.</summary>
    private IEnumerable<ClientPath> ChoosePaths(ClusterState state, NodeFault[] faults, TimeSpan now)
    {
        IEnumerable<ClientPath> bypassed = state.Nodes.Values.Where(node => !node.Bypassed.IsEmpty)
            .SelectMany(node => node.Bypassed.SelectMany(service => ClientPath.Probed(state, service, node.Name)));
        IEnumerable<ClientPath> doubted = _traffic.Failing.Where(path => !path.Value.Traffic.IsUdp || path.Value.OthersSucceed)
            .Select(path => (path.Key.Service, path.Key.Node)).Concat(faults.Select(fault => (fault.Service, fault.Node)))
            .SelectMany(pair => ClientPath.Probed(state, pair.Service, pair.Node));
        return bypassed.Union(_suspects.Where(path => !path.Value.IsRefuted).Select(path => path.Key)).Take(SuspectsMax)
            .Union(doubted.Shuffle().Take(DoubtedMax)).Union(_working.Values).Union(_schedule.Next(state, now))
            .Where(path => path.IsProbed(state));
    }

    private async Task<(ClientPath, ProbeOutcome)[]> ProbeAsync(
        IEnumerable<ClientPath> chosen, ClusterState state, ForwardingTable table, CancellationToken stop)
    {
        (ClientPath Path, ProbeOutcome Outcome)[] outcomes = [.. chosen.Select(path => (path, ProbeOutcome.Unknown))];
        if (outcomes.Length == 0)
            return outcomes;
        ILookup<string, ServiceRow> rows = table.Services.ToLookup(row => row.Name, StringComparer.Ordinal);
        foreach (int[] some in Enumerable.Range(0, outcomes.Length).Chunk(SuspectsMax))
            await Task.WhenAll(some.Select(RunAsync)).WaitAsync(stop);
        return outcomes;

        async Task RunAsync(int index)
        {
            ClientPath path = outcomes[index].Path;
            if (rows[path.Service].FirstOrDefault(row => path.Address?.Equals(row.Address) != false) is not { } service)
                return;
            bool isOfGroup = state.Services[path.Service].Definition.Group.Length > 0;
            NodeRecord node = state.Nodes[path.Node];
            if (path.IsToSecond(state))
                node = node with { Place = node.SecondPlace };
            outcomes[index].Outcome = await _probes.RunAsync(service, node, isOfGroup, _suspects.ContainsKey(path));
        }
    }

    private void Follow((ClientPath Path, ProbeOutcome Outcome)[] outcomes, ClusterState state, NodeFault[] faults, TimeSpan now)
    {
        ILookup<(string, string), NodeFault> unprepared =
            faults.Where(fault => fault.Kind == NodeFaultKind.Unprepared).ToLookup(fault => (fault.Service, fault.Node));
        IEnumerable<ClientPath> passed = outcomes.Where(probed => probed.Outcome.HasPassed).Select(probed => probed.Path);
        foreach (ClientPath path in passed.Where(_suspects.ContainsKey).SelectMany(path => OfClients(path, state)))
            _traffic.ForgetFailures(path, now);
        ILookup<bool, (ClientPath Path, SuspectPath Suspect)> byRefuted = outcomes
            .Select(probed => (probed.Path, Suspect: Continue(probed.Path, WithFault(probed.Path, probed.Outcome), state, now)))
            .Where(probed => probed.Suspect is not null).ToLookup(probed => probed.Suspect!.IsRefuted, p => (p.Path, p.Suspect!));
        IEnumerable<(ClientPath, SuspectPath)> waiting = _suspects.ExceptBy(outcomes.Select(probed => probed.Path), path => path.Key)
            .Where(path => path.Value.IsRefuted && path.Key.IsProbed(state)).Select(path => (path.Key, path.Value));
        _suspects = byRefuted[false].OrderByDescending(path => path.Suspect.Outcome.StopsAll).Take(SuspectsMax)
            .Concat(byRefuted[true].Concat(waiting).Take(RefutedMax)).ToDictionary();
        HashSet<ClientPath> addresses = [.. byRefuted[false].Select(suspect => suspect.Path.ToAllNodes)];
        _working = passed.Where(path => addresses.Contains(path.ToAllNodes) && !IsBypassed(path, state) && FindFailing(path, state) is null)
            .DistinctBy(path => path.ToAllNodes).ToDictionary(path => path.ToAllNodes);

        // A node that passes the probe is prepared in a way that gale-node does not know.
        ProbeOutcome WithFault(ClientPath path, ProbeOutcome outcome) =>
            (outcome.StopsAll || outcome == ProbeOutcome.Unknown) && unprepared[(path.Service, path.Node)].FirstOrDefault() is { } fault
                ? outcome with { Code = FindingCode.NodeUnprepared, Message = $"gale-node reports: {fault.Detail}" }
                : outcome;
    }

    /// <summary>Returns null if the path is not suspect after this outcome.</summary>
    private SuspectPath? Continue(ClientPath path, ProbeOutcome outcome, ClusterState state, TimeSpan now)
    {
        if (_suspects.GetValueOrDefault(path) is not { } before)
            return outcome.Code is null ? null : new SuspectPath(outcome, now);
        if (outcome.Code is null)
        {
            bool ends = outcome.HasPassed || before.UnknownRounds == UnknownRoundsMax;
            return ends ? null : before with { UnknownRounds = before.UnknownRounds + 1 };
        }

        // The handshakes of the second round may be from before the first probe.
        bool succeeds =
            before.Rounds > 1 && OfClients(path, state).Any(clients => _traffic.Nodes.GetValueOrDefault(clients)?.SucceededAt == now);
        bool wasRefuted = before.IsRefuted && before.Outcome.Code == outcome.Code && FindFailing(path, state) is null;
        return before with
        {
            Outcome = outcome,
            FailedAt = now,
            Rounds = before.Rounds + 1,
            UnknownRounds = 0,
            IsRefuted = outcome.IsRefutable && (succeeds || wasRefuted),
        };
    }

    private FailingPath? FindFailing(ClientPath probed, ClusterState state) =>
        OfClients(probed, state).Select(_traffic.Failing.GetValueOrDefault).OfType<FailingPath>().MaxBy(path => path.OthersSucceed);

    private PathState? Judge(ClientPath path, ClusterState state)
    {
        // A bypass would take the node from the clients of its first address too.
        if (path.IsToSecond(state))
            return null;
        bool isBypassed = IsBypassed(path, state);
        if (_suspects.GetValueOrDefault(path) is not { Outcome.StopsAll: true } suspect)
            return isBypassed ? PathState.Works : null;
        if (suspect.IsRefuted)
            return PathState.Refuted;
        if (!suspect.Lasts)
            return isBypassed ? PathState.Fails : null;
        bool isReported = suspect.Outcome.Code == FindingCode.NodeUnprepared && HasTcpEvidence(path, state);
        bool isConfirmed = isReported || FindFailing(path, state) is { OthersSucceed: true };
        return isConfirmed && _working.ContainsKey(path.ToAllNodes) ? PathState.Confirmed : PathState.Fails;
    }

    private IEnumerable<Finding> FindAll(ClusterState state, NodeFault[] faults, TimeSpan now)
    {
        foreach ((ClientPath path, SuspectPath suspect) in _suspects.Where(path => !path.Value.IsRefuted && path.Value.Lasts))
        {
            (string code, string message) = (suspect.Outcome.Code!, suspect.Outcome.Message);
            yield return suspect.Outcome.StopsAll && FindFailing(path, state) is { Traffic.IsUdp: false }
                ? path.Describe(code, $"clients fail: {message}")
                : path.Describe(code, message) with { IsOfProbe = suspect.Outcome.IsRefutable };
        }

        HashSet<ClientPath> explained = [.. _suspects.Where(path => path.Value.Outcome.StopsAll).SelectMany(p => OfClients(p.Key, state))];
        IEnumerable<Finding> ofClients =
        [
            .. _diagnosis.FindUnsentDatagrams(_traffic.Addresses), .. _diagnosis.FindUnsentSegments(_traffic, now),
            .. _traffic.Failing.Where(path => !explained.Contains(path.Key))
                .Select(path => _diagnosis.Describe(path.Key, path.Value, state.Services[path.Key.Service].Forwarded))
                .OfType<Finding>().Take(SuspectsMax),
        ];
        foreach (Finding finding in ofClients)
            yield return finding;
        foreach (NodeFault fault in faults.Where(fault => fault.Kind == NodeFaultKind.WrongAnswerAddress))
        {
            yield return new Finding(FindingCode.WrongAnswerAddress, $"gale-node reports: {fault.Detail}")
            {
                Service = fault.Service,
                Node = fault.Node,
                IsOfCluster = true,
            };
        }
    }
}
