using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Nodes.Leader;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State.Scheduling;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <content>Decides when checks run. A round visits only the nodes that are due, and starts only the checks that it has time for.</content>
internal sealed partial class NodeChecker
{
    /// <summary>The size of a batch of checks. The answers that have arrived are read before the next checks start.</summary>
    private const int StartsAtOnce = 8;

    /// <summary>The most early checks in a second. If more nodes change together, the others keep their intervals.</summary>
    internal const int EarlyChecksMax = 500;

    /// <summary>The part of a round in which checks start.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromMilliseconds(30);

    /// <summary>A check runs this much earlier if an equal one of another service is due. Then they stay together.</summary>
    private static readonly TimeSpan SharingTolerance = TimeSpan.FromMilliseconds(40);

    /// <summary>See <see cref="CheckTurn.HasExtraTime"/>.</summary>
    private static readonly TimeSpan ExtraTime = TimeSpan.FromSeconds(3);

    /// <summary>The nodes by their next visit. An entry counts only if it has the node's <see cref="CheckedNode.DueAt"/>.</summary>
    private readonly PriorityQueue<CheckedNode, TimeSpan> _visits = new();
    private readonly CheckQueue<DueCheck> _due = new();

    /// <summary>The early checks that were planned in one second of <see cref="Now"/>.</summary>
    private (long Second, int Count) _early;

