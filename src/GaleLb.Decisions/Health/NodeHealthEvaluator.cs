using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Decides on the leader which nodes are healthy, from the heartbeats that all replicas received. Times of heartbeats and counts of passes
/// stay in memory here; changes of a node's state are returned as commands for the replicated log. A new leader starts with
/// <see cref="BecomeLeader"/>.
/// </summary>
/// <remarks>
/// Not thread-safe. <c>now</c> is the caller's monotonic clock; <c>logTimeNow</c> is the state's log time plus the time since the last
/// entry was applied. Call <see cref="Observe"/> for each heartbeat and <see cref="Decide"/> about ten times a second, and propose the
/// commands that it returns. Lost commands are proposed again, and a command that is committed twice takes effect once.
/// The main decisions are made by <see cref="NodeDecider"/>, and depend on the replicated <see cref="NodePhase"/>:
/// <list type="bullet">
/// <item>No record: the first process that sends a heartbeat under the name is registered.</item>
/// <item>Probing: the node becomes routable after checks_before_routing passes in a row, and goes down if it fails.</item>
/// <item>Routable: silence or a failed check is proposed as a failure. The rules of the state then take the node down, blacklist it, or
/// keep it in the rings as a suspect.</item>
/// <item>Down: the node returns when it serves again. A silent node is forgotten after forget_after, unless it is static.</item>
/// <item>Blacklisted: heartbeats only update the record. The end of the blacklisting is proposed when its time is over.</item>
/// </list>
/// This class never changes a phase itself. Each <see cref="NodeDecision"/> names the version of the record on which it is based.
/// docs/internals/node-transitions.md has a worked example and all transitions, and docs/internals/terms.md the terms.
/// </remarks>
public sealed class NodeHealthEvaluator
{
    private const int TrackersMax = 2 * ForwardingTable.NodesMax;

    private readonly LeaderView _view = new();
    private readonly StandingResults _standing = new();
    private readonly LoadShares _loadShares = new();
    private readonly MajorityNodes _majorityNodes;
    private readonly HeartbeatCorrections _corrections;
    private readonly PendingChecks _checks;
    private readonly SparedNodes _spared;
    private readonly NodeProbes _probes;
    private readonly PortProbes _ports;
    private readonly NodeDecider _decider;

    /// <summary>The static nodes whose checks may have different results on different replicas.</summary>
    private readonly SortedSet<string> _disputed = new(StringComparer.Ordinal);
    private Expirations _expirations = new();
    private TimeSpan _electedAt;

    public NodeHealthEvaluator()
    {
        _majorityNodes = new MajorityNodes(VotesOf);
        _corrections = new HeartbeatCorrections(_view);
        _checks = new PendingChecks(_view);
        _spared = new SparedNodes(_view);
        _probes = new NodeProbes(_view);
        _ports = new PortProbes(_view, _spared);
        _decider = new NodeDecider(_view, _checks, _spared, _probes, _ports);
    }

    /// <summary>The number of replicas whose checks are needed to decide about a static node.</summary>
    public int Quorum { get; set; } = 1;

    /// <summary>Notes the settings while another replica leads: a new leader must know when checks_timeout became shorter.</summary>
    public void NoteSettings(ClusterState state, TimeSpan now) => _view.NoteTimeout(state, now);

    /// <summary>Forgets everything and grants every node a full checks_timeout from <paramref name="now"/>.</summary>
    public void BecomeLeader(ClusterState state, TimeSpan now)
    {
        _view.Clear(now);
        _disputed.Clear();
        _standing.Clear();
        _checks.Clear();
        _expirations = new Expirations();
        _electedAt = now;
        _loadShares.BecomeLeader(state, now);
        NoteChanges(state, now);
    }

    /// <summary>
    /// Applies the ages of the last heartbeats that the other replicas reported to a new leader. Ages shorten the grace period only if
    /// every member answered (<paramref name="complete"/>): a node may have been connected to a member that did not. At least half of
    /// checks_timeout remains, since a node may be reconnecting to another replica.
    /// </summary>
    public void ConsiderAges(IEnumerable<HeardAge> ages, bool complete, TimeSpan now)
    {
        SortedDictionary<string, (ulong Instance, TimeSpan Age)> youngest = new(StringComparer.Ordinal);
        foreach (HeardAge age in ages)
        {
            if (!youngest.TryGetValue(age.Node, out (ulong Instance, TimeSpan Age) known) || age.Age < known.Age)
                youngest[age.Node] = (age.Instance, age.Age);
        }

        if (!complete)
            return;
        foreach ((string node, (ulong instance, TimeSpan age)) in youngest)
        {
            // A heartbeat that has arrived since is more accurate.
            if (_view.Find(node) is not { } tracker || tracker.Find(instance) is not { Last: null } process)
                continue;
            process.HeardAt = now - (age < _view.HalfTimeout ? age : _view.HalfTimeout);
            _view.Enqueue(tracker);
        }
    }

