using GaleLb.Api;
using GaleLb.Configuration.Writing;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Flows;
using GaleLb.LoadBalancer.Local;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Preview;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Describes what a request with many services and nodes has changed, or would change.</summary>
/// <param name="view">Returns the definitions that the request is about.</param>
internal sealed class ChangeReport(ClusterMachine machine, IDataPlane dataPlane, Func<ClusterState, ClusterSettings> view)
{
    /// <summary>The connections that a dry run looks at.</summary>
    private const int FlowsMax = 1_000_000;

    public IReadOnlyList<string> Warnings { get; init; } = [];

    public IReadOnlyList<string> NeedsRestart { get; init; } = [];

    /// <summary>What this replica has left out of the command.</summary>
    public IReadOnlyList<RejectionDocument> Rejected { get; init; } = [];

    /// <summary>Describes an entry that this replica has applied.</summary>
    public ChangesDocument Of(CommandAnswer answer) =>
        Of(answer, machine.History.Find(answer.Index.Previous()), machine.History.Find(answer.Index));

    public ChangesDocument OfDryRun(CommandAnswer answer, ClusterState before, ClusterState after) =>
        Of(answer, before, after, isDryRun: true) with { Ending = CountEnding(before, after) };

    /// <summary>Returns only the connections that would end; null if none would.</summary>
    public ChangesDocument? OfEnding(ClusterState before, ClusterState after)
    {
        EndingDocument[] ending = CountEnding(before, after);
        string[] withdrawals = [.. ChangeOutcome.DescribeWithdrawals(before, after)];
        return ending.Length + withdrawals.Length > 0 ? new() { Changes = [], Ending = ending, Notes = withdrawals } : null;
    }

    public ChangesDocument Of(CommandAnswer answer, ClusterState? before, ClusterState? after, bool isDryRun = false) => new()
    {
        Changes = before is null || after is null ? null : DescribeChanges(before, after),
        Notes = before is null || after is null || ReferenceEquals(before, after)
            ? []
            : [.. ChangeOutcome.Describe(before, after, isDryRun)],
        Warnings = Warnings,
        NeedsRestart = NeedsRestart,
        Rejected = [.. Rejected, .. answer.Items.Select(item => new RejectionDocument { Field = item.Field, Detail = item.Message })],
    };

    private static ChangeDocument Describe(SettingsChange change) => new()
    {
        Action = change.Action,
        Kind = change.Kind,
        Name = change.Entry.Name,
        Keys = [.. change.Keys.Select(key => new KeyChangeDocument { Key = key.Key, From = key.Ours, To = key.Theirs })],
        Summary = change.ToString(),
    };

    private ChangeDocument[] DescribeChanges(ClusterState before, ClusterState after) =>
        ReferenceEquals(before, after) ? [] : [.. SettingsChange.Between(view(before), view(after)).Select(Describe)];

    /// <summary>Counts the connections with L4 that end, and names the services and nodes of those with L2 and L3.</summary>
    private EndingDocument[] CountEnding(ClusterState before, ClusterState after)
    {
        EndingConnections ending = new(before, after);
        IEnumerable<EndingDocument> counted = dataPlane.ListFlows(FlowFilter.Everything, FlowsMax)
            .Where(flow => flow is { State: not ("closed" or "time_wait"), WasEnded: false })
            .Select(flow => ending.Find(flow.Protocol, flow.Client.Address, flow.Service, flow.NodeIndex))
            .OfType<(string Service, string Node)>().CountBy(pair => pair)
            .Select(count => new EndingDocument { Service = count.Key.Service, Node = count.Key.Node, Connections = count.Value });
        HashSet<string> inUse = [.. dataPlane.CountDirectConnections().Where(count => count.Value > 0).Select(count => count.Key)];
        IEnumerable<EndingDocument> named = ending.FindDirect(inUse)
            .Select(pair => new EndingDocument { Service = pair.Service, Node = pair.Node, Uncounted = true });
        return [.. counted.Concat(named).OrderBy(e => e.Service, StringComparer.Ordinal).ThenBy(e => e.Node, StringComparer.Ordinal)];
    }
}
