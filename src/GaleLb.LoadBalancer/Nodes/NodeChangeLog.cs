using GaleLb.Decisions.History;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Logs the events of nodes, with the number of nodes that their services have afterwards.</summary>
internal sealed class NodeChangeLog(StateStore store, CatchUp catchUp, TimeProvider time, ILogger<NodeChangeLog> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    /// <summary>More nodes with the same change in one round share a line.</summary>
    public const int SeparateMax = 5;

    private const int ServicesMax = 3;

    /// <summary>An older event gets its age, because the time of the line would mislead.</summary>
    private const long LateMs = 5000;

    private LogIndex? _logged;

    protected override ValueTask RoundAsync(CancellationToken stop)
    {
        ClusterState state = store.State;
        if ((_logged ?? catchUp.Index) is not { } after || after >= state.AppliedIndex)
            return ValueTask.CompletedTask;
        _logged = state.AppliedIndex;
        if (!state.HasAllEventsAfter(after))
            Log.LogInformation("Events before entry {Index} are no longer kept; changes of nodes may be missing", state.Events[0].Index);
        foreach (StateEvent[] line in GroupIntoLines([.. state.EventsAfter(after).Where(one => Word(one.Kind) is not null)]))
            Write(line, state);
        return ValueTask.CompletedTask;
    }

    /// <summary>Keeps the order of the events. A shared line takes the place of its last one.</summary>
    private static IEnumerable<StateEvent[]> GroupIntoLines(StateEvent[] events)
    {
        Dictionary<(EventKind, bool), StateEvent[]> shared = events.GroupBy(ChangeOf)
            .Where(same => NodesOf(same).Length > SeparateMax).ToDictionary(same => same.Key, same => same.ToArray());
        foreach (StateEvent one in events)
        {
            StateEvent[] line = shared.GetValueOrDefault(ChangeOf(one)) ?? [one];
            if (ReferenceEquals(line[^1], one))
                yield return line;
        }

        static (EventKind, bool) ChangeOf(StateEvent one) => (one.Kind, IsFailure(one));
    }

    private void Write(StateEvent[] events, ClusterState newest)
    {
        (StateEvent last, StateHistory history) = (events[^1], store.History);
        // After a snapshot, the history lacks these states.
        ClusterState after = history.Find(last.Index) ?? newest;
        ClusterState before = history.Find(events[0].Index.Previous()) ?? after;
        string[] nodes = NodesOf(events);
        string subject = nodes is [var only] ? $"Node {only} is" : $"{nodes.Length} nodes ({Finding.Some(nodes)}) are";
        string[] causes = [.. events.CountBy(one => one.Cause).OrderByDescending(cause => cause.Value).Select(cause => cause.Key)];
        string others = causes.Length > 1 ? " (galectl events has the details of each)" : "";
        long ageMs = store.LogTimeMs - last.LogTime.Milliseconds;
        Log.Log(
            IsFailure(last) ? LogLevel.Warning : LogLevel.Information, "{Nodes} {Change}{Age}: {Cause}{Services}", subject, Word(last.Kind),
            ageMs >= LateMs ? $" ({ageMs / 1000} s ago)" : "", causes[0] + others, DescribeServices(nodes, before, after));
    }

    /// <summary>Describes the services that have gained or lost one of the nodes, or else all services of the nodes.</summary>
    private static string DescribeServices(string[] names, ClusterState before, ClusterState after)
    {
        (NodeRecord? Was, NodeRecord? Is)[] nodes = [.. names.Select(name => (before.FindNode(name), after.FindNode(name)))];
        ServiceRecord[] services = [.. after.Services.Values.Where(HasChanged)];
        if (services.Length == 0)
            services = [.. after.Services.Values.Where(IncludesAny)];
        IEnumerable<ServiceRecord> smallest = services.OrderBy(service => service.Input.Nodes).Take(ServicesMax);
        string further = services.Length > ServicesMax ? $"; further services: {services.Length - ServicesMax}" : "";
        return string.Concat(smallest.Select(service => $"; {Describe(service, after)}")) + further;

        bool HasChanged(ServiceRecord service) => nodes.Any(node => IsHealthy(service, node.Was) != IsHealthy(service, node.Is));

        bool IncludesAny(ServiceRecord service) => nodes.Any(node => (node.Is ?? node.Was) is { } known && service.Includes(known));
    }

    private static string Describe(ServiceRecord service, ClusterState state)
    {
        string healthy = state.Nodes.Values.Count(node => IsHealthy(service, node)) switch
        {
            0 => "no healthy node",
            1 => "1 healthy node",
            int count => $"{count} healthy nodes",
        };
        int suspects = state.Nodes.Values.Count(node => node.IsSuspect && service.CanServe(node));
        return $"service {service.Name} has {healthy}" + (suspects > 0 ? $" and {suspects} suspect" : "")
            + (service.Chosen is { } chosen ? $", and uses {chosen}" : "");
    }

    private static bool IsHealthy(ServiceRecord service, NodeRecord? node) =>
        node is { IsSuspect: false } && service.CanServe(node) && !IsLastResort(service, node);

    private static bool IsLastResort(ServiceRecord service, NodeRecord node) => service.Bypasses(node) || !node.Passes(service.Name);

    private static string[] NodesOf(IEnumerable<StateEvent> events) => [.. events.Select(one => one.Subject).Distinct()];

    private static bool IsFailure(StateEvent recorded) => recorded.Kind switch
    {
        EventKind.NodeDown => recorded.Text.Code is not (TextCode.Left or TextCode.StoppedAfterDrain),
        EventKind.NodeChanged => recorded.Text.Code is TextCode.DoesNotServe or TextCode.SecondDoesNotServe,
        EventKind.NodeSuspect or EventKind.NodeBlacklisted or EventKind.NodeBypassed => true,
        _ => false,
    };

    /// <summary>Returns null for an event that gets no line.</summary>
    private static string? Word(EventKind kind) => kind switch
    {
        EventKind.NodeRegistered => "registered",
        EventKind.NodeChanged => "changed",
        EventKind.NodeRoutable => "routable",
        EventKind.NodeDown => "down",
        EventKind.NodeSuspect => "suspect",
        EventKind.NodeSuspectCleared => "no longer suspect",
        EventKind.NodeBlacklisted => "blacklisted",
        EventKind.NodeBlacklistEnded => "no longer blacklisted",
        EventKind.NodeDrained => "drained",
        EventKind.NodeUndrained => "no longer drained",
        EventKind.NodeBypassed => "bypassed",
        EventKind.NodeBypassEnded => "no longer bypassed",
        EventKind.NodeFlowsRefused => "disconnected from clients",
        EventKind.NodeAddressLost => "without an address",
        EventKind.NodeForgotten => "forgotten",
        EventKind.NodeRemoved => "removed",
        _ => null,
    };
}