    /// <summary>Records a heartbeat, or a replica's checks of a static node, for the next <see cref="Decide"/>.</summary>
    /// <param name="at">When a replica received it, by the clock of <c>now</c>.</param>
    /// <param name="order">
    /// The same by a clock that never pauses. It orders the heartbeats of a process and separates intervals. Default:
    /// <paramref name="at"/>.
    /// </param>
    /// <param name="via">The address of the replica that received it, for display.</param>
    public void Observe(Heartbeat heartbeat, TimeSpan at, TimeSpan? order = null, string? via = null)
    {
        if (NameRules.CheckNode(heartbeat.Node) is not null || HadExpiredAtElection(heartbeat, at))
            return;
        if (heartbeat.IsCheck)
            _standing.Keep(heartbeat, via ?? "");
        Evaluate(heartbeat, at, order, via);
    }

    /// <summary>Has the effect of <see cref="Observe"/> for each last result of a replica's checks.</summary>
    /// <param name="digest">The XOR of their serials, as the replica knows them.</param>
    /// <returns>False if this leader has other results. It then confirms none, and the replica must send them all.</returns>
    public bool ObserveUnchanged(string via, ulong digest, TimeSpan at, TimeSpan order)
    {
        if (_standing.Confirm(via, digest) is not { } results)
            return false;
        foreach (Heartbeat result in results)
            Evaluate(result, at, order, via);
        return true;
    }

    /// <summary>
    /// A follower that was cut off delivers its old heartbeats to the next leader, whose grace period would make them look current. It
    /// stays true that a process has left. The results of checks are repeated, and <see cref="CheckVotes"/> knows their age.
    /// </summary>
    private bool HadExpiredAtElection(Heartbeat heartbeat, TimeSpan at) =>
        heartbeat is { IsCheck: false, Status: not ServingStatus.Leaving } && _electedAt - at >= _view.Timeout;

    /// <summary>Updates the process that a heartbeat is about, and queues its node if that may need a decision.</summary>
    private void Evaluate(Heartbeat heartbeat, TimeSpan at, TimeSpan? order, string? via)
    {
        NodeHealthTracker? tracker = _view.Find(heartbeat.Node);
        NodeRecord? staticNode = heartbeat.IsCheck ? tracker?.Record : null;
        if (heartbeat.IsCheck && (staticNode is not { IsStatic: true } || staticNode.Instance != heartbeat.Description.Instance))
            return; // The node was removed or changed after the check.
        if (tracker is null)
        {
            if (_view.Count >= TrackersMax)
                return;
            tracker = _view.Watch(heartbeat.Node);
        }

        NodeInstance? process = tracker.FindOrAdd(heartbeat.Description.Instance, at);
        if (process is null)
            return;
        if (!heartbeat.Logins.IsEmpty)
            heartbeat = heartbeat with { Logins = ImmutableArray.CreateRange(heartbeat.Logins, (l, t) => l.Shift(t), order ?? at) };
        if (staticNode is not null)
        {
            order = process.Votes.Take(via ?? "", heartbeat, at, order ?? at);
            TimeSpan since = at - TimeSpan.FromTicks(3 * _view.Interval.Ticks);
            VoteCount count = new(_view.State, _checks.ChecksIndex, Quorum, since, at, _majorityNodes);
            Heartbeat? combined = process.Votes.Combine(staticNode, count);
            if (process.Votes.HasDifferences)
                _disputed.Add(staticNode.Name);
            if (combined is null)
                return;
            heartbeat = combined;
        }

        if (!heartbeat.Logins.IsEmpty && tracker.Record is { } known)
            heartbeat = _corrections.WithKeptVerdicts(heartbeat, known, at);
        if (heartbeat is { Status: ServingStatus.NotServing, Silent.IsEmpty: true } && tracker.Record is { } answering)
            heartbeat = _corrections.FailByService(heartbeat, answering);
        if (tracker.Record is { InRing: true } record && record.Instance == heartbeat.Description.Instance)
            _loadShares.Observe(heartbeat);
        bool staysUnanswered = _probes.StaysUnanswered(tracker.Record, process, heartbeat);
        bool isNew = process.Hear(heartbeat, at, order ?? at, via, _view.Interval, _view.Timeout, staysUnanswered);
        if (isNew || !tracker.IsSteady)
            _view.Enqueue(tracker);
    }