    private TimeSpan Late => environment.OwnDelay?.Late ?? TimeSpan.Zero;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        registry.NoteRoundOfChecks();
        if (!catchUp.IsDone)
            return;
        List<CheckedNode> visited;
        lock (_gate)
        {
            _compared = null;
            Follow(store.State);
            NoteContact();
            visited = VisitDue();
        }
        for (TimeSpan end = Now + StartTime; StartSome(stop) && Now < end;)
            await Task.Yield();
        lock (_gate)
        {
            foreach (CheckedNode node in visited.Where(node => Now >= node.ReportAt))
                Report(node);
        }
    }

    private bool IsPresent(CheckedNode node) => _nodes.GetValueOrDefault(node.Record.Name) == node;

    private void VisitBy(CheckedNode node, TimeSpan time)
    {
        if (time < node.DueAt)
            _visits.Enqueue(node, node.DueAt = time);
    }

    private void ReportBy(CheckedNode node, TimeSpan time)
    {
        node.ReportAt = time < node.ReportAt ? time : node.ReportAt;
        VisitBy(node, node.ReportAt);
    }

    private List<CheckedNode> VisitDue()
    {
        List<CheckedNode> visited = [];
        TimeSpan now = Now;
        while (_visits.TryPeek(out CheckedNode? node, out TimeSpan at) && at <= now)
        {
            _visits.Dequeue();
            if (at != node.DueAt || !IsPresent(node))
                continue;
            node.DueAt = TimeSpan.MaxValue;
            visited.Add(node);
            QueueDue(node, isAtSecond: false, now);
            QueueDue(node, isAtSecond: true, now);
            if (node.ReportAt > now)
                VisitBy(node, node.ReportAt);
        }
        return visited;
    }

    /// <summary>Queues the checks of a node that are due. Equal checks run once for all their services.</summary>
    private void QueueDue(CheckedNode node, bool isAtSecond, TimeSpan now)
    {
        ImmutableArray<CheckedService> services = isAtSecond ? node.AtSecond : node.Services;
        if (services.IsEmpty)
            return;
        foreach (CheckedService service in services)
            service.PortTrial.Expire(now);
        IEnumerable<CheckedService> due = services.Where(s => !s.Turn.IsRunning && s.Turn.NextAt <= now + SharingTolerance);
        foreach (IGrouping<(CheckTarget Check, CheckTarget? Port), CheckedService> equal in
            due.GroupBy(s => (s.Request, s.PortTrial.Target)))
        {
            if (equal.All(service => service.Turn.NextAt > now))
                continue;
            DueCheck check = new(node, equal.Key.Check, [.. equal], isAtSecond, now);
            Array.ForEach(check.Services, service => service.Turn.Queue());
            if (equal.Any(service => _followed.Services[service.Service].Definition.Scheduler == Scheduler.First))
                _due.AddOfWriter(check);
            else
                _due.Add(check.Services[0].Service, check);
        }
        VisitBy(node, services.Min(service => service.Turn.IsRunning ? TimeSpan.MaxValue : service.Turn.NextAt));
    }

    /// <summary>Starts a batch of queued checks. Returns false if no check was due.</summary>
    private bool StartSome(CancellationToken stop)
    {
        lock (_gate)
        {
            List<DueCheck> taken = _due.Take(StartsAtOnce);
            foreach (DueCheck check in taken.Where(check => IsPresent(check.Node)))
            {
                TimeSpan now = Now;
                long logTime = store.Clock.NowMs;
                environment.OwnDelay?.Note(now - check.Since);
                foreach (CheckedService service in check.Services)
                    service.Turn.MoveTo(now + UntilNext(check.Node.Record.Name, service.Check.IntervalMs, logTime));
                _ = RunAsync(check, stop);
            }
            return taken.Count > 0;
        }
    }

    private async Task RunAsync(DueCheck check, CancellationToken stop)
    {
        (CheckedNode node, CheckTarget target, CheckedService[] services, bool isAtSecond, _) = check;
        try
        {
            CheckStart begun = new(Now, Late, TimeSpan.FromMilliseconds(target.Check.TimeoutMs));
            CheckResult result = isAllowed(target.EndPoint.Address)
                ? await RunAsync(node, target, services)
                : new(CheckOutcome.Unreached, $"{target.EndPoint.Address} is in none of the allowed networks of this replica");
            if (isAtSecond)
                FinishAtSecond(node, services, result, begun, stop);
            else
                await ContinueAsync(node, services, result, begun, stop);
        }
        catch (Exception error)
        {
            // For instance, there are no file descriptors left. That says nothing about the node.
            LogCouldNotRun(error, services[0], target);
            lock (_gate)
                Release(node, services);
        }
    }

    private void LogCouldNotRun(Exception error, CheckedService service, CheckTarget target) =>
        Log.LogWarning(error, "The check of service {Service} at {Target} could not run", service.Service, target.EndPoint);

    /// <summary>Plans the next checks of services with a new result. They count as one early check, because they may share it.</summary>
    private void Pace(IEnumerable<CheckedService> services)
    {
        bool? isGranted = null;
        Func<bool> mayHurry = () => isGranted ??= TakeEarlyCheck();
        foreach (CheckedService service in services)
            service.Pace(Now, mayHurry);
    }

    private bool TakeEarlyCheck()
    {
        long second = (long)Now.TotalSeconds;
        _early = (second, _early.Second == second ? _early.Count + 1 : 1);
        return _early.Count <= EarlyChecksMax;
    }

    /// <summary>Lets the next checks of these services begin when they are due.</summary>
    private void Release(CheckedNode node, CheckedService[] services)
    {
        Array.ForEach(services, service => service.Turn.Release());
        VisitBy(node, services.Min(service => service.Turn.NextAt));
    }

    /// <summary>Decides whether a result counts.</summary>
    /// <remarks>A timeout during a delay of this process may be its own. The next checks then get more time, and decide.</remarks>
    private bool Counts(CheckResult result, CheckStart begun, CheckedService[] services)
    {
        bool mayHaveTimedOut = result.Outcome != CheckOutcome.Passed && Now - begun.At >= begun.Timeout / 2;
        bool isDoubtful = mayHaveTimedOut && (Late - begun.Late > begun.Timeout / 4 || input.Lag > PauseTolerantClock.LagMax);
        bool hadExtraTime = services[0].Turn.HasExtraTime;
        Array.ForEach(services, service => service.Turn.NoteResult(isDoubtful));
        return !isDoubtful || hadExtraTime;
    }

    private sealed record DueCheck(CheckedNode Node, CheckTarget Target, CheckedService[] Services, bool IsAtSecond, TimeSpan Since);

    /// <param name="Late">The value of <see cref="WorkDelay.Late"/> at that time.</param>
    private readonly record struct CheckStart(TimeSpan At, TimeSpan Late, TimeSpan Timeout);
}
