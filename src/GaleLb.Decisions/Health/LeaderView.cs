using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.Decisions.Health;

/// <summary>
/// What the parts of <see cref="NodeHealthEvaluator"/> share: the state, a tracker for each node name, and the nodes that wait for a
/// decision.
/// </summary>
internal sealed class LeaderView
{
    // Never enumerated, since it has no defined order: loops use the state's nodes or the queue.
    private readonly Dictionary<string, NodeHealthTracker> _trackers = new(StringComparer.Ordinal);
    private readonly EffectiveChecksTimeout _timeout = new();
    private List<NodeHealthTracker> _queue = [];
    private DeadlineWheel _wheel = new(TimeSpan.Zero);

    public ClusterState State { get; private set; } = ClusterState.Empty;
    public NodeHealthSettings Settings => State.NodeHealth;
    public TimeSpan Timeout => _timeout.Timeout;
    public TimeSpan HalfTimeout => TimeSpan.FromTicks(Timeout.Ticks / 2);
    public TimeSpan Interval => _timeout.Interval;
    public int Count => _trackers.Count;

    /// <summary>The tracker of a node that <see cref="State"/> has.</summary>
    public NodeHealthTracker this[string name] => _trackers[name];

    /// <summary>Forgets the state and all nodes. The checks_timeout in effect stays.</summary>
    public void Clear(TimeSpan now)
    {
        _trackers.Clear();
        (_queue, _wheel, State) = ([], new DeadlineWheel(now), ClusterState.Empty);
    }

    /// <inheritdoc cref="EffectiveChecksTimeout.Note"/>
    public bool NoteTimeout(ClusterState state, TimeSpan now) => _timeout.Note(state, now);

    public void Follow(ClusterState state) => State = state;

    public NodeHealthTracker? Find(string name) => _trackers.GetValueOrDefault(name);

    /// <summary>Returns the process that is registered for a node; null if this leader does not know it.</summary>
    public NodeInstance? ProcessOf(NodeRecord node) => Find(node.Name)?.Find(node.Instance);

    /// <summary>Creates the tracker of a node name that has none.</summary>
    public NodeHealthTracker Watch(string name)
    {
        NodeHealthTracker tracker = new(name);
        _trackers.Add(name, tracker);
        return tracker;
    }

    public void Remove(string name) => _trackers.Remove(name);

    /// <summary>Lets the next round decide about a node.</summary>
    public void Enqueue(NodeHealthTracker tracker)
    {
        if (tracker.IsQueued)
            return;
        tracker.IsQueued = true;
        _queue.Add(tracker);
    }

    /// <summary>Queues a node at a later time, in place of its former deadline.</summary>
    public void Schedule(NodeHealthTracker tracker, TimeSpan at) => _wheel.Schedule(tracker, at);

    /// <summary>Queues the nodes whose deadlines have passed.</summary>
    public void Advance(TimeSpan now) => _wheel.Advance(now, Enqueue);

    /// <summary>Returns the queued nodes, and begins a new queue. Each one counts as queued until its decision begins.</summary>
    public List<NodeHealthTracker> TakeQueue()
    {
        List<NodeHealthTracker> queue = _queue;
        _queue = [];
        return queue;
    }

    public bool IsSilent(NodeInstance process, TimeSpan now) => now - process.HeardAt >= Timeout;

    /// <summary>Whether a service has another node, apart from those to which no replica can connect.</summary>
    public bool HasOtherNode(ServiceRecord service, NodeRecord record) =>
        State.Nodes.Values.Any(
            other => other.Name != record.Name && service.CanServe(other) && ProcessOf(other) is not { IsUnanswered: true });
}
