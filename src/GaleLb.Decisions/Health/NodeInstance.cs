using System.Collections.Immutable;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

/// <summary>One process that sends heartbeats under a node's name, as the leader knows it.</summary>
/// <remarks>
/// Failed connections move a process through these states:
/// <list type="bullet">
/// <item>Trusted: neither flag below is set. A combined check that passes gives it all passes at once.</item>
/// <item>Unanswered (<see cref="IsUnanswered"/>): no replica could connect. Its passes start again, and it counts as silent.</item>
/// <item>Doubted (only <see cref="IsDoubted"/>): it is heard again, and earns one pass per interval. Any status but SERVING ends the
/// doubt.</item>
/// </list>
/// An older heartbeat never replaces <see cref="Last"/>. <see cref="PassesSinceNotServingChanged"/> never exceeds <see cref="Passes"/>.
/// </remarks>
internal sealed class NodeInstance(ulong instance, TimeSpan heardAt)
{
    /// <summary>Returns how early a heartbeat may come and still count, so that jitter does not cost a pass.</summary>
    private static TimeSpan Early(TimeSpan interval) => TimeSpan.FromTicks(interval.Ticks / 2);

    private TimeSpan? _nextPassAt;
    private TimeSpan _lastAt;

    public ulong Instance { get; } = instance;

    /// <summary>
    /// When its silence began: at its last heartbeat, or with the grace period of a new leader if that is later.
    /// </summary>
    public TimeSpan HeardAt { get; set; } = heardAt;

    /// <summary>When it was heard again after a silence of checks_timeout; null if this leader has seen no such silence.</summary>
    public TimeSpan? ReturnedAt { get; private set; }

    /// <summary>The last heartbeat; null until this leader receives one.</summary>
    public Heartbeat? Last { get; private set; }
    public NodeDescription? Description => Last?.Description;
    public ImmutableArray<string> NotServing => Last?.NotServing ?? [];

    /// <summary>The address of the replica that received the last heartbeat.</summary>
    public string? Via { get; private set; }

    /// <summary>Consecutive heartbeats with status SERVING, at most one per interval.</summary>
    public int Passes { get; private set; }

    /// <summary>The same since the list of services that it does not serve last changed.</summary>
    public int PassesSinceNotServingChanged { get; private set; }

    /// <summary>Why its heartbeats are rejected; null if they are accepted.</summary>
    public string? Refusal { get; set; }

    /// <summary>
    /// Whether no replica can connect to its services. It counts as silent until the state shows the decision and a heartbeat follows.
    /// A suspect needs newer evidence than a heartbeat.
    /// </summary>
    public bool IsUnanswered { get; private set; }

    /// <summary>Whether its machine refused the connections when it last became unanswered.</summary>
    public bool HasRefused { get; private set; }

    /// <summary>
    /// Whether clients could not connect, and its status has been SERVING ever since. A pass of the replicas' checks then counts once per
    /// interval, as a heartbeat does.
    /// </summary>
    public bool IsDoubted { get; private set; }

    /// <summary>
    /// Whether this leader has heard of a failed check since clients last could not connect. A passed check is then newer than that.
    /// </summary>
    public bool HasReportedFailure { get; private set; }

    /// <summary>The replicas' checks, if the node is a static one.</summary>
    public CheckVotes Votes { get; } = new();

    public bool IsServing => Last?.Status == ServingStatus.Serving;
    public bool IsLeaving => Last?.Status == ServingStatus.Leaving;

    /// <summary>
    /// Whether the record is as the last heartbeat says; null without one. Results of checks do not change a static node.
    /// </summary>
    public bool? Describes(NodeRecord record)
    {
        if (Description is not { } description)
            return null;
        if (record.IsStatic)
            return true;
        bool hasSameEndpoint =
            record.Place is not null && description.Address.Equals(record.Place.Address) && description.Port == record.Port;
        if (!hasSameEndpoint)
            return false;
        bool hasSameCapacity = description.Weight == record.Weight && description.MaxConnections == record.MaxConnections;
        return hasSameCapacity && description.Services.AsSpan().SequenceEqual(record.Services.AsSpan());
    }

