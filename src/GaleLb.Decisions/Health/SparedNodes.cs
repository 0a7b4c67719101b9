using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Keeps missing heartbeats from emptying a service whose servers answer. A silent node stays in each service that has no healthy node,
/// until the probes of its ports fail. It leaves its other services, because nobody checks its role any more.
/// </summary>
internal sealed class SparedNodes(LeaderView view)
{
    /// <summary>The results of <see cref="HasHealthyNode"/> in this round, so that many silent nodes share one search.</summary>
    private readonly Dictionary<string, bool> _hasHealthyNode = new(StringComparer.Ordinal);

    public void BeginRound() => _hasHealthyNode.Clear();

    /// <summary>Returns the services that keep a node whose heartbeats have timed out, in order.</summary>
    public ImmutableArray<string> FindServicesInNeed(NodeHealthTracker tracker, NodeRecord record, NodeInstance process, TimeSpan now)
    {
        if (view.State.StateVersion < StateVersions.SafeDefaults || record.IsStatic)
            return [];
        return NodeDescription.Canonical([.. view.State.ServicesOf(record).Where(IsInNeed).Select(service => service.Name)]);

        bool IsInNeed(ServiceRecord service)
        {
            // A standby that nobody checks must not become the writer.
            if (!(service.ChoosesNode ? service.HasInRing(record) : service.CanServe(record)))
                return false;
            bool mayAnswer = service.Definition.Probes && !(record.IsSpared && tracker.SparedPorts?.IsLost(service.Name) == true);
            bool hasPassed = record.Passes(service.Name) && HasLastPassed(process, service);
            return mayAnswer && hasPassed && !HasHealthyNode(service, now);
        }
    }

    /// <summary>Returns the command that spares a node for these services; null if it would change nothing.</summary>
    public NodeSpared? Decide(NodeHealthTracker tracker, NodeRecord record, ImmutableArray<string> services, LogTime logTimeNow)
    {
        if (record.IsSuspect && EjectionGuard.Hold(view.State, record, logTimeNow, FailureEvidence.Silence) is not null)
            return null;
        if (!record.IsSpared)
            tracker.SparedPorts = new SparedPorts(wasReached: false);
        else if (PassedServices(record).Count() == services.Length)
            return null;
        return new NodeSpared(record.Name, record.LastChange, services);
    }

    public void NotePorts(NodeHealthTracker tracker, NodeRecord probed, ImmutableArray<string> closed, bool isReached, TimeSpan now)
    {
        if (!probed.IsSpared || tracker.Record?.SuspectSince != probed.SuspectSince)
            return;
        string[] missed = [.. PassedServices(probed).Where(service => !isReached || closed.Contains(service))];
        (tracker.SparedPorts ??= new SparedPorts(wasReached: true)).Note(missed, closed, now, view.Timeout);
    }

    private IEnumerable<string> PassedServices(NodeRecord record) =>
        view.State.ServicesOf(record).Select(service => service.Name).Where(record.Passes);

    /// <summary>
    /// Whether a node that sends heartbeats can take the clients. Nodes fall silent and return one after the other, so one that may be
    /// about to time out does not count. Nor does one that has only just returned.
    /// </summary>
    private bool HasHealthyNode(ServiceRecord service, TimeSpan now)
    {
        if (!_hasHealthyNode.TryGetValue(service.Name, out bool found))
            _hasHealthyNode[service.Name] = found = view.State.Nodes.Values.Any(IsHealthy);
        return found;

        bool IsHealthy(NodeRecord node)
        {
            if (node.IsSuspect || !(service.HasAsRegular(node) || service.HasAsBackup(node)))
                return false;
            if (view.ProcessOf(node) is not { IsUnanswered: false } process || !HasLastPassed(process, service))
                return false;
            return node.IsStatic || (now - process.HeardAt < view.HalfTimeout && !(now - process.ReturnedAt < view.HalfTimeout));
        }
    }

    /// <summary>Whether the last heartbeat, which the log may not show yet, reports no failure of a service.</summary>
    private static bool HasLastPassed(NodeInstance process, ServiceRecord service) =>
        process.Last is null || (process.IsServing && !process.NotServing.Contains(service.Name));
}
