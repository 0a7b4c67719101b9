using System.Collections.Immutable;
using GaleLb.Checks;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <content>Discards the failures that this replica sees while it is cut off from the cluster. Their cause is likely the same.</content>
internal sealed partial class NodeChecker
{
    /// <summary>Since when this replica reaches a quorum; null while it does not.</summary>
    private TimeSpan? _connectedAt = TimeSpan.Zero;

    /// <summary>The services for which this replica has no vote: it has discarded failures, or lacks the files of the check.</summary>
    private static IEnumerable<string> InDoubt(ImmutableArray<CheckedService> services) =>
        services.Where(s => s.IsInDoubt || s.Last is { Outcome: CheckOutcome.Unreached, Login: LoginOutcome.Refused })
            .Select(s => s.Service);

    private bool WasCutOffSince(TimeSpan begun) => !(_connectedAt <= begun);

    private void NoteContact()
    {
        if (environment.ReachesQuorum)
        {
            _connectedAt ??= Now;
            return;
        }

        if (_connectedAt is null)
            return;
        _connectedAt = null;
        // The outage began before this replica noticed it. A new report replaces the one that waits for the leader.
        foreach (CheckedNode node in _nodes.Values)
        {
            foreach (CheckedService service in node.Services)
                Discard(node, service);
            foreach (CheckedService service in node.AtSecond)
                DiscardAtSecond(node, service);
            ReportBy(node, TimeSpan.Zero);
        }
    }

    /// <summary>Replaces failures with the verdict of the log. A new or changed check has none there, and begins again.</summary>
    private void Discard(CheckedNode node, CheckedService service)
    {
        if (IsPending(service))
            service.Restart();
        else
            service.Discard(StateOf(node.Record, service.Service));
    }

    /// <summary>Forgets the unanswered checks of a suspect node that answers again, so that no slower check takes it out.</summary>
    private void DiscardSilence(CheckedNode node)
    {
        foreach (CheckedService service in node.Services.Where(s => s.Last is { Outcome: CheckOutcome.Unreached or CheckOutcome.Passed }))
            Discard(node, service);
    }

    private static void DiscardAtSecond(CheckedNode node, CheckedService service) =>
        service.Discard(node.Record.SecondNotServing.Contains(service.Service) ? null : CheckOutcome.Passed);
}