    public void RestartPasses()
    {
        Passes = 0;
        PassesSinceNotServingChanged = 0;
    }

    /// <summary>Records that no replica can connect to its services.</summary>
    public void NoteUnanswered(bool hasRefused = false)
    {
        IsUnanswered = true;
        HasRefused = hasRefused;
        IsDoubted = true;
        HasReportedFailure = false;
        RestartPasses();
    }

    /// <summary>Records that a replica has connected to it again.</summary>
    public void NoteAnswered() => IsUnanswered = false;

    /// <summary>
    /// Records a heartbeat. Returns true if it differs from the previous one. For the parameters see
    /// <see cref="NodeHealthEvaluator.Observe"/>.
    /// </summary>
    /// <param name="isUndecided">Whether an unanswered process stays so despite this heartbeat.</param>
    public bool Hear(Heartbeat heartbeat, TimeSpan at, TimeSpan order, string? via, TimeSpan interval, TimeSpan timeout, bool isUndecided)
    {
        if (Last is not null && order < _lastAt)
            return false;
        _lastAt = order;
        Via = via;
        IsUnanswered &= isUndecided;
        if (at - HeardAt >= timeout)
            ReturnedAt = at;
        if (at - HeardAt >= timeout || heartbeat.Status != ServingStatus.Serving)
            RestartPasses();
        HeardAt = at > HeardAt ? at : HeardAt;
        bool isNew = Last is null || Differs(Last, heartbeat);
        if (!heartbeat.NotServing.AsSpan().SequenceEqual(NotServing.AsSpan()))
            PassesSinceNotServingChanged = 0;
        Last = heartbeat;
        IsDoubted &= heartbeat.Status == ServingStatus.Serving;
        HasReportedFailure |= heartbeat.Status == ServingStatus.NotServing;
        if (heartbeat.IsCombined && heartbeat.Status == ServingStatus.Serving && !IsDoubted)
            Passes = PassesSinceNotServingChanged = PassesMax;
        else if (heartbeat.Status == ServingStatus.Serving)
            CountPass(order, interval);
        return isNew;
    }

    /// <summary>More than checks_before_routing can ask for.</summary>
    private const int PassesMax = 1_000_000;

    private void CountPass(TimeSpan at, TimeSpan interval)
    {
        if (at < _nextPassAt - Early(interval))
            return;
        _nextPassAt = (_nextPassAt is { } due && due > at ? due : at) + interval;
        Passes++;
        PassesSinceNotServingChanged++;
    }

    private static bool Differs(Heartbeat a, Heartbeat b) =>
        (a.ChecksIndex, a.Second) != (b.ChecksIndex, b.Second)
        || !DescribeSameNode(a.Description, b.Description) || !ReportSameHealth(a, b);

    private static bool DescribeSameNode(NodeDescription a, NodeDescription b)
    {
        bool hasSameEndpoint = a.Port == b.Port && a.Address.Equals(b.Address);
        bool hasSameCapacity = a.Weight == b.Weight && a.MaxConnections == b.MaxConnections;
        return hasSameEndpoint && hasSameCapacity && a.Services.AsSpan().SequenceEqual(b.Services.AsSpan());
    }

    /// <summary>
    /// Whether two heartbeats have the same status, and the same failing and draining services. <see cref="Heartbeat.Silent"/> counts only
    /// for a failing node, which is evaluated after each heartbeat anyway.
    /// </summary>
    private static bool ReportSameHealth(Heartbeat a, Heartbeat b) =>
        a.Status == b.Status
        && a.NotServing.AsSpan().SequenceEqual(b.NotServing.AsSpan())
        && a.Draining.AsSpan().SequenceEqual(b.Draining.AsSpan());
}