    /// <inheritdoc cref="NodeProbes.Unanswered"/>
    public ImmutableArray<string> Unanswered(IEnumerable<string> nodes, bool haveRefused = false) => _probes.Unanswered(nodes, haveRefused);

    /// <inheritdoc cref="NodeProbes.HasRefused"/>
    public bool HasRefused(NodeRecord record) => _probes.HasRefused(record);

    /// <inheritdoc cref="NodeProbes.FindNodesToProbe"/>
    public ImmutableArray<NodeRecord> FindNodesToProbe(LogTime logTimeNow, TimeSpan now) => _probes.FindNodesToProbe(logTimeNow, now);

    /// <inheritdoc cref="NodeProbes.Probed"/>
    public void Probed(NodeRecord record, bool isReached) => _probes.Probed(record, isReached);

    /// <inheritdoc cref="PortProbes.FindPortsToProbe"/>
    public ImmutableArray<NodeRecord> FindPortsToProbe(TimeSpan now) => _ports.FindPortsToProbe(now);

    /// <inheritdoc cref="PortProbes.ProbedPorts"/>
    public void ProbedPorts(NodeRecord record, IEnumerable<string> closed, NodeReach reach, TimeSpan now) =>
        _ports.ProbedPorts(record, closed, reach, now);

    /// <summary>Returns the commands to propose now, mostly none.</summary>
    public ImmutableArray<Command> Decide(ClusterState state, LogTime logTimeNow, TimeSpan now)
    {
        NoteChanges(state, now);
        _view.Advance(now);
        if (!state.IsBootstrapped)
            return [];
        ImmutableArray<Command>.Builder commands = ImmutableArray.CreateBuilder<Command>();
        _spared.BeginRound();
        foreach (NodeHealthTracker tracker in _view.TakeQueue())
        {
            tracker.IsQueued = false;
            if (_decider.Decide(tracker, logTimeNow, now) is { } command)
                commands.Add(command);
            tracker.Probe = null;
        }

        _checks.Propose(commands, now);
        _expirations.Propose(state, commands, logTimeNow, now);
        _loadShares.Decide(state, commands, now);
        return commands.DrainToImmutable();
    }

    /// <summary>Reports commands that were not committed. They are decided again at once instead of after the retry delay.</summary>
    public void Lost(IEnumerable<Command> commands)
    {
        foreach (Command command in commands)
        {
            if (command is ServiceChecked results)
                _checks.Lost(results);
            if (command is not NodeDecision decision || _view.Find(decision.Node) is not { } tracker)
                continue;
            tracker.InFlight = null;
            _view.Enqueue(tracker);
        }
    }

    /// <summary>The leader's answer to a node's process.</summary>
    public HeartbeatVerdict Verdict(string node, ulong instance, TimeSpan now)
    {
        if (NameRules.CheckNode(node) is { } badName)
            return new HeartbeatVerdict(0, badName);
        NodeHealthTracker? tracker = _view.Find(node);
        NodeInstance? process = tracker?.Find(instance);
        string? refusal = process?.Refusal;
        if (tracker is null && _view.Count >= TrackersMax)
            refusal = $"heartbeats arrive from {TrackersMax} node names, which is the maximum";
        else if (tracker is not null && process is null && tracker.IsFull)
            refusal = "too many processes claim this name";
        bool hasNotice = tracker?.NoticeAbout != process && now - tracker?.NoticeAt < _view.Timeout;
        string? notice = hasNotice ? tracker!.Notice : null;
        int passes = refusal is null ? Math.Min(process?.Passes ?? 0, _view.Settings.ChecksBeforeRouting) : 0;
        return new HeartbeatVerdict(passes, refusal, notice);
    }

    /// <summary>The time since any replica received a heartbeat of this node; null if this leader knows of none.</summary>
    public TimeSpan? SinceHeard(string node, TimeSpan now) => now - LastHeard(node)?.HeardAt;

    /// <summary>The replica that received this node's last heartbeat; null if this leader knows of none.</summary>
    public string? HeardVia(string node) => LastHeard(node)?.Via;

