using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Configuration.Writing;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.Decisions.Preview;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Nodes;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Responses;

/// <summary>Describes what a request with many services and nodes has changed, or would change.</summary>
/// <param name="view">Returns the definitions that the request is about.</param>
internal sealed class ChangeReport(ReplicaParts parts, Func<ClusterState, ClusterSettings> view)
{
    /// <summary>The connections that a dry run looks at.</summary>
    private const int FlowsMax = 1_000_000;

    public IReadOnlyList<string> Warnings { get; init; } = [];

    public IReadOnlyList<string> NeedsRestart { get; init; } = [];

    public bool IsOfRestore { get; init; }

    /// <summary>The group that the request is about; empty for the cluster's own settings.</summary>
    public string Group { get; init; } = "";

    /// <summary>What this replica has left out of the command.</summary>
    public IReadOnlyList<RejectionDocument> Rejected { get; init; } = [];

    /// <summary>Describes an entry that this replica has applied.</summary>
    public ChangesDocument Of(CommandAnswer answer) =>
        Of(answer, parts.Store.History.Find(answer.Index.Previous()), parts.Store.History.Find(answer.Index));

    /// <summary>Names the nodes of the services that an entry has added, if this replica has the states around it.</summary>
    public string[] DescribeNewServices(CommandAnswer answer) =>
        (parts.Store.History.Find(answer.Index.Previous()), parts.Store.History.Find(answer.Index)) is ({ } before, { } after)
            ? [.. NewServices.Describe(before, after)]
            : [];

    public ChangesDocument OfDryRun(CommandAnswer answer, ClusterState before, ClusterState after)
    {
        EndingConnections ending = new(before, after) { Timeouts = parts.Options.Timeouts };
        ChangesDocument report = Of(answer, before, after, isDryRun: true);
        IEnumerable<string> orders = IsOfRestore ? ChangeOutcome.DescribeOrders(before, after) : [];
        return report with
        {
            Ending = Count(ending),
            Notes = [.. report.Notes, .. orders, .. DescribeTimeouts(ending)],
            Overrides = IsOfRestore ? null : [.. NodeOverride.In(after, Group).Select(Describe)],
        };
    }

    /// <summary>Returns only what clients would lose, and the nodes of a new service; null if there is neither.</summary>
    public ChangesDocument? OfEnding(ClusterState before, ClusterState after)
    {
        EndingConnections ending = new(before, after) { Timeouts = parts.Options.Timeouts };
        EndingDocument[] counted = Count(ending);
        string[] notes =
        [
            .. ChangeOutcome.DescribeWithdrawals(before, after), .. NewServices.Describe(before, after), .. DescribeSharing(before, after),
            .. DescribeTimeouts(ending),
        ];
        IEnumerable<ServiceDefinition> services = LocalNodes.ServicesIn(after);
        string[] warnings =
        [
            .. parts.LocalNodes.FindOwnStandbys(after, services)
                .Except(parts.LocalNodes.FindOwnStandbys(before, LocalNodes.ServicesIn(before).Intersect(services))),
            .. ServiceWarnings.OfChange(before, after),
        ];
        return counted.Length + notes.Length + warnings.Length > 0
            ? new() { Changes = [], Ending = counted, Notes = notes, Warnings = warnings }
            : null;
    }

    public ChangesDocument Of(CommandAnswer answer, ClusterState? before, ClusterState? after, bool isDryRun = false) => new()
    {
        Changes = before is null || after is null ? null : DescribeChanges(before, after),
        Notes = before is null || after is null || ReferenceEquals(before, after)
            ? []
            : [.. ChangeOutcome.Describe(before, after, isDryRun), .. DescribeSharing(before, after), .. DescribeStaged(before, after)],
        Warnings = after is null ? Warnings :
        [
            .. Warnings, .. parts.LocalNodes.FindOwnStandbys(after, view(after).Services),
            .. ServiceWarnings.OfChange(before ?? after, after),
        ],
        NeedsRestart = NeedsRestart,
        Rejected = [.. Rejected, .. answer.Items.Select(item => new RejectionDocument { Field = item.Field, Detail = item.Message })],
    };

    /// <summary>Other replicas may have connections that this one cannot count, or whose last packet it does not know.</summary>
    private static IEnumerable<string> DescribeTimeouts(EndingConnections ending) => ending.FindShorterTimeouts().Select(change =>
        $"service {change.Service}: the idle timeout falls from {DurationText.Format(change.From)} to {DurationText.Format(change.To)}, "
        + "which also ends open connections that are idle for longer");

    private static ChangeDocument Describe(SettingsChange change) => new()
    {
        Action = change.Action,
        Kind = change.Kind,
        Name = change.Entry.Name,
        Keys = [.. change.Keys.Select(key => new KeyChangeDocument { Key = key.Key, From = key.Ours, To = key.Theirs })],
        Summary = change.ToString(),
    };

    private static OverrideDocument Describe(NodeOverride kept) => new() { Node = kept.Node, Kind = kept.Kind, Summary = kept.Summary };

    private static string[] DescribeStaged(ClusterState before, ClusterState after) =>
        before.Staged is { } staged && after.Staged is null && !staged.Settings.IsSameAs(after.Baseline)
            ? [$"this withdraws the file that was staged at index {staged.Index}"]
            : [];

    private string[] DescribeSharing(ClusterState before, ClusterState after)
    {
        bool movesByArp = parts.Options is { MovesAddresses: true, RoutesAddresses: false };
        return movesByArp && parts.LocalNodes.FindFirstToShare(before, after) is { } node
            ? [$"node {node.Name} is on a replica's machine and turns on shared machines: moving addresses leave the interfaces, so "
                + "their other ports, such as SSH, are refused, and connections of clients on the holder may end"]
            : [];
    }

    private ChangeDocument[] DescribeChanges(ClusterState before, ClusterState after) =>
        ReferenceEquals(before, after) ? [] : [.. SettingsChange.Between(view(before), view(after)).Select(Describe)];

    /// <summary>Counts the connections with L4 that end, and names the services and nodes of those with L2 and L3.</summary>
    private EndingDocument[] Count(EndingConnections ending)
    {
        IDataPlane dataPlane = parts.DataPlane;
        IEnumerable<FlowRow> open = dataPlane.ListFlows(FlowFilter.Everything, FlowsMax)
            .Where(flow => flow is { State: not ("closed" or "time_wait"), WasEnded: false });
        IEnumerable<(string Service, string Node)> ended = open.Select(flow => ending.Find(
                flow.Protocol, flow.Client.Address, flow.Service, flow.NodeIndex,
                flow.State is "syn_sent" or "syn_received" ? TimeSpan.Zero : flow.Idle))
            .OfType<(string Service, string Node)>();
        IEnumerable<EndingDocument> counted = ended.CountBy(pair => pair)
            .Select(count => new EndingDocument { Service = count.Key.Service, Node = count.Key.Node, Connections = count.Value });
        HashSet<string> inUse = [.. dataPlane.CountDirectConnections().Where(count => count.Value > 0).Select(count => count.Key)];
        IEnumerable<EndingDocument> named = ending.FindDirect(inUse)
            .Select(pair => new EndingDocument { Service = pair.Service, Node = pair.Node, Uncounted = true });
        return [.. counted.Concat(named).OrderBy(e => e.Service, StringComparer.Ordinal).ThenBy(e => e.Node, StringComparer.Ordinal)];
    }
}
