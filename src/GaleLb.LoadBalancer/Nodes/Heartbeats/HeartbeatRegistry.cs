using System.Collections.Concurrent;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Checks;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Grpc.Core;
using HeartbeatResponse = GaleLb.Rpc.V1.HeartbeatResponse;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Keeps the last heartbeat of each node process that is connected to this replica. The leader evaluates heartbeats at once, also those
/// that followers send in batches. On a follower they wait for <see cref="ObservationForwarder"/>.
/// </summary>
/// <remarks>
/// A stored heartbeat is in one of two states:
/// <list type="bullet">
/// <item>Unsent: it waits in the queue for the leader. A newer heartbeat of the process replaces it and keeps its turn.</item>
/// <item>Sent: this replica has evaluated it as the leader, or <see cref="TakeUnsent"/> has put it into a batch. If the batch is lost, it
/// is unsent again.</item>
/// </list>
/// A new heartbeat keeps the last verdict about its process until the leader gives another one.
/// </remarks>
internal sealed partial class HeartbeatRegistry(
    StateStore store, SynchronizedHealthEvaluator health, ReplicaIdentity identity, IReplica replica, PeerDirectory directory,
    TimeProvider time)
{
    private readonly ConcurrentDictionary<(string Node, ulong Instance), ReceivedHeartbeat> _heard = new();

    /// <summary>The process that sent the last heartbeat, by node name.</summary>
    private readonly ConcurrentDictionary<string, ulong> _latest = new(StringComparer.Ordinal);

    /// <summary>The processes with an unsent heartbeat, in turn: a replica that falls behind must not always skip the same.</summary>
    private readonly ConcurrentQueue<(string Node, ulong Instance)> _unsent = new();

    public BlockedLogins BlockedLogins { get; } = new(store, time);

    /// <summary>Records a valid heartbeat.</summary>
    /// <exception cref="RpcException">There are too many nodes already.</exception>
    public void Hear(Heartbeat heartbeat)
    {
        (string Node, ulong Instance) key = ReceivedHeartbeat.KeyOf(heartbeat);
        // Count takes all locks of the dictionary, so only a new process asks for it. The state limits standing results.
        bool isNew = heartbeat.Serial == 0 && !_heard.ContainsKey(key);
        if (isNew && _heard.Count >= ForwardingTable.NodesMax && !ForgetSilent())
            throw new RpcException(new Status(StatusCode.ResourceExhausted, $"a cluster has at most {ForwardingTable.NodesMax - 1} nodes"));
        bool leads = replica.IsLeading;
        ReceivedHeartbeat heard = new(heartbeat, time.GetTimestamp(), Unsent: !leads, default);
        ReceivedHeartbeat? before;
        do
        {
            before = _heard.GetValueOrDefault(key);
        }
        while (!(before is null ? _heard.TryAdd(key, heard) : _heard.TryUpdate(key, heard with { Verdict = before.Verdict }, before)));
        if (!leads && before is not { Unsent: true })
            _unsent.Enqueue(key);
        _latest[key.Node] = key.Instance;
        BlockedLogins.Take(heartbeat);
        if (leads)
            Note(key, health.Observe(heartbeat, TimeSpan.Zero, identity.Address));
    }

    /// <summary>Returns the answer to a heartbeat, from the replicated state and the leader's last verdict.</summary>
    public HeartbeatResponse Answer(Heartbeat heartbeat, ulong sequence)
    {
        HeartbeatResponse response = health.Answer(
            heartbeat.Node, _heard.GetValueOrDefault(ReceivedHeartbeat.KeyOf(heartbeat))?.Verdict ?? default);
        response.Sequence = sequence;
        return response;
    }

    /// <summary>Evaluates a follower's batch and returns the leader's verdicts.</summary>
    /// <exception cref="RpcException">This replica does not lead.</exception>
    public ObservationAnswers Receive(MemberId from, ObservationBatch batch)
    {
        if (!replica.IsLeading)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this replica is not the leader"));
        string via = directory.Find(from)?.Address ?? from.ToString();
        ObservationAnswers answers = new() { Sequence = batch.Sequence, Disagreements = { health.Disagreements.Warnings } };
        foreach (HeartbeatObservation observation in batch.Heartbeats)
        {
            HeartbeatRequest request = FlatObservations.RequestOf(observation);
            // If a follower has accepted a wrong heartbeat, the others of its batch still count.
            HeartbeatVerdict verdict = HeartbeatMessages.Read(request, source: null, store.State, out Heartbeat? heartbeat) is { } wrong
                ? new HeartbeatVerdict(0, wrong.Message)
                : health.Observe(HeartbeatMessages.WithChecks(heartbeat!, observation), TimeSpan.FromMilliseconds(observation.AgeMs), via);
            answers.Answers.Add(new ObservationAnswer
            {
                Node = request.Node,
                Instance = request.Instance,
                Passes = (uint)verdict.Passes,
                Refusal = verdict.Refusal ?? "",
                Notice = verdict.Notice ?? "",
            });
        }
        answers.HasChecks = batch.UnchangedChecks != 0 && health.ObserveUnchanged(via, batch.UnchangedChecks);
        Delivered(from, batch);
        return answers;
    }

    /// <summary>Records that a follower has sent a batch, which may be empty. Has no effect if this replica does not lead.</summary>
    public void Delivered(MemberId from, ObservationBatch batch)
    {
        if (replica.IsLeading)
            health.Delivered(from, TimeSpan.FromMilliseconds(batch.NextWithinMs), batch.Behind);
    }

    /// <summary>Returns a heartbeat as a follower sends it to the leader.</summary>
    public HeartbeatObservation ObservationOf(ReceivedHeartbeat heard)
    {
        HeartbeatObservation observation = HeartbeatMessages.Observe(heard.Heartbeat, AgeOf(heard));
        FlatObservations.Complete(observation, store.State.StateVersion);
        return observation;
    }

    /// <summary>
    /// Returns heartbeats that were not sent to the leader yet, and marks them as sent. <see cref="RequeueUnsent"/> reverts that.
    /// </summary>
    public List<ReceivedHeartbeat> TakeUnsent(int most)
    {
        List<ReceivedHeartbeat> unsent = [];
        while (unsent.Count < most && _unsent.TryDequeue(out (string Node, ulong Instance) key))
        {
            while (_heard.TryGetValue(key, out ReceivedHeartbeat? heard) && heard.Unsent)
            {
                if (!_heard.TryUpdate(key, heard with { Unsent = false }, heard))
                    continue;
                unsent.Add(heard);
                break;
            }
        }
        return unsent;
    }

    /// <summary>Marks the heartbeats of a lost batch as unsent, except where a newer one has arrived.</summary>
    public void RequeueUnsent(IEnumerable<ReceivedHeartbeat> unsent)
    {
        foreach (ReceivedHeartbeat heard in unsent)
        {
            if (!_heard.TryGetValue(heard.Key, out ReceivedHeartbeat? latest) || latest.HeardAt != heard.HeardAt)
                continue;
            if (!latest.Unsent && _heard.TryUpdate(heard.Key, latest with { Unsent = true }, latest))
                _unsent.Enqueue(heard.Key);
        }
    }

    /// <summary>Stores the leader's verdict on a process that is connected to this replica.</summary>
    public void Note((string Node, ulong Instance) process, HeartbeatVerdict verdict)
    {
        if (_heard.TryGetValue(process, out ReceivedHeartbeat? heard) && heard.Verdict != verdict)
            _heard.TryUpdate(process, heard with { Verdict = verdict }, heard);
    }

    /// <summary>The time since the last heartbeat of each process, minus the time that its next one may have waited here unread.</summary>
    public LastHeardResponse LastHeardHere()
    {
        ForgetSilent();
        TimeSpan behind = health.Lag;
        LastHeardResponse response = new();
        foreach ((_, ReceivedHeartbeat heard) in _heard)
        {
            response.Ages.Add(new NodeAge
            {
                Node = heard.Key.Node,
                Instance = heard.Key.Instance,
                AgeMs = (ulong)Math.Max(0, (AgeOf(heard) - behind).TotalMilliseconds),
            });
        }
        return response;
    }

    /// <summary>Removes processes that have been silent for long, replaced ones earlier. Returns false if there are none.</summary>
    private bool ForgetSilent()
    {
        TimeSpan old = TimeSpan.FromMilliseconds(2 * store.State.NodeHealth.ForgetAfterMs);
        TimeSpan gone = TimeSpan.FromMilliseconds(store.State.NodeHealth.ChecksTimeoutMs);
        bool any = false;
        foreach (KeyValuePair<(string Node, ulong Instance), ReceivedHeartbeat> heard in _heard)
        {
            bool isLatest = _latest.TryGetValue(heard.Key.Node, out ulong latest) && latest == heard.Key.Instance;
            if (AgeOf(heard.Value) <= (isLatest ? old : gone) || !_heard.TryRemove(heard))
                continue;
            any = true;
            _latest.TryRemove(new KeyValuePair<string, ulong>(heard.Key.Node, heard.Key.Instance));
        }
        return any;
    }

    /// <summary>The heartbeats of all nodes, for the other replicas.</summary>
    /// <exception cref="RpcException">This replica does not lead.</exception>
    public HeartbeatList List()
    {
        if (!replica.IsLeading)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this replica is not the leader"));
        HeartbeatList list = new();
        foreach (string node in store.State.Nodes.Keys)
        {
            NodeLiveness liveness = Liveness(node);
            NodeHeartbeats heartbeats = new()
            {
                Node = node,
                Passes = liveness.Passes,
                Replica = liveness.Replica ?? "",
                CheckFailure = liveness.CheckFailure ?? "",
            };
            if (liveness.AgeMs is { } age)
                heartbeats.AgeMs = (ulong)Math.Max(0, age);
            if (liveness.MayBeOtherRole is { } mayBeOtherRole)
                heartbeats.MayBeOtherRole = mayBeOtherRole;
            list.Nodes.Add(heartbeats);
        }
        return list;
    }

    /// <summary>
    /// What this replica itself knows of a node. A leader knows the heartbeats since its election, a follower only those that it receives.
    /// A node that has been silent here for long may send them to another replica, so nothing is known of it.
    /// </summary>
    public NodeLiveness Liveness(string node)
    {
        if (replica.IsLeading && health.Liveness(node) is { AgeMs: not null } evaluated)
            return evaluated;
        if (!_latest.TryGetValue(node, out ulong instance) || !_heard.TryGetValue((node, instance), out ReceivedHeartbeat? heard))
            return default;
        long age = (long)AgeOf(heard).TotalMilliseconds;
        return age <= store.State.NodeHealth.ChecksTimeoutMs
            ? new NodeLiveness((uint)heard.Verdict.Passes, age, identity.Address, heard.Heartbeat.Detail, heard.Heartbeat.MayBeOtherRole)
            : default;
    }
}
