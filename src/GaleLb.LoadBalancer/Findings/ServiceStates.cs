using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Platform;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>A node, and the first service for which it has failed.</summary>
internal sealed record FailedNode(NodeRecord Node, ServiceRecord Service);

/// <param name="InOtherRole">The nodes that fail checks only because of their role, as the standby of a database does.</param>
internal sealed record ServiceSurvey(List<ServiceSummaryDocument> Services, List<FailedNode> Failed, List<FailedNode> InOtherRole)
{
    /// <summary>The nodes that are down, and that are standbys of some service.</summary>
    public IReadOnlyList<string> Standbys { get; init; } = [];
}

/// <summary>Sums up each service in one word. It counts the nodes again only after a node or a service has changed.</summary>
/// <param name="lastFailure">Returns what the last check of a service has found on a node.</param>
internal sealed class ServiceStates(Func<NodeRecord, string, FailedCheck> lastFailure)
{
    private static readonly ImmutableArray<string> WorstFirst = ["down", "failing", "degraded", "draining", "checking", "healthy"];

    private readonly Lock _gate = new();
    private ClusterState? _counted;
    private Tally[] _tallies = [];

    /// <param name="findings">The service of each finding.</param>
    /// <param name="isUnserved">Whether no replica answers for an address.</param>
    public ServiceStatesDocument Of(ClusterState state, IEnumerable<string> findings, Func<IPAddress, bool> isUnserved)
    {
        Dictionary<string, int> found = findings.CountBy(name => name, StringComparer.Ordinal).ToDictionary(StringComparer.Ordinal);
        ServiceSurvey survey = Survey(state);
        IEnumerable<ServiceSummaryDocument> services = survey.Services
            .Select(counts => counts with { Findings = found.GetValueOrDefault(counts.Name) })
            .Select(counts => counts with { UnservedAddresses = state.Services[counts.Name].Definition.Addresses.Count(isUnserved) })
            .Select(counts => counts with { State = StateOf(state.Services[counts.Name], counts) });
        return new ServiceStatesDocument
        {
            Services = [.. services.OrderBy(one => (WorstFirst.IndexOf(one.State), (one.Active + one.Standby) / Math.Max(1.0, one.Nodes)))
                .ThenBy(one => one.Name, NaturalOrder.Instance)],
            Standbys = survey.Standbys,
        };
    }

    public ServiceSurvey Survey(ClusterState state)
    {
        List<ServiceSummaryDocument> services = [];
        List<FailedNode> failed = [];
        SortedDictionary<string, FailedNode> inOtherRole = new(StringComparer.Ordinal);
        foreach ((ServiceRecord service, ServiceSummaryDocument counts, List<NodeRecord> candidates, List<NodeRecord> lost) in Count(state))
        {
            ILookup<bool, NodeRecord> answers = candidates.ToLookup(node => lastFailure(node, service.Name).MayBeOtherRole);
            foreach (NodeRecord node in answers[true])
                inOtherRole[node.Name] = new(node, service);
            failed.AddRange(lost.Concat(answers[false]).Select(node => new FailedNode(node, service)));
            services.Add(counts with { Standby = counts.Standby + answers[true].Count(), Failed = counts.Failed - answers[true].Count() });
        }

        failed = [.. failed.DistinctBy(one => one.Node.Name)];
        IEnumerable<string> standbys = inOtherRole.Where(one => one.Value.Node.Phase == NodePhase.Down).Select(one => one.Key);
        return new(services, failed, [.. inOtherRole.Values.ExceptBy(failed.Select(one => one.Node.Name), one => one.Node.Name)])
        {
            Standbys = [.. standbys],
        };
    }

    public string? LastFailure(NodeRecord node, string service) => lastFailure(node, service).Detail;

    public bool IsSilent(NodeRecord node, string service) => lastFailure(node, service).IsSilent;

    private static string StateOf(ServiceRecord service, ServiceSummaryDocument counts) => counts switch
    {
        _ when service.Pending is { IsNew: true } => "checking",
        _ when service.Input.Nodes == 0 => "down",
        { UnservedAddresses: > 0 } when counts.UnservedAddresses == service.Definition.Addresses.Length => "down",
        { Findings: > 0 } or { UnservedAddresses: > 0 } => "failing",
        _ when counts.Failed > 0 || service.IsOnBackup => "degraded",
        { Draining: > 0 } => "draining",
        _ when counts.Active + counts.Standby < counts.Nodes || service.Pending is not null => "checking",
        _ => "healthy",
    };

