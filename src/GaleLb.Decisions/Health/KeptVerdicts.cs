using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Decides what counts for a database that is full or refuses the login of the check. It keeps the verdict that the cluster has, until
/// another node is known to work better. docs/operations/checks.md has the rules.
/// </summary>
/// <param name="passing">By service: the node whose check was last heard to pass. It spares a search through all nodes.</param>
/// <param name="lastOf">Returns the last heartbeat of a node as it counts; null if the node is silent.</param>
internal sealed class KeptVerdicts(ClusterState state, Dictionary<string, string> passing, Func<NodeRecord, Heartbeat?> lastOf)
{
    /// <summary>
    /// How long a primary and its successor may both pass. A former primary can pass its check for a while after the promotion of its
    /// successor. A node that has passed beside the writer for longer than this is no successor.
    /// </summary>
    private static readonly TimeSpan Overlap = TimeSpan.FromMinutes(1);

    /// <summary>Returns the heartbeat as it counts.</summary>
    public Heartbeat Apply(Heartbeat heartbeat, NodeRecord node)
    {
        if (passing.Count > state.Services.Count)
            passing.Clear();
        foreach (LoginResult login in heartbeat.Logins)
        {
            if (heartbeat.Status == ServingStatus.Leaving || state.FindService(login.Service) is not { } service || !service.Includes(node))
                continue;
            if (login.IsBlocked)
                heartbeat = Keeps(service, node, login) ? Pass(heartbeat, node, service.Name) : Fail(heartbeat, service.Name, login.Detail);
            else if (FindWriterToProtect(service, node, login) is { } writer)
                heartbeat = Fail(heartbeat, service.Name, $"it waits while {writer} is full, because it was not seen as a standby");
            else if (login.Outcome == LoginOutcome.Passed && service.CanServe(node))
                passing[service.Name] = node.Name;
        }

        return heartbeat;
    }

    private bool Keeps(ServiceRecord service, NodeRecord node, LoginResult login)
    {
        if (login.HasWrongRole || !IsIn(service, node))
            return false;
        // The node must have passed this very check.
        if (service is { Pending: not null, IsHeld: false } && login.PassedAt is null)
            return false;
        bool hasWriter = service.Definition.Scheduler == Scheduler.First;
        if (hasWriter && service.Chosen != node.Name)
            return false;
        if (login.Outcome == LoginOutcome.Refused)
            return !(PassOfAnother(service, node)?.PassedAt > login.BlockedAt);
        IEnumerable<NodeRecord> others = state.Nodes.Values.Where(other => other.Name != node.Name && service.CanServe(other));
        NodeRecord? next = hasWriter ? NodeChoice.Of(service, others, state.StateVersion) : null;
        return next is null || !IsPromoted(LoginOf(next, service), login);
    }

    private LoginResult? PassOfAnother(ServiceRecord service, NodeRecord node)
    {
        if (!passing.TryGetValue(service.Name, out string? name) || name == node.Name || state.FindNode(name) is not { } other)
            return null;
        return service.CanServe(other) && LoginOf(other, service) is { Outcome: LoginOutcome.Passed } login ? login : null;
    }

    /// <summary>Returns the full writer that this node would replace by passing; null if there is none, or if the node may do so.</summary>
    private string? FindWriterToProtect(ServiceRecord service, NodeRecord node, LoginResult login)
    {
        if (service is not { Definition.Scheduler: Scheduler.First, Chosen: { } chosen } || IsIn(service, node))
            return null;
        NodeRecord writer = state.Nodes[chosen];
        if (LoginOf(writer, service) is not { Outcome: LoginOutcome.Full } full || IsPromoted(login, full))
            return null;
        NodeRecord serving = node with { Phase = NodePhase.Routable, SuspectSince = null, NotServing = [] };
        NodeRecord[] both = [.. new[] { writer, serving }.OrderBy(one => one.Name, StringComparer.Ordinal)];
        return NodeChoice.Of(service, both, state.StateVersion)?.Name == chosen ? null : chosen;
    }

    private static bool IsPromoted(LoginResult? login, LoginResult full) =>
        login is { HasWrongRole: false } && login.WrongRoleAt >= full.BlockedAt - Overlap;

    private static bool IsIn(ServiceRecord service, NodeRecord node) => node.Phase == NodePhase.Routable && node.Passes(service.Name);

    private LoginResult? LoginOf(NodeRecord node, ServiceRecord service) =>
        lastOf(node)?.Logins.FirstOrDefault(login => login.Service == service.Name);

    private Heartbeat Pass(Heartbeat heartbeat, NodeRecord node, string service)
    {
        IEnumerable<string> failing = heartbeat.Status == ServingStatus.Serving
            ? heartbeat.NotServing
            : state.ServicesOf(node).Where(one => one.Checked.CheckIn(state.StateVersion) is not null).Select(one => one.Name);
        return heartbeat with
        {
            Status = ServingStatus.Serving,
            NotServing = NodeDescription.Canonical([.. failing.Where(name => name != service)]),
            Silent = [],
        };
    }

    /// <summary>
    /// Returns the heartbeat with a service marked as failing. The node only leaves this service. Its server works, so that counts as no
    /// failure towards the blacklist.
    /// </summary>
    private static Heartbeat Fail(Heartbeat heartbeat, string service, string detail)
    {
        if (heartbeat.Status != ServingStatus.Serving || heartbeat.NotServing.Contains(service))
            return heartbeat;
        return heartbeat with
        {
            NotServing = NodeDescription.Canonical(heartbeat.NotServing.Add(service)),
            Detail = heartbeat.Detail.Length > 0 ? heartbeat.Detail : detail,
        };
    }
}
