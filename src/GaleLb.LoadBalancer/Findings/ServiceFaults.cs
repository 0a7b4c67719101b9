using GaleLb.Api;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Finds services without nodes, and nodes that have failed. Not thread-safe.</summary>
internal sealed class ServiceFaults(ServiceStates services, TimeProvider time)
{
    /// <summary>More nodes probably have one cause, and share a line if their messages are equal.</summary>
    private const int DetailedMax = 10;

    private static readonly TimeSpan FirstChecks = TimeSpan.FromSeconds(30);

    /// <summary>How long a node may need for its first checks in a further service.</summary>
    private static readonly TimeSpan Joining = TimeSpan.FromSeconds(10);

    /// <summary>The services that are empty if forget_after ends, and not on purpose.</summary>
    private HashSet<ServiceDefinition> _abandoned = [];
    private ClusterState? _examined;
    private Finding[] _ofSettings = [];
    private HashSet<string> _drained = [];
    private (List<Finding> Found, long At, TimeSpan Took) _last = ([], 0, TimeSpan.Zero);

    /// <summary>A change can cost nodes times services, so a slow pass is followed by a rest of up to 10 s.</summary>
    /// <param name="hasLeader">False if the state may be old.</param>
    public List<Finding> Find(ClusterState state, bool hasLeader = true)
    {
        long begun = time.GetTimestamp();
        if (time.GetElapsedTime(_last.At, begun).TotalSeconds >= Math.Min(10, 10 * _last.Took.TotalSeconds))
            _last = (FindNow(state, hasLeader), begun, time.GetElapsedTime(begun));
        return _last.Found;
    }

    private List<Finding> FindNow(ClusterState state, bool hasLeader)
    {
        if (!ReferenceEquals(_examined?.Nodes, state.Nodes) || !ReferenceEquals(_examined?.Services, state.Services))
        {
            _ofSettings = [.. ServiceWarnings.Find(state)];
            (ServiceDefinition Service, NodeRecord[] Nodes)[] empty = [.. state.Services.Values.Where(service => service.Input.Nodes == 0)
                .Select(service => (service.Definition, state.Nodes.Values.Where(service.Includes).ToArray()))];
            _abandoned = [.. empty.Where(one => IsAbandoned(state, one.Service, one.Nodes)).Select(one => one.Service)];
            _drained = [.. empty.Where(one => one.Nodes is [_, ..] && one.Nodes.All(node => node.Draining))
                .Select(one => one.Service.Name)];
            _examined = state;
        }
        ServiceSurvey survey = services.Survey(state);
        List<Finding> found = [.. _ofSettings, .. survey.InOtherRole.Select(OfRole)];
        foreach (ServiceSummaryDocument counts in survey.Services)
        {
            ServiceRecord service = state.Services[counts.Name];
            if (OfService(service, counts) is not { } finding)
                continue;
            if (finding.Code == FindingCode.NoNodes && counts.Failed > 0 && AreAllJoining(state, service))
                finding = finding with { After = Joining };
            found.Add(finding with { Service = counts.Name });
        }
        ILookup<bool, FailedNode> isSuspect = survey.Failed.ToLookup(failed => failed.Node.IsSuspect);
        found.AddRange(isSuspect[false].Select(failed => OfNode(state, failed, isDetailed: survey.Failed.Count <= DetailedMax)));
        if (Finding.Some(isSuspect[true].Select(failed => failed.Node.Name)) is [_, ..] names)
        {
            // Some replica reaches a spared node, but perhaps not the one that has the clients. Without a leader, that is old news.
            NodeRecord[] answering = [.. isSuspect[true].Select(failed => failed.Node).Where(node => node.IsSpared)];
            bool areSpared = isSuspect[true].Where(failed => !failed.Node.IsSpared).Select(failed => failed.Service)
                .DistinctBy(service => service.Name).All(service => answering.Any(service.HasInRing));
            string spared = $"The gale-node of {names} is silent. These keep their clients, because no healthy node can take over";
            Severity ofSpared = hasLeader ? Severity.Outage : Severity.Risk;
            found.Add(areSpared
                ? new(FindingCode.NodesSuspect, spared) { Severity = ofSpared }
                : new(FindingCode.NodesSuspect, $"Too many nodes have failed at once, so these keep their clients: {names}"));
        }
        return found;
    }

    /// <summary>The log lists a working node as failing in a service that it has just joined. But then no check has failed.</summary>
    private bool IsJoining(NodeRecord node, ServiceRecord service) => node is { IsStatic: true, Phase: NodePhase.Routable }
        && !node.Passes(service.Name) && string.IsNullOrEmpty(services.LastFailure(node, service.Name));

