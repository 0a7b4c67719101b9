using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

/// <summary>What the leader knows about one node name besides the replicated record. It is lost when the leader changes.</summary>
/// <remarks>
/// Each decision leaves a tracker in one of these states:
/// <list type="bullet">
/// <item>Steady (<see cref="IsSteady"/>): the node is routable, is no suspect, asks for no drain, and has one process with enough passes.
/// An unchanged heartbeat does not queue it.</item>
/// <item>Waiting (<see cref="InFlight"/> is set): a command was proposed. The next decision waits until the record changes, the command is
/// reported as lost, or its retry is due.</item>
/// <item>Unsettled: neither holds. Each heartbeat queues it.</item>
/// </list>
/// In each state, a deadline or a changed record queues it too. <see cref="IsQueued"/> keeps it from being in the queue twice. A tracker
/// without a record and without a process is removed at its next decision.
/// </remarks>
internal sealed class NodeHealthTracker(string name)
{
    private const int ProcessesMax = 4;

    private readonly List<NodeInstance> _processes = [];

    public string Name { get; } = name;

    /// <summary>The replicated record as last seen, to detect changes.</summary>
    public NodeRecord? Record { get; set; }

    public InFlight? InFlight { get; set; }

    /// <summary>Its position in the <see cref="DeadlineWheel"/>; -1 if none.</summary>
    public long ScheduledTick { get; set; } = -1;
    public bool IsQueued { get; set; }

    /// <summary>Nothing needs a decision until a heartbeat differs or the deadline passes, so further heartbeats are cheap.</summary>
    public bool IsSteady { get; set; }

    /// <summary>When its blacklisting ended and its probation began; null if this leader saw none.</summary>
    public TimeSpan? ProbationAt { get; set; }

    /// <summary>What the replicas have just found, and for which version of the record. It counts for one decision.</summary>
    public (LogIndex Seen, bool IsReached)? Probe { get; set; }

    public bool IsReached => Probe is { IsReached: true } probe && probe.Seen == Record?.LastChange;
    public bool IsUnreachable => Probe is { IsReached: false } probe && probe.Seen == Record?.LastChange;

    /// <summary>The <see cref="NodeRecord.Closed"/> that the replicas have found last, for which version of the record, and when.</summary>
    public (LogIndex Seen, ImmutableArray<string> Closed, TimeSpan At)? Ports { get; set; }

    /// <summary>What the probes have found since the node was last spared.</summary>
    public SparedPorts? SparedPorts { get; set; }

    /// <summary>A message for the node's log, set at <see cref="NoticeAt"/>.</summary>
    public string? Notice { get; set; }
    public TimeSpan NoticeAt { get; set; }

    /// <summary>The rival that <see cref="Notice"/> names. That process never receives the notice.</summary>
    public NodeInstance? NoticeAbout { get; set; }
    public IReadOnlyList<NodeInstance> Processes => _processes;
    public bool IsFull => _processes.Count >= ProcessesMax;

    public NodeInstance? Find(ulong instance)
    {
        foreach (NodeInstance process in _processes)
        {
            if (process.Instance == instance)
                return process;
        }

        return null;
    }

    /// <summary>Finds or adds a process. Returns null if too many processes already use this name.</summary>
    public NodeInstance? FindOrAdd(ulong instance, TimeSpan heardAt) =>
        Find(instance) ?? (IsFull ? null : Add(instance, heardAt));

    /// <summary>Finds or adds the process that is registered under this name. It always has a place.</summary>
    public NodeInstance Registered(ulong instance, TimeSpan heardAt) => Find(instance) ?? Add(instance, heardAt);

    public void RemoveRivalsSilentSince(TimeSpan heardBefore, ulong? registered) =>
        _processes.RemoveAll(c => c.Instance != registered && c.HeardAt <= heardBefore);

    public void RemoveProcesses() => _processes.Clear();

    private NodeInstance Add(ulong instance, TimeSpan heardAt)
    {
        NodeInstance process = new(instance, heardAt);
        _processes.Add(process);
        return process;
    }
}

/// <summary>
/// A decision that was proposed but is not in the state yet. It was based on the record of <paramref name="Seen"/> and is not repeated
/// before
/// <paramref name="RetryAt"/>.
/// </summary>
internal sealed record InFlight(LogIndex Seen, int Attempt, TimeSpan RetryAt)
{
    private const long FirstRetryMs = 1000;
    private const int DoublingsMax = 3;

    /// <summary>The next attempt. The delay starts at one second and doubles up to eight seconds.</summary>
    public static InFlight After(InFlight? last, LogIndex seen, TimeSpan now)
    {
        int attempt = last is not null && last.Seen == seen ? last.Attempt + 1 : 1;
        return new InFlight(seen, attempt, now + TimeSpan.FromMilliseconds(FirstRetryMs << Math.Min(attempt - 1, DoublingsMax)));
    }
}
