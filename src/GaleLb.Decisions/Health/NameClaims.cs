using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.Decisions.Health;

/// <summary>Decides which process gets the name and the address of a node.</summary>
internal sealed class NameClaims(LeaderView view)
{
    /// <summary>Registers the first process that uses a name without a record, and rejects the others.</summary>
    public Command? DecideUnregistered(NodeHealthTracker tracker, TimeSpan now)
    {
        Command? command = null;
        NodeInstance? first = null;
        foreach (NodeInstance process in tracker.Processes)
        {
            if (process.Last is null or { IsCombined: true } || process.IsLeaving)
                continue;
            if (first is null)
            {
                first = process;
                command = Claim(tracker, process, LogIndex.Zero, now);
                continue;
            }

            RefuseName(tracker, process, first, now);
        }

        return command;
    }

    /// <summary>
    /// Handles further processes that use a registered name. A static node keeps its name. Otherwise, the registered process keeps the
    /// name until it leaves or is silent for checks_timeout. A process at the same address is its restart and waits only until one
    /// heartbeat is missing. Without that wait, two processes that run at the same time would take the name from each other in turns.
    /// </summary>
    public Command? DecideRivals(NodeHealthTracker tracker, NodeRecord record, NodeInstance registered, TimeSpan now)
    {
        registered.Refusal = null;
        if (tracker.Processes.Count == 1)
            return null;
        foreach (NodeInstance rival in tracker.Processes)
        {
            if (rival == registered || rival.Description is not { } description || rival.IsLeaving)
                continue;
            bool samePlace = record.Place is not null && description.Address.Equals(record.Place.Address);
            TimeSpan silence = now - registered.HeardAt;
            bool hasRestarted = samePlace && HasMissedHeartbeat(registered, now);
            bool isNameFree = registered.IsLeaving || silence >= view.Timeout || hasRestarted;
            if (record.IsStatic || !isNameFree)
                RefuseName(tracker, rival, registered, now);
            else if (rival.HeardAt < registered.HeardAt)
                continue; // An earlier process that has been silent for longer. It would only lose the name again.
            else if (!IsBanned(record))
                return Claim(tracker, rival, record.LastChange, now);
            else
                rival.Refusal = null; // It takes the name when the ban ends. Until then, the answers state the time left.
        }

        return null;
    }

    /// <summary>
    /// Registers a process with its own description, unless another node has the same address and is static or not silent. The silence of
    /// a static node only means that results of the replicas are missing.
    /// </summary>
    public Command? Claim(NodeHealthTracker tracker, NodeInstance process, LogIndex seen, TimeSpan now)
    {
        NodeDescription description = process.Description!;
        process.Refusal = description.Check() is { } wrong
            ? $"{wrong.Field}: {wrong.Message}"
            : StateSize.FindExcess(view.State, tracker.Name, description);
        if (process.Refusal is not null)
            return null;
        if (seen == LogIndex.Zero && view.State.Nodes.Count >= ForwardingTable.NodesMax - 1)
        {
            process.Refusal = $"{ForwardingTable.NodesMax - 1} nodes are registered, which is the maximum";
            return null;
        }

        NodeRecord? occupant =
            view.State.NodesAt(description.Address).FirstOrDefault(n => n.Name != tracker.Name && !n.Yields(description.Address));
        if (occupant is null)
            return new NodeRegister(tracker.Name, seen, description, process.IsServing);

        NodeHealthTracker occupantTracker = view[occupant.Name];
        TimeSpan silence = now - occupantTracker.Registered(occupant.Instance, now).HeardAt;
        if (occupant.IsStatic || silence < view.Timeout)
        {
            process.Refusal = $"address {description.Address} is held by node '{occupant.Name}'";
            Notify(occupantTracker, process, $"node '{tracker.Name}' claims this node's address {description.Address} and is refused", now);
            return null;
        }

        if (occupant.Phase == NodePhase.Down)
            return new NodeRegister(tracker.Name, seen, description, process.IsServing);

        // The silent node must lose the address first. The next heartbeat repeats this request.
        if (occupantTracker.InFlight is { } inFlight && inFlight.Seen == occupant.LastChange && now < inFlight.RetryAt)
            return null;
        occupantTracker.InFlight = InFlight.After(occupantTracker.InFlight, occupant.LastChange, now);
        return new NodeDown(occupant.Name, occupant.LastChange, DownReason.AddressLost);
    }

    // The text contains no times: a node logs each new text, which would be every heartbeat.
    private void RefuseName(NodeHealthTracker tracker, NodeInstance rival, NodeInstance registered, TimeSpan now)
    {
        rival.Refusal =
            $"the name '{tracker.Name}' is held by another process at "
            + $"{registered.Description?.Address.ToString() ?? "an address not heard yet"}";
        // After a restart, the rival is the process that has ended.
        if (HasMissedHeartbeat(rival, now))
            return;
        Notify(tracker, rival, $"another process, at {rival.Description!.Address}, claims the name '{tracker.Name}' and is refused", now);
    }

    private bool HasMissedHeartbeat(NodeInstance process, TimeSpan now) =>
        now - process.HeardAt >= view.Interval + TimeSpan.FromTicks(view.Interval.Ticks / 2);

    private static void Notify(NodeHealthTracker tracker, NodeInstance rival, string notice, TimeSpan now)
    {
        tracker.Notice = notice;
        tracker.NoticeAt = now;
        tracker.NoticeAbout = rival;
    }

    /// <summary>Whether an operator has banned the node.</summary>
    public bool IsBanned(NodeRecord record) => view.State.Blacklist.GetValueOrDefault(record.Name) is { Ordered: true };
}