    /// <summary>Whether a service uses one node, and its check can ask for a role.</summary>
    private static bool HasPrimary(ServiceRecord service) =>
        service is { Definition.Scheduler: Scheduler.First, Chosen: not null } && ReadsAnswer(service);

    private static bool ReadsAnswer(ServiceRecord service) => service.Definition.HealthCheck
        is { IsHttp: true } or { Type: CheckType.Grpc } or { Expect.Length: > 0 } or { Steps.IsEmpty: false };

    private static int CheckedPort(ServiceRecord service) =>
        service.Definition.HealthCheck is { Port: > 0 } check ? check.Port : service.Definition.TargetPort;

    private Tally[] Count(ClusterState state)
    {
        lock (_gate)
        {
            if (ReferenceEquals(_counted?.Nodes, state.Nodes) && ReferenceEquals(_counted?.Services, state.Services))
                return _tallies;
            NodeRecord[] general = [.. state.Nodes.Values.Where(node => node.Services.IsEmpty)];
            ILookup<string, NodeRecord> offering = state.Nodes.Values.SelectMany(node => node.Services, (node, service) => (node, service))
                .ToLookup(pair => pair.service, pair => pair.node, StringComparer.Ordinal);
            Roles roles = new(state);
            HashSet<string> named = [];
            _tallies = [.. state.Services.Values.Select(
                service => Count(service, general.Concat(offering[service.Name]).Where(service.Includes), state, roles, named))];
            _counted = state;
            return _tallies;
        }
    }

    private static Tally Count(ServiceRecord service, IEnumerable<NodeRecord> nodes, ClusterState state, Roles roles, HashSet<string> named)
    {
        int absent = ServiceNode.Absent(service, state).Count();
        ServiceSummaryDocument counts = new() { Name = service.Name, Nodes = absent, Failed = absent };
        List<NodeRecord> candidates = [], lost = [];
        foreach (NodeRecord node in nodes)
        {
            counts.Nodes++;
            switch (node.IsSuspect ? "failing" : ServiceNode.StateOf(node, service, state).Word)
            {
                case "active" or "starting":
                    counts.Active++;
                    break;
                case "standby":
                    counts.Standby++;
                    break;
                case "draining":
                    counts.Draining++;
                    break;
                case "checking":
                    break;
                default:
                    counts.Failed++;
                    if (roles.MayExplain(node, service))
                        candidates.Add(node);
                    else if (named.Add(node.Name))
                        lost.Add(node);
                    break;
            }
        }

        return new Tally(service, counts, candidates, lost);
    }

    /// <param name="Candidates">The failed nodes that are standbys if they answer the check.</param>
    /// <param name="Lost">The other failed nodes, without those of earlier services.</param>
    private sealed record Tally(ServiceRecord Service, ServiceSummaryDocument Counts, List<NodeRecord> Candidates, List<NodeRecord> Lost);

    private sealed class Roles(ClusterState state)
    {
        private readonly HashSet<(string? Node, int Port)> _primaries =
            [.. state.Services.Values.Where(HasPrimary).Select(service => (service.Chosen, CheckedPort(service)))];

        private readonly ServiceRecord[] _withoutPrimary = [.. state.Services.Values.Where(service => !HasPrimary(service))];

        /// <summary>A standby fails the check for the primary, and the primary fails that for standbys. No role fails both.</summary>
        public bool MayExplain(NodeRecord node, ServiceRecord service) => node switch
        {
            { Phase: NodePhase.Down, DownReason: DownReason.NotServing } =>
                HasPrimary(service) && !_withoutPrimary.Any(other => other.Includes(node)),
            { Phase: NodePhase.Routable, IsSuspect: false } when !node.Passes(service.Name) =>
                HasPrimary(service) || (ReadsAnswer(service) && _primaries.Contains((node.Name, CheckedPort(service)))),
            _ => false,
        };
    }
}
