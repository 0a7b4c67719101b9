using System.Collections.Immutable;
using System.IO.Hashing;
using System.Net;
using System.Text;
using GaleLb.Checks;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Health;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>
/// Checks the services of defined nodes, as every replica does, and reports the results like heartbeats that it received. The leader
/// combines those of all replicas.
/// </summary>
/// <param name="isAllowed">Whether this replica may connect to a node at this address.</param>
/// <param name="turn">The position of this replica among all, from 0 to less than 1: the checks of the replicas take turns.</param>
/// <param name="lag">How far this process is behind with received data.</param>
internal sealed class NodeChecker(
    ClusterMachine machine, HeartbeatRegistry heartbeats, Func<IPAddress, bool> isAllowed, Func<double> turn, Func<TimeSpan> lag,
    TimeProvider time,
    ILogger<NodeChecker> log)
    : PeriodicWork(RoundThread.Interval, time, log)
{
    /// <summary>The time between the passed checks that a new or changed service waits for.</summary>
    private static readonly TimeSpan AwaitedInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly long _startedAt = time.GetTimestamp();
    private readonly Dictionary<string, CheckedNode> _nodes = new(StringComparer.Ordinal);
    private ClusterState _followed = ClusterState.Empty;
    private ulong _checksIndex;

    /// <summary>The services of which a node answers this replica; null if a result has changed that since.</summary>
    private HashSet<string>? _reached;

    /// <summary>Whether this replica is a witness, or has no packet programs.</summary>
    public bool ForwardsNothing { get; init; }

    private TimeSpan Now => Time.GetElapsedTime(_startedAt);

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ClusterState state = machine.State;
        if (ReferenceEquals(state.Nodes, _followed.Nodes) && ReferenceEquals(state.Services, _followed.Services) && _nodes.Count == 0)
            return;
        // The thread of the rounds has other work to do.
        await Task.Yield();
        lock (_gate)
        {
            Follow(state);
            foreach (CheckedNode node in _nodes.Values)
            {
                foreach (CheckedService service in node.Services)
                {
                    if (service.IsRunning || service.NextAt > Now)
                        continue;
                    service.IsRunning = true;
                    service.NextAt = Now + UntilNext(node.Record.Name, service);
                    _ = CheckAsync(node, service, stop);
                }
                if (Now >= node.ReportAt)
                    Report(node);
            }
        }
    }

    private async Task CheckAsync(CheckedNode node, CheckedService service, CancellationToken stop)
    {
        try
        {
            CheckResult result = new(
                CheckOutcome.Unreached, $"{service.Target.Address} is in none of the allowed networks of this replica");
            if (isAllowed(service.Target.Address))
            {
                using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(service.Check.TimeoutMs), Time);
                result = await ServiceProbe.RunAsync(service.Check, service.Target, own: [], service.ExpectsHeader, timeout.Token);
            }
            lock (_gate)
            {
                service.IsRunning = false;
                // A failure during a delay of this process may be its own.
                if (stop.IsCancellationRequested || (result.Outcome != CheckOutcome.Passed && lag() > PauseTolerantClock.LagMax))
                    return;
                CheckOutcome? before = service.State;
                service.Take(result);
                _reached = null;
                if (service.IsAwaited)
                    service.NextAt = Now + AwaitedInterval;
                if (before == service.State)
                    return;
                if (service.State == CheckOutcome.Draining)
                {
                    Log.LogInformation(
                        "Node {Node} asks to drain service {Service}: {Detail}", node.Record.Name, service.Service, result.Detail);
                }
                else if (service.State == CheckOutcome.Failed)
                {
                    Log.LogInformation(
                        "The check of service {Service} on node {Node} fails here: {Detail}", service.Service, node.Record.Name,
                        result.Detail);
                }
                else
                {
                    Log.LogInformation("The check of service {Service} on node {Node} passes here", service.Service, node.Record.Name);
                }
                Report(node);
            }
        }
        catch (Exception error)
        {
            // For instance, there are no file descriptors left. That says nothing about the node.
            Log.LogWarning(error, "The check of service {Service} at {Target} could not run", service.Service, service.Target);
            lock (_gate) service.IsRunning = false;
        }
    }

    /// <summary>
    /// Reports the results of a node, as soon as there is one. Services without a result get no connections yet, except that those which
    /// wait for it stay as they are.
    /// </summary>
    private void Report(CheckedNode node)
    {
        // A routable node must not fall silent while its changed check runs.
        bool isRoutable = node.Record.Phase == NodePhase.Routable;
        if (!_nodes.TryGetValue(node.Record.Name, out CheckedNode? present) || present != node
            || (!node.Services.IsEmpty && node.Services.All(s => s.State is null && !(s.IsAwaited && isRoutable))))
        {
            return;
        }

        node.ReportAt = Now + TimeSpan.FromMilliseconds(machine.State.NodeHealth.HeartbeatIntervalMs);
        CheckedService[] failing = [.. node.Services.Where(s => s.State != CheckOutcome.Passed && !s.IsAwaited)];
        if (failing.Length > 0)
        {
            _reached ??= [.. _nodes.Values.SelectMany(n => n.Services).Where(s => s.Last is { Outcome: not CheckOutcome.Unreached })
                .Select(s => s.Service)];
        }

        heartbeats.Hear(new Heartbeat(
            node.Record.Name, node.Record.Definition!.Describe(node.Record.Instance), ServingStatus.Serving,
            [.. failing.Select(s => s.Service)],
            string.Join("; ", failing.Select(s => s.Last?.Detail).Where(detail => detail?.Length > 0).Distinct().Take(3)))
        {
            IsCheck = true,
            ChecksIndex = node.Services.Where(s => s.IsAwaited).Select(s => s.AwaitedBy - 1).Append(_checksIndex).Min(),
            ForwardsNothing = ForwardsNothing,
            Silent = [.. failing.Where(s => s.Last is null or { Outcome: CheckOutcome.Unreached }).Select(s => s.Service)],
            Draining = [.. failing.Where(s => s.State == CheckOutcome.Draining).Select(s => s.Service)],
            Unreached = [.. failing.Select(s => s.Service).Where(service => !_reached!.Contains(service))],
        });
    }

    private void Follow(ClusterState state)
    {
        if (ReferenceEquals(state.Nodes, _followed.Nodes) && ReferenceEquals(state.Services, _followed.Services))
            return;
        _followed = state;
        _checksIndex = state.FindChecksIndex().Value;
        _reached = null;
        foreach (string name in _nodes.Keys.Where(name => state.FindNode(name) is not { IsDefined: true, Place: not null }).ToArray())
            _nodes.Remove(name);
        int started = 0;
        foreach (NodeRecord record in state.Nodes.Values)
        {
            if (record is not { IsDefined: true, Place: { } place })
                continue;
            CheckedNode? known = _nodes.GetValueOrDefault(record.Name);
            if (known?.Record.Instance != record.Instance)
                known = null;
            List<CheckedService> services = [];
            ServiceDefinition[] withHeader = [.. state.ServicesOf(record).Select(s => s.Definition).Where(s => s.ProxyProtocol)];
            foreach (ServiceRecord service in state.ServicesOf(record))
            {
                ServiceDefinition defined = service.Definition;
                if (defined.EffectiveCheck is not { } check)
                    continue;
                IPEndPoint target = new(place.Address, check.Port != 0 ? check.Port : defined.PortOn(record.Port));
                CheckedService one = known?.Services.FirstOrDefault(
                    s => s.Service == service.Name && s.Check == check && s.Target.Equals(target))
                    ?? new CheckedService(service.Name, check, target, service.Pending is null ? StateOf(record, service.Name) : null)
                    {
                        AwaitedBy = service.Pending is null ? 0 : service.CheckChange.Value,
                        // A thousand new nodes are not checked at the same moment.
                        NextAt = Now + TimeSpan.FromMilliseconds(started++ % check.IntervalMs),
                    };
                one.ExpectsHeader = withHeader.Any(s => s.ExpectsHeaderAt(target.Port, record.Port));
                services.Add(one);
            }
            if (record is { Phase: NodePhase.Down, DownReason: DownReason.Unanswered } && known?.Record.DownReason != DownReason.Unanswered)
                services.ForEach(service => service.Fail());
            if (known is null)
                _nodes[record.Name] = known = new CheckedNode();
            (known.Record, known.Services) = (record, [.. services]);
        }
    }

    /// <summary>The state that the cluster has agreed on; null if the service does not work.</summary>
    private static CheckOutcome? StateOf(NodeRecord node, string service) =>
        node.Phase != NodePhase.Routable ? null
        : node.DrainRequests.Contains(service) ? CheckOutcome.Draining
        : node.Serves(service) ? CheckOutcome.Passed : null;

    /// <summary>When in each interval a node is checked. Nodes with similar names are spread over all of it.</summary>
    internal static long TurnOf(string node, double turn, long interval) =>
        ((uint)XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(node)) + (long)(turn * interval)) % interval;

    /// <summary>The time until this replica's next turn. Replicated time is nearly the same on all replicas.</summary>
    private TimeSpan UntilNext(string node, CheckedService service)
    {
        long interval = service.Check.IntervalMs;
        long left = (TurnOf(node, turn(), interval) - (machine.Clock.NowMs % interval) + interval) % interval;
        return TimeSpan.FromMilliseconds(left < interval / 2 ? left + interval : left);
    }

    private sealed class CheckedNode
    {
        public NodeRecord Record { get; set; } = null!;
        public ImmutableArray<CheckedService> Services { get; set; } = [];

        /// <summary>When the results are due again, although nothing has changed.</summary>
        public TimeSpan ReportAt { get; set; }
    }
}
