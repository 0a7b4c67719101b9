using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using HeartbeatResponse = GaleLb.Rpc.V1.HeartbeatResponse;
using NodeRecord = GaleLb.State.Nodes.NodeRecord;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>Gives <see cref="NodeHealthEvaluator"/>, which knows neither threads nor clocks, a lock and the time.</summary>
/// <param name="lag">How far this process is behind with received data.</param>
/// <param name="electionTimeout">The time after which a replica notices that it is cut off.</param>
internal sealed class SynchronizedHealthEvaluator(
    StateStore store, LogClock clock, DisagreementWarnings disagreements, Func<TimeSpan> lag, Func<TimeSpan> electionTimeout,
    TimeProvider time)
{
    private static readonly TimeSpan DisagreementInterval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly NodeHealthEvaluator _evaluator = new();
    private readonly PauseTolerantClock _now = new(time, lag);
    private readonly long _startedAt = time.GetTimestamp();

    /// <summary>Raft's messages carry empty batches, and must not wait for the lock. The next round takes them from here.</summary>
    private readonly ConcurrentDictionary<MemberId, (TimeSpan Next, bool IsBehind)> _delivered = [];
    private bool _leads;

    /// <summary>Whether any node has had gale-node in this term.</summary>
    private bool _hasRegisteredNodes;
    private TimeSpan _disagreementsAt;

    public DisagreementWarnings Disagreements => disagreements;

    /// <summary>The longest time between two batches of a follower.</summary>
    public TimeSpan DeliveryInterval => TimeSpan.FromMilliseconds(store.State.NodeHealth.HeartbeatIntervalMs / 2.0);

    /// <summary>How far this replica is behind with heartbeats.</summary>
    public TimeSpan Lag => lag();

    private LogTime LogNow => new(clock.NowMs);

    /// <summary>
    /// After this time without a batch, a follower counts as lost. Its nodes then move in time: gale-node waits two intervals for an
    /// answer, and a follower that is cut off sends its nodes away once it has noticed that.
    /// </summary>
    private TimeSpan Patience => Longer(
        TimeSpan.FromMilliseconds(3.0 * store.State.NodeHealth.HeartbeatIntervalMs), _hasRegisteredNodes ? CutOffTime : TimeSpan.Zero);

    /// <summary>How long a follower may take to notice that it is cut off. Its file can have a longer failover_time.</summary>
    private TimeSpan CutOffTime =>
        Longer(electionTimeout(), 2 * store.State.FailoverTimes.InForce.ElectionTimeout) + ObservationForwarder.AnswerTimeout;

    /// <summary>
    /// Records a heartbeat that the replica at <paramref name="via"/> received <paramref name="age"/> ago, and returns the answer to it.
    /// </summary>
    public HeartbeatVerdict Observe(Heartbeat heartbeat, TimeSpan age, string via)
    {
        lock (_gate)
        {
            _hasRegisteredNodes |= !heartbeat.IsCheck;
            // A check can be quicker than the next round. Its result would not count, and the next report takes a whole interval.
            if (_leads && heartbeat.IsCheck)
                _evaluator.NoteChanges(store.State, _now.Time);
            _evaluator.Observe(heartbeat, _now.Time - age, time.GetElapsedTime(_startedAt) - age, via);
            return _evaluator.Verdict(heartbeat.Node, heartbeat.Description.Instance, _now.Time);
        }
    }

    /// <inheritdoc cref="NodeHealthEvaluator.ObserveUnchanged"/>
    public bool ObserveUnchanged(string via, ulong digest)
    {
        lock (_gate)
        {
            if (_leads)
                _evaluator.NoteChanges(store.State, _now.Time);
            return _evaluator.ObserveUnchanged(via, digest, _now.Time, time.GetElapsedTime(_startedAt));
        }
    }

    /// <summary>
    /// Records that no replica can connect to these nodes. Returns those that leave the rings; none while this replica does not lead.
    /// </summary>
    public ImmutableArray<string> Unanswered(IEnumerable<string> nodes, bool haveRefused = false)
    {
        lock (_gate)
            return _leads ? _evaluator.Unanswered(nodes, haveRefused) : [];
    }

    /// <inheritdoc cref="NodeHealthEvaluator.HasRefused"/>
    public bool HasRefused(NodeRecord node)
    {
        lock (_gate)
            return _evaluator.HasRefused(node);
    }

    /// <summary>Returns the failed nodes that the replicas should try to reach; none while this replica does not lead.</summary>
    public ImmutableArray<NodeRecord> FindNodesToProbe()
    {
        lock (_gate)
            return _leads ? _evaluator.FindNodesToProbe(LogNow, _now.Time) : [];
    }

    /// <inheritdoc cref="NodeHealthEvaluator.Probed"/>
    public void Probed(NodeRecord node, bool isReached)
    {
        lock (_gate)
            _evaluator.Probed(node, isReached);
    }

    /// <inheritdoc cref="NodeHealthEvaluator.FindPortsToProbe"/>
    public ImmutableArray<NodeRecord> FindPortsToProbe()
    {
        lock (_gate)
            return _leads ? _evaluator.FindPortsToProbe(_now.Time) : [];
    }

    /// <inheritdoc cref="NodeHealthEvaluator.ProbedPorts"/>
    public void ProbedPorts(NodeRecord node, IEnumerable<string> closed, NodeReach reach)
    {
        lock (_gate)
            _evaluator.ProbedPorts(node, closed, reach, _now.Time);
    }

    /// <summary>Records that a follower has sent a batch.</summary>
    /// <param name="next">The time within which it sends the next one, even an empty one.</param>
    /// <param name="isBehind">Whether it has received heartbeats that it has not handled yet.</param>
    public void Delivered(MemberId follower, TimeSpan next, bool isBehind)
    {
        _delivered[follower] = (next, isBehind);
        if (!_gate.TryEnter())
            return;
        try
        {
            TakeDelivered();
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>The answer to a heartbeat, from the replicated state and the leader's latest verdict.</summary>
    public HeartbeatResponse Answer(string node, HeartbeatVerdict verdict)
    {
        ClusterState state = store.State;
        HeartbeatAnswer answer = HeartbeatAnswer.Of(state, LogNow, node, verdict);
        return new HeartbeatResponse
        {
            State = (NodeState)answer.State,
            Passes = (uint)answer.Passes,
            Fails = (uint)answer.Fails,
            BlacklistedMsLeft = (ulong)answer.BlacklistedMsLeft,
            Reason = answer.Reason,
            HeartbeatIntervalMs = (uint)state.NodeHealth.HeartbeatIntervalMs,
        };
    }

    /// <summary>Starts to decide as the leader.</summary>
    /// <param name="answers">When the replicas received the last heartbeats.</param>
    /// <param name="complete">Whether all replicas answered.</param>
    /// <param name="followers">The replicas that send batches from now on.</param>
    public void BecomeLeader(IEnumerable<LastHeardResponse> answers, bool complete, IEnumerable<MemberId> followers)
    {
        HeardAge[] ages =
            [.. answers.SelectMany(a => a.Ages).Select(a => new HeardAge(a.Node, a.Instance, TimeSpan.FromMilliseconds(a.AgeMs)))];
        lock (_gate)
        {
            _evaluator.BecomeLeader(store.State, _now.Time);
            _evaluator.ConsiderAges(ages, complete, _now.Time);
            _hasRegisteredNodes = store.State.Nodes.Values.Any(node => !node.IsStatic);
            foreach (MemberId follower in followers)
                _now.Expect(follower, DeliveryInterval, isBehind: false, Patience);
            _leads = true;
        }
    }

    /// <summary>Follows the state while another replica leads.</summary>
    public void Follow()
    {
        lock (_gate)
        {
            _leads = false;
            _now.ExpectNothing();
            _now.Round();
            _evaluator.NoteSettings(store.State, _now.Time);
        }
    }

    /// <summary>Returns the commands to propose now, mostly none.</summary>
    /// <param name="quorum">The majority of the voters.</param>
    public ImmutableArray<Command> Decide(int quorum)
    {
        lock (_gate)
        {
            TakeDelivered();
            _now.Round();
            _evaluator.Quorum = quorum;
            if (!_leads)
                return [];
            if (time.GetElapsedTime(_startedAt) >= _disagreementsAt)
            {
                _disagreementsAt = time.GetElapsedTime(_startedAt) + DisagreementInterval;
                disagreements.Take(DisagreementWarnings.Describe(_evaluator.Disagreements(_now.Time)));
            }

            return _evaluator.Decide(store.State, LogNow, _now.Time);
        }
    }

    /// <summary>Reports commands that were not committed. They are decided again.</summary>
    public void Lost(IEnumerable<Command> commands)
    {
        lock (_gate)
            _evaluator.Lost(commands);
    }

    /// <summary>Null while this replica does not lead.</summary>
    public NodeLiveness? Liveness(string node)
    {
        lock (_gate)
        {
            if (!_leads)
                return null;
            return new NodeLiveness(
                (uint)_evaluator.Passes(node), (long?)_evaluator.SinceHeard(node, _now.Time)?.TotalMilliseconds, _evaluator.HeardVia(node),
                _evaluator.CheckFailure(node), _evaluator.MayBeOtherRole(node));
        }
    }

    private void TakeDelivered()
    {
        foreach (KeyValuePair<MemberId, (TimeSpan Next, bool IsBehind)> batch in _delivered)
        {
            _delivered.TryRemove(batch);
            _now.Expect(batch.Key, batch.Value.Next, batch.Value.IsBehind, Patience);
        }
    }

    private static TimeSpan Longer(TimeSpan one, TimeSpan other) => one > other ? one : other;
}