    private bool AreAllJoining(ClusterState state, ServiceRecord service)
    {
        IEnumerable<NodeRecord> nodes = state.Nodes.Values.Where(service.Includes);
        return nodes.Select(node => IsJoining(node, service)).DefaultIfEmpty().All(isJoining => isJoining);
    }

    private bool IsAbandoned(ClusterState state, ServiceDefinition service, NodeRecord[] nodes) => nodes.Length == 0
        ? _abandoned.Contains(service)
        : nodes.Any(node => node is { IsStatic: false, Phase: NodePhase.Down } && !IsOutOnPurpose(state, node));

    private Finding? OfService(ServiceRecord service, ServiceSummaryDocument counts)
    {
        if (service.IsOnFailedNodes)
        {
            return new(
                FindingCode.ServiceOnFailedNodes, "No node passes its check, so those that still accept connections get them. "
                + $"Repair the check or the servers; `galectl services show {service.Name}` has the reasons");
        }

        if (service.Input.Nodes > 0)
            return service.IsOnBackup ? new(FindingCode.ServiceOnBackup, "Backup nodes take its connections") : null;
        if (_drained.Contains(service.Name) || (counts.Draining == counts.Nodes && !_abandoned.Contains(service.Definition)))
            return new(FindingCode.ServiceEmpty, counts.Nodes == 0 ? "The service has no node" : "All nodes of the service are drained");
        string remedy = $"Repair or add a node; `galectl services show {service.Name}` has the reasons";
        return counts.Failed > 0 || counts.Nodes == 0
            ? new(FindingCode.NoNodes, $"No node takes its connections, because they have failed or are missing. {remedy}")
            : new(FindingCode.NoNodes, $"No node has passed enough checks yet. {remedy}") { After = FirstChecks };
    }

    private static Finding OfRole(FailedNode other) => new(
        FindingCode.NodeInOtherRole, $"Its answer to the check counts as another role. `galectl services show {other.Service.Name}` has it")
    {
        Service = other.Service.Name,
        Node = other.Node.Name,
    };

    private Finding OfNode(ClusterState state, FailedNode failed, bool isDetailed)
    {
        (NodeRecord node, ServiceRecord service) = failed;
        (string word, string? reason) = ServiceNode.StateOf(node, service, state);
        string remedy = node switch
        {
            { Phase: NodePhase.Blacklisted } => "Repair it, and run `galectl unban`",
            { IsStatic: true } => "Check its server",
            { HasStopped: true } => "Start it again, or run `galectl node remove` if it is gone",
            { DownReason: DownReason.Unanswered } => "Check its server and gale-node, and that its firewall admits the replicas",
            _ => "Check its server and gale-node",
        };
        string check = isDetailed && services.LastFailure(node, service.Name) is [_, ..] detail ? $" The check says: {detail}" : "";
        string followers = isDetailed ? Followers(state, node) : "";
        if (check.Length > 0 && followers.Length > 0)
            check += ".";
        return new(FindingCode.NodeFailed, $"It is {word} in service {service.Name}{reason?.Insert(0, ": ")}. {remedy}.{check}{followers}")
        {
            Node = node.Name,
            After = IsJoining(node, service) ? Joining : FindingCode.KindOf(FindingCode.NodeFailed).After,
            Severity = IsOutOnPurpose(state, node) ? Severity.Note : Severity.Risk,
        };
    }

    /// <summary>Names the services that have lost a running machine only because it fails the checks of other services.</summary>
    private string Followers(ClusterState state, NodeRecord node)
    {
        ILookup<bool, ServiceRecord> isChecked =
            state.ServicesOf(node).ToLookup(service => service.Definition.CheckIn(state.StateVersion) is not null);
        bool isFailing = node is { Phase: NodePhase.Down, DownReason: DownReason.NotServing } or { Phase: NodePhase.Routable };
        if (!isFailing || !isChecked[true].Any(service => !services.IsSilent(node, service.Name)))
            return "";
        IEnumerable<ServiceRecord> lost = isChecked[false].Where(service => node.Phase == NodePhase.Down || !node.Passes(service.Name));
        return Finding.Some(lost.Where(service => !service.HasInRing(node)).Select(service => service.Name)) is [_, ..] names
            ? $" These services have no check, and have lost the node only for that reason: {names}. With independent = true, they keep it."
            : "";
    }

    private static bool IsOutOnPurpose(ClusterState state, NodeRecord node) =>
        node is { Draining: true } or { Phase: NodePhase.Down, DownReason: DownReason.Leaving or DownReason.Drained }
        || state.Blacklist.GetValueOrDefault(node.Name) is { Ordered: true };
}
