using System.Collections.Immutable;
using System.IO.Hashing;
using System.Net;
using System.Text;
using GaleLb.Checks;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>
/// Checks the services of static nodes, as every replica does, and reports the results like heartbeats that it received. The leader
/// combines those of all replicas.
/// </summary>
/// <remarks>
/// Each check is a <see cref="CheckedService"/>, which has the verdict. The checker moves it through these states:
/// <list type="number">
/// <item>Waiting: a round visits its node at <see cref="CheckTurn.NextAt"/>.</item>
/// <item>Queued: it is due, and waits until a round has time. Equal checks of one node share an entry.</item>
/// <item>Running: it talks to the node, outside the lock. Then its result is counted, and it waits again.</item>
/// </list>
/// These invariants hold:
/// <list type="bullet">
/// <item>No check runs before the log has caught up.</item>
/// <item><see cref="CheckTurn.IsRunning"/> is set while a check is queued or running, so it is never queued twice.</item>
/// <item>A check that could not run does not count. Neither does a first timeout while this process is late.</item>
/// <item>While this replica reaches no quorum, it discards failures of services that work in the log, except a wrong role.</item>
/// <item>The checker only reports. It proposes no command, and changes no map.</item>
/// </list>
/// </remarks>
/// <param name="isAllowed">Whether this replica may connect to a node at this address.</param>
/// <param name="catchUp">Checks begin with the verdicts of the log. They wait for it, or would report those of a former outage.</param>
internal sealed partial class NodeChecker(
    StateStore store, HeartbeatRegistry registry, ICheckEnvironment environment, Func<IPAddress, bool> isAllowed, IInputLag input,
    CatchUp catchUp, TimeProvider time, ILogger<NodeChecker> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Checks)
{
    /// <summary>A node with more checks is reported once a round, and not after each change.</summary>
    private const int FewChecks = 16;

    private readonly Lock _gate = new();
    private readonly CheckSecrets _secrets = environment.Secrets;
    private readonly long _startedAt = time.GetTimestamp();
    private readonly Dictionary<string, CheckedNode> _nodes = new(StringComparer.Ordinal);

    /// <summary>By service with an optional health port: until when its last success on any node shows that the port is in use.</summary>
    private readonly Dictionary<string, TimeSpan> _portInUseUntil = new(StringComparer.Ordinal);
    private ClusterState _followed = ClusterState.Empty;
    private ulong _checksIndex;

    /// <summary>The services that have static nodes.</summary>
    private ServiceDefinition[] _served = [];

    /// <summary>By service: the number of nodes that answer this replica; null if they were not counted since the checks changed.</summary>
    private Dictionary<string, int>? _reached;

    /// <summary>Whether this replica is a witness, or has no packet programs.</summary>
    public required bool ForwardsNothing { get; init; }

    /// <summary>What keeps this replica from checking services.</summary>
    public IEnumerable<Finding> Findings => CheckWarnings.Find(Volatile.Read(ref _served), _secrets).Concat(FindIgnoredRefusals());

    private TimeSpan Now => Time.GetElapsedTime(_startedAt);

    private TimeSpan ReportInterval => TimeSpan.FromMilliseconds(store.State.NodeHealth.HeartbeatIntervalMs);

    /// <summary>Returns the last result of a node's service on this replica; null if there is none.</summary>
    public CheckResult? FindLastResult(string node, string service)
    {
        lock (_gate)
            return _nodes.GetValueOrDefault(node)?.Services.FirstOrDefault(s => s.Service == service && !s.IsTrial)?.Last;
    }

    /// <summary>Returns what the new check of a changed service has found on one of its nodes; null if it has failed on none.</summary>
    public string? FindFailureOfChange(string service)
    {
        lock (_gate)
        {
            // The new check follows the former one.
            IEnumerable<(string Name, CheckResult? Last)> results =
                _nodes.Values.Select(node => (node.Record.Name, node.Services.LastOrDefault(s => s.Service == service)?.Last));
            return results.Where(found => found.Last is { Outcome: not CheckOutcome.Passed })
                .Select(found => $"{found.Name}: {found.Last?.Detail}").FirstOrDefault();
        }
    }

    /// <summary>Tries a new port after a success, and the fallback ports after a refusal.</summary>
    private async Task ContinueAsync(
        CheckedNode node, CheckedService[] services, CheckResult result, CheckStart begun, CancellationToken stop)
    {
        bool isRefused = result.IsRefusal;
        if (result.Outcome == CheckOutcome.Passed && services[0].PortTrial.Target is { } newPort)
        {
            // Silence proves nothing: a firewall may admit only the source addresses there.
            if (await RunAsync(newPort) is { Outcome: CheckOutcome.Failed } refusal)
                result = refusal;
            else
                Array.ForEach(services, service => service.PortTrial.End());
        }

        if (isRefused || Array.Exists(services, service => IsFiltered(service, result)))
            await Task.WhenAll(services.GroupBy(PortToTry).Select(s => FallBackAsync(s.Key, [.. s])));
        else
            await FinishAsync(node, services, result with { IsRefusal = false }, handshake: null, begun, stop);

        ushort PortToTry(CheckedService service) => isRefused || IsFiltered(service, result) ? service.Check.FallbackPort : (ushort)0;

        async Task FallBackAsync(ushort port, CheckedService[] same)
        {
            CheckResult? handshake = port == 0 ? null : await RunAsync(
                new CheckTarget(new ServiceCheck { TimeoutMs = same[0].Check.TimeoutMs }, new IPEndPoint(same[0].Target.Address, port)));
            await FinishAsync(node, same, result, handshake, begun, stop);
        }
    }

    /// <summary>Counts a result for the services that share the check, and logs and reports what has changed.</summary>
    /// <param name="handshake">The result at the fallback port of these services; null if none was tried.</param>
    private async Task FinishAsync(
        CheckedNode node, CheckedService[] services, CheckResult result, CheckResult? handshake, CheckStart begun, CancellationToken stop)
    {
        await CatchUpSecondAsync(node, services, handshake ?? result);
        lock (_gate)
        {
            int silent = CountSilent(services);
            bool counts = !stop.IsCancellationRequested && Counts(handshake ?? result, begun, services);
            CheckedService[] changed = counts ? Array.FindAll(services, Changes) : [];
            if (counts)
                Pace(services);
            Release(node, services);
            foreach (IGrouping<CheckOutcome?, CheckedService> equal in changed.Where(s => !s.IsTrial).GroupBy(s => s.State))
                LogChange(node.Record.Name, [.. equal], equal.First().Last!.Value);
            if (node.Record.IsSuspect && Array.Exists(changed, service => service.State == CheckOutcome.Passed))
                DiscardSilence(node);
            if (changed.Length > 0 || silent != CountSilent(services))
                ReportChange(node);
            else if (!Array.TrueForAll(services, IsSettled))
                ReportBy(node, Now + ReportInterval);
        }

        bool Changes(CheckedService service)
        {
            (CheckOutcome? before, bool wasReached) = (service.State, IsReached(service));
            service.TakeAtFirst(Judge(node, service, result, handshake), begun.At, Now);
            if (wasReached != IsReached(service) && IsPresent(node) && node.Services.Contains(service))
                _reached?[service.Service] = _reached.GetValueOrDefault(service.Service) + (wasReached ? -1 : 1);
            if (WasCutOffSince(begun.At))
                Discard(node, service);
            return before != service.State;
        }
    }

    private static bool IsReached(CheckedService service) => service is { IsTrial: false, Last.Outcome: not CheckOutcome.Unreached };

    private static int CountSilent(CheckedService[] services) => services.Count(service => service.IsSilent);

    /// <summary>Whether its part of a report changes only with its state, or when it falls silent or answers again.</summary>
    private static bool IsSettled(CheckedService service) =>
        service is { State: CheckOutcome.Passed, IsTrial: false, IsInDoubt: false, Logins: null };

    private void ReportChange(CheckedNode node)
    {
        if (node.Services.Length <= FewChecks)
            Report(node);
        else
            ReportBy(node, TimeSpan.Zero);
    }

    /// <summary>Returns the result that counts for a service. Only a fallback changes it.</summary>
    private CheckResult Judge(CheckedNode node, CheckedService service, CheckResult result, CheckResult? handshake)
    {
        ServiceCheck check = service.Check;
        if (service.Role != DefaultUdpRole.None)
            return JudgeByOtherChecks(node, service, result);
        NoteUseOfPort(service, result);
        if (IsFiltered(service, result))
            return JudgeFiltered(node, service, result, handshake);
        if (!result.IsRefusal || service.Fallback is not { } fallback)
            return result;
        CheckOutcome? agreed = IsPending(service) ? null : StateOf(node.Record, service.Service);
        // Whether the port is unused shows only after the other nodes have had the time to answer this process.
        bool passesOnlyIfUnused = agreed == CheckOutcome.Draining || (agreed is null && handshake is null);
        if (check.PortOptional && passesOnlyIfUnused && service.Last is null)
            return result with { Outcome = CheckOutcome.Draining };
        return fallback.Judge(result, handshake, agreed, Now < _portInUseUntil.GetValueOrDefault(service.Service), Now);
    }

    /// <summary>Whether the check is new or changed, so that the log has no results of it yet.</summary>
    private bool IsPending(CheckedService service) =>
        service.IsTrial || _followed.FindService(service.Service) is { Pending: not null, IsHeld: false };

    private void NoteUseOfPort(CheckedService service, CheckResult? result)
    {
        NoteOpenPort(service, result);
        if (service.Check is { PortOptional: true } check && result is { Outcome: CheckOutcome.Passed, IsRefusal: false })
            _portInUseUntil[service.Service] = Now + TimeSpan.FromMilliseconds((check.Fall * check.PeriodMsMax) + check.TimeoutMs);
    }

    private async Task<CheckResult> RunAsync(CheckTarget target, TimeSpan extra = default)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(target.Check.TimeoutMs) + extra, Time);
        return await environment.RunAsync(target, timeout.Token);
    }

    /// <summary>Writes one line for the services that share a check and have the same new state.</summary>
    private void LogChange(string node, CheckedService[] services, CheckResult result)
    {
        string service = services.Length == 1 ? services[0].Service : $"{services[0].Service} and {services.Length - 1} more";
        if (services[0].State == CheckOutcome.Draining)
            Log.LogInformation("Node {Node} asks to drain service {Service}: {Detail}", node, service, result.Detail);
        else if (services[0].State == CheckOutcome.Failed)
            Log.LogInformation("The check of service {Service} on node {Node} fails here: {Detail}", service, node, result.Detail);
        else
            Log.LogInformation("The check of service {Service} on node {Node} passes here", service, node);
    }

    /// <summary>
    /// Reports the results of a node, as soon as there is one. Services without a result get no connections yet, except that those which
    /// wait for it stay as they are.
    /// </summary>
    private void Report(CheckedNode node)
    {
        if (!IsPresent(node))
            return;
        node.ReportAt = TimeSpan.MaxValue;
        if (!node.Services.All(IsSettled))
            ReportBy(node, Now + ReportInterval);
        // A routable node must not fall silent while its changed check runs.
        bool isRoutable = node.Record.Phase == NodePhase.Routable;
        ImmutableArray<CheckedService> counted = node.Services.RemoveAll(service => service.IsTrial);
        bool hasReport = counted.IsEmpty || counted.Any(s => s.State is not null || (s.IsAwaited && isRoutable));
        if (!hasReport)
        {
            registry.Withdraw(node.Record.Name);
            return;
        }

        CheckedService[] failing = [.. counted.Where(s => s.State != CheckOutcome.Passed && !s.IsAwaited)];
        if (failing.Length > 0)
            _reached ??= _nodes.Values.SelectMany(n => n.Services).Where(IsReached).CountBy(s => s.Service).ToDictionary();

        IEnumerable<string?> details = failing.Select(s => s.Last?.Detail).Where(detail => detail?.Length > 0).Distinct();
        IEnumerable<LoginResult> logins =
            counted.Where(s => s is { Logins: not null, Last: not null }).Select(s => s.Logins!.Report(s.Service, Now));
        IEnumerable<string> passedTrials =
            node.Services.Where(s => s is { IsTrial: true, Last.Outcome: CheckOutcome.Passed }).Select(s => s.Service);
        IEnumerable<ulong> awaitedIndexes = counted.Where(s => s.IsAwaited).Select(s => s.AwaitedBy - 1);
        ulong checksIndex = awaitedIndexes.Append(_checksIndex).Min();
        IEnumerable<string> silent = counted.Where(s => s.IsSilent).Concat(failing.Where(s => s.Last is null)).Select(s => s.Service);
        IEnumerable<string> draining = failing.Where(s => s.State == CheckOutcome.Draining).Select(s => s.Service);
        IEnumerable<string> unreached = failing.Select(s => s.Service).Where(name => _reached!.GetValueOrDefault(name) == 0);
        registry.Report(new Heartbeat(
            node.Record.Name, node.Description, ServingStatus.Serving,
            [.. failing.Select(s => s.Service)],
            string.Join("; ", details.Take(3)))
        {
            IsCheck = true,
            MayBeOtherRole = failing.Length > 0 ? Array.Exists(failing, s => s.Last is { MayBeOtherRole: true }) : null,
            HasWrongAnswer = failing.Length > 0 ? Array.Exists(failing, s => s.Last is { HasWrongAnswer: true }) : null,
            Second = ReportOfSecond(node),
            Logins = [.. logins],
            PassedTrials = [.. passedTrials],
            ChecksIndex = checksIndex,
            ForwardsNothing = ForwardsNothing,
            Silent = [.. silent],
            SecondSilent = SilentAtSecond(node),
            Draining = [.. draining],
            Unreached = [.. unreached, .. InDoubt(counted)],
        });
    }

    private void Follow(ClusterState state)
    {
        bool hasSameVersion = state.StateVersion == _followed.StateVersion;
        if (hasSameVersion && ReferenceEquals(state.Nodes, _followed.Nodes) && ReferenceEquals(state.Services, _followed.Services))
            return;
        bool hasSameChecks = hasSameVersion && HaveSameChecks(_followed, state);
        _followed = state;
        _checksIndex = state.FindChecksIndex().Value;
        _reached = null;
        (long started, int count) = (0, 0);
        HashSet<string> served = new(StringComparer.Ordinal);
        foreach (NodeRecord record in state.Nodes.Values)
        {
            if (record is not { IsStatic: true, Place: not null })
                continue;
            CheckedNode? known = _nodes.GetValueOrDefault(record.Name);
            count++;
            if (hasSameChecks && ReferenceEquals(known?.Record, record))
            {
                served.UnionWith(known.Served);
                continue;
            }
            if (known?.Record.Instance != record.Instance)
                known = null;
            ServiceRecord[] own = [.. state.ServicesOf(record)];
            List<CheckedService> services = PlanServices(record, own, known, ref started);
            if (record is { Phase: NodePhase.Down, DownReason: DownReason.Unanswered } && known?.Record.DownReason != DownReason.Unanswered)
                FailUnanswered(record, services, own);
            if (known is null)
                _nodes[record.Name] = known = new CheckedNode();
            (known.Record, known.Services, known.Served) = (record, [.. services], [.. own.Select(s => s.Name)]);
            known.AtSecond = PlanSecond(known, own);
            ReportBy(known, TimeSpan.Zero);
            served.UnionWith(known.Served);
        }

        if (_nodes.Count > count)
        {
            foreach (string name in _nodes.Keys.Where(name => state.FindNode(name) is not { IsStatic: true, Place: not null }).ToArray())
            {
                _nodes.Remove(name);
                registry.Withdraw(name);
            }
        }

        foreach (string name in _portInUseUntil.Keys.Where(name => !served.Contains(name)).ToArray())
            _portInUseUntil.Remove(name);
        foreach (string name in _portOpenUntil.Keys.Where(name => !served.Contains(name)).ToArray())
            _portOpenUntil.Remove(name);
        ServiceDefinition[] definitions = [.. state.Services.Values.Select(s => s.Definition).Where(s => served.Contains(s.Name))];
        Volatile.Write(ref _served, definitions);
    }

    /// <summary>Returns the checks of a node. Those that have not changed go on.</summary>
    /// <param name="known">Null if the node is new.</param>
    /// <param name="started">Counts the new targets of all nodes.</param>
    private List<CheckedService> PlanServices(NodeRecord record, ServiceRecord[] own, CheckedNode? known, ref long started)
    {
        TimeSpan now = Now;
        List<CheckedService> services = [];
        ImmutableArray<CheckedService> running = known?.Services ?? [];
        ILookup<string, CheckedService> former = running.ToLookup(s => s.Service, StringComparer.Ordinal);
        ILookup<IPEndPoint, CheckedService>? byTarget = null;
        Dictionary<IPEndPoint, long> delays = [];
        IEnumerable<PlannedCheck> plan = PlannedCheck.Of(record, own, _followed.StateVersion);
        foreach (PlannedCheck planned in plan.Select(p => p.KeepClosedPort(former[p.Service.Name], record)))
        {
            (ServiceRecord service, ServiceCheck check, IPEndPoint target) = (planned.Service, planned.Check, planned.Target);
            ServiceDefinition defined = service.Definition;
            if (former[service.Name].FirstOrDefault(s => planned.Continues(s) && s != services.LastOrDefault()) is not { } one)
            {
                // A thousand new nodes are not checked at the same moment, but the services at one port are.
                if (delays.TryAdd(target, started))
                    started++;
                bool isAwaited = service.Pending is not null && !service.IsHeld;
                one = new CheckedService(service.Name, check, target, isAwaited || planned.IsTrial ? null : StateOf(record, service.Name))
                {
                    AwaitedBy = isAwaited ? service.CheckChange.Value : 0,
                    ReplacesCheck = isAwaited && service.Pending is { IsNew: false },
                    ExpectsHeader = planned.ExpectsHeader,
                    Role = planned.Role,
                    UdpPort = new(isInUse: StateOf(record, service.Name) is not null),
                    NewPort = planned.NewPort,
                    PortTrial = new(planned.NewPort is { } port ? PlannedCheck.PortCheckOf(defined, port) : null),
                };
                one.Turn.MoveTo(now + TimeSpan.FromMilliseconds(delays[target] % check.IntervalMs));
                // Services that share the port of their check need not wait for a node that is known to work, or to be dead.
                byTarget ??= running.Where(s => s is { Check.Port: not 0, State: not null, Last: not null }).ToLookup(s => s.Target);
                if (check.Type != CheckType.Dns && byTarget[target].FirstOrDefault(planned.CanJoin) is { } equal)
                    one.Join(equal);
                NoteUseOfPort(one, one.Last);
            }

            one.Use(defined, planned.IsTrial);
            one.Weigh(defined.BackupIndexOf(record.Name) < 0 ? service.WeightOf(record) : (ushort)0, isNewNode: known is null, now);
            if (one.PortTrial.AwaitsClientPort && one.PortTrial.Target != PlannedCheck.FindClientPortCheck(defined, record, one.Target))
                one.PortTrial.End();
            if (known is not null && !IsPending(one))
                one.Follow(StateOf(record, service.Name));
            services.Add(one);
        }

        return services;
    }

    /// <summary>Whether two states ask for the same checks. Each change of a node changes the records of its services.</summary>
    private static bool HaveSameChecks(ClusterState before, ClusterState after) =>
        before.Services.Count == after.Services.Count
        && before.Services.Values.Zip(after.Services.Values).All(
            s => ReferenceEquals(s.First.Definition, s.Second.Definition) && s.First.CheckChange == s.Second.CheckChange
                && ReferenceEquals(s.First.Pending, s.Second.Pending));

    /// <summary>The state that the cluster has agreed on; null if the service does not work.</summary>
    private static CheckOutcome? StateOf(NodeRecord node, string service)
    {
        if (node.Phase != NodePhase.Routable)
            return null;
        if (node.DrainRequests.Contains(service))
            return CheckOutcome.Draining;
        return node.Passes(service) ? CheckOutcome.Passed : null;
    }

    /// <summary>When in each interval a node is checked. Nodes with similar names are spread over all of it.</summary>
    internal static long TurnOf(string node, double turn, long interval) =>
        ((uint)XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(node)) + (long)(turn * interval)) % interval;

    /// <summary>The time until this replica's next turn. Replicated time is nearly the same on all replicas.</summary>
    private TimeSpan UntilNext(string node, long interval, long logTime)
    {
        long left = (TurnOf(node, environment.Turn, interval) - (logTime % interval) + interval) % interval;
        return TimeSpan.FromMilliseconds(left < interval / 2 ? left + interval : left);
    }

    private sealed class CheckedNode
    {
        private NodeDescription? _description;

        public NodeRecord Record
        {
            get;
            set
            {
                if (!ReferenceEquals(field, value))
                    (field, _description) = (value, null);
            }
        } = null!;

        public NodeDescription Description => _description ??= Record.Definition!.Describe(Record.Instance);

        public ImmutableArray<CheckedService> Services { get; set; } = [];

        /// <summary>The checks at its second address.</summary>
        public ImmutableArray<CheckedService> AtSecond { get; set; } = [];

        /// <summary>The names of its services, also of those without a check.</summary>
        public string[] Served { get; set; } = [];

        /// <summary>When its report may differ, although no state has changed.</summary>
        public TimeSpan ReportAt { get; set; }

        /// <summary>Until when an answer at a fallback port shows that it runs.</summary>
        public TimeSpan AliveUntil { get; set; }

        /// <summary>When a round has to look at it next.</summary>
        public TimeSpan DueAt { get; set; } = TimeSpan.MaxValue;
    }
}