    /// <summary>What the last failed health check found; empty while all pass.</summary>
    public string CheckFailure(string node) => LastHeard(node)?.Last!.Detail ?? "";

    /// <inheritdoc cref="Heartbeat.MayBeOtherRole"/>
    public bool? MayBeOtherRole(string node) => LastHeard(node)?.Last!.MayBeOtherRole;

    /// <summary>The lasting disagreements of the replicas' checks, in the order of the nodes.</summary>
    public ImmutableArray<CheckDisagreement> Disagreements(TimeSpan now)
    {
        _disputed.RemoveWhere(node => _view.State.FindNode(node) is not { } record || VotesOf(record) is not { HasDifferences: true });
        return [.. _disputed.SelectMany(node => VotesOf(_view.State.Nodes[node])!.Disagreements(now))];
    }

    private CheckVotes? VotesOf(NodeRecord node) => _view.ProcessOf(node)?.Votes;

    /// <summary>Consecutive passes of the node's registered process.</summary>
    public int Passes(string node) =>
        _view.Find(node) is { Record: { } record } tracker && tracker.Find(record.Instance) is { } process
            ? Math.Min(process.Passes, _view.Settings.ChecksBeforeRouting)
            : 0;

    /// <summary>Makes the leader evaluate further heartbeats by a newer state. <see cref="Decide"/> does that too.</summary>
    public void NoteChanges(ClusterState state, TimeSpan now)
    {
        ImmutableSortedDictionary<string, NodeRecord> before = _view.State.Nodes;
        bool sameNodes = ReferenceEquals(before, state.Nodes);
        bool sameSettings = !_view.NoteTimeout(state, now) && ReferenceEquals(_view.State.NodeHealth, state.NodeHealth);
        sameSettings &= !_checks.Follow(state, now);
        _view.Follow(state);
        if (sameNodes && sameSettings)
            return;
        int stillThere = 0;
        foreach (NodeRecord record in state.Nodes.Values)
        {
            stillThere += before.ContainsKey(record.Name) ? 1 : 0;
            NodeHealthTracker tracker = _view.Find(record.Name) ?? _view.Watch(record.Name);
            // A spared node must leave a service as soon as another node has taken over its role.
            if (ReferenceEquals(tracker.Record, record) && sameSettings && !record.IsSpared)
                continue;
            NodeInstance process = tracker.Registered(record.Instance, now);
            if (tracker.Record is null && record is { IsUnansweredSuspect: true, IsStatic: false })
                process.NoteUnanswered();
            if (tracker.Record is { } former && MustPassAgain(former, record))
                process.RestartPasses();
            if (record.Phase != NodePhase.Probing)
                tracker.ProbationAt = null;
            else if (tracker.Record?.Phase == NodePhase.Blacklisted)
                tracker.ProbationAt = now;
            tracker.Record = record;
            if (!record.InRing)
                _loadShares.Forget(record.Name);
            _view.Enqueue(tracker);
        }

        if (stillThere == before.Count)
            return;
        foreach (string name in before.Keys)
        {
            if (!state.Nodes.ContainsKey(name) && _view.Find(name) is { } tracker)
                StartOver(tracker);
        }
    }

    /// <summary>
    /// Whether the checks that a node has passed do not count any more. They do after a blacklisting that ended early, which leaves the
    /// node down: the service that has no other node gets it at once.
    /// </summary>
    private static bool MustPassAgain(NodeRecord former, NodeRecord record) => former.Phase switch
    {
        NodePhase.Routable or NodePhase.Blacklisted when record.Phase == NodePhase.Probing => true,
        NodePhase.Probing or NodePhase.Blacklisted => former.Port != record.Port || former.Place != record.Place,
        _ => false,
    };

    /// <summary>Forgets the heartbeats of a removed node, so that only a further one registers it again.</summary>
    private void StartOver(NodeHealthTracker tracker)
    {
        tracker.Record = null;
        _standing.Forget(tracker.Name);
        _loadShares.Forget(tracker.Name);
        tracker.RemoveProcesses();
        _view.Enqueue(tracker);
    }

    private NodeInstance? LastHeard(string node)
    {
        NodeInstance? last = null;
        if (_view.Find(node) is { } tracker)
        {
            foreach (NodeInstance process in tracker.Processes)
            {
                if (process.Last is not null && (last is null || process.HeardAt > last.HeardAt))
                    last = process;
            }
        }

        return last;
    }
}
