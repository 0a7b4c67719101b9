using GaleLb.Api;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Prometheus;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Rest.Watching;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using static GaleLb.LoadBalancer.Documents.StateDocuments;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Health, readiness, metrics and status of this replica. They never wait for a leader.</summary>
internal sealed class StatusApi(
    ReplicaParts parts, StateReader states, EventStreamEndpoints watches, RestOptions options, StatusSources sources,
    TimeProvider time)
{
    private const int UnresolvedNamesMax = 100;

    private readonly long _startedAt = time.GetTimestamp();
    private readonly InterfaceNetworks _networks = new(LocalInterface.ReadNetwork, parts.DataPlane.WhenNetworkChanged);

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.Live, _ => Results.Text("ok\n"));
        routes.Map(ApiEndpoints.Ready, _ => Ready());
        routes.Map(ApiEndpoints.Metrics, _ => Results.Text(
            Metrics.Write(parts, isReady: Missing() is null, watches.Hub, options, sources), Metrics.ContentType));
        routes.Map(ApiEndpoints.Description, _ => OpenApiDocument.Serve());
        routes.Map(ApiEndpoints.Status, request => watches.Read(
            request, () => Results.Json(Status(), RestJson.Answers.StatusDocument), _ => new StatusFeed(Status)));
    }

    private IResult Ready() => Missing() is { } missing
        ? new Problem(
            StatusCodes.Status503ServiceUnavailable, "Not ready", WithQuorum(missing, "; "), retryAfter: TimeSpan.FromSeconds(1))
        : Results.Text(WithQuorum("ready", "\n") + "\n");

    private string WithQuorum(string text, string separator) =>
        parts.Advice?.Text is { } advice && !text.Contains(advice, StringComparison.Ordinal) ? text + separator + advice : text;

    /// <summary>Why this replica is not ready for clients; null if it is.</summary>
    private string? Missing() =>
        parts.Settings.Refusal ?? OtherHistory() ?? parts.Missing(WaitingReason.Of(parts)) ?? parts.ControlPlaneTimeout ?? IncompleteLog()
        ?? sources.Fitness.Decision.Unfitness ?? Drain();

    private string? OtherHistory() => parts.Replica.Status.IsContradicted ? "the log of this replica has another history" : null;

    /// <summary>The last of the reasons, so that it also says that nothing else is missing.</summary>
    private string? Drain() => states.State.DrainedMembers.Contains(parts.Replica.Self)
        ? $"this replica is drained; to put it back into service: `galectl cluster undrain {parts.Replica.Self}`"
        : null;

    /// <summary>Operators stop the next replica when this one is ready. The election that may follow needs the vote of this one.</summary>
    private string? IncompleteLog() => parts.Replica.Status.Loss == LogLoss.None
        ? null : "this replica has no full vote yet: its log was damaged, and no leader has confirmed that it is complete again";

    private StatusDocument Status()
    {
        ReplicaStatus status = parts.Replica.Status;
        ClusterState state = states.State;
        NodeTally tally = state.Tally;
        DataPlaneStatus forwarding = parts.DataPlane.Status;
        // Read once: index and digest must be of one table.
        TableView table = parts.Tables.View;
        FindingsView findings = sources.Findings.View;
        int membersReachable = status.Membership.Members.Count(
            member => member.Id == status.Self || parts.Network.IsAvailableBothWays(parts.Network.Directory.Find(member.Id)));
        IEnumerable<string> unresolved = forwarding.NextHops.Where(n => !n.Resolved).Take(UnresolvedNamesMax).Select(n => n.Name);
        int unresolvedCount = forwarding.NextHops.Count(n => !n.Resolved);
        IEnumerable<string> lastingWarnings = sources.Warnings.ReadWarnings().Where(HasLasted).Select(finding => finding.Message);
        string? waiting = WaitingReason.Of(parts) is { Waiting: true, Reason: var reason } ? reason : null;
        return states.DescribeWithoutDigest(state, new StatusDocument
        {
            Replica = new ReplicaDocument
            {
                Id = status.Self.ToString(),
                Address = parts.Identity.Address,
                ClusterId = state.ClusterId.ToString(),
                Version = parts.Identity.Version,
                UptimeMs = (long)time.GetElapsedTime(_startedAt).TotalMilliseconds,
                Witness = parts.Identity.IsWitness,
                Drained = state.DrainedMembers.Contains(status.Self),
                StateVersion = state.StateVersion,
            },
            Raft = new RaftDocument
            {
                Role = Word(status.Role),
                Term = status.Term.Value,
                Leader = status.Leader.IsNone ? null : status.Leader.ToString(),
                LeaderAddress = status.Membership.Find(status.Leader)?.Address,
                CommitIndex = status.CommitIndex.Value,
                AppliedIndex = state.AppliedIndex.Value,
                LastIndex = status.LastIndex.Value,
                SnapshotIndex = status.SnapshotIndex.Value,
                Members = status.Membership.Members.Length,
                MembersReachable = membersReachable,
                LeaderContact = status.LeaderContact,
                Log = LogWord(status.Loss),
                Engine = "dotnext",
            },
            Nodes = new NodeCountsDocument
            {
                Total = tally.Total,
                Routable = tally.Routable,
                Probing = tally.Probing,
                Draining = tally.Draining,
                Blacklisted = tally.Blacklisted,
                Down = tally.Down,
                Suspect = tally.Suspect,
                Failing = tally.Failing,
                FailingByRole = Math.Min(tally.Failing, CountInOtherRole(NodePhase.Routable)),
                DownByRole = Math.Min(tally.Down, CountInOtherRole(NodePhase.Down)),
            },
            DataPlane = new DataPlaneDocument
            {
                Attached = forwarding.Attached,
                Mode = Word(forwarding.Mode),
                AppliedIndex = table.KernelIndex.Value,
                TableDigest = table.Digest,
                Interfaces = [.. forwarding.Interfaces.Select(i => new InterfaceDocument
                {
                    Name = i.Name,
                    Side = Word(i.Role),
                    Mode = Word(i.Mode),
                    Reason = i.Reason,
                    Down = !i.HasLink,
                    Networks = _networks.Of(i.Name),
                })],
                UnresolvedNodes = [.. unresolved],
                UnresolvedCount = unresolvedCount,
                SharedMachines = forwarding.IsMachineShared,
                LocalSources = [.. forwarding.LocalSources.Select(address => address.ToString())],
                Error = table.Error,
            },
            Waiting = waiting,
            Mentions = Mentions.In([waiting, table.Error, .. forwarding.Interfaces.Select(side => side.Reason)]),
            Health = FindingDocuments.Health(findings),
            Findings = [.. findings.BeyondChecks.Select(FindingDocuments.Of)],
            FindingsOmitted = findings.Omitted,
            Warnings = [.. lastingWarnings, .. findings.Warnings],
        });

        int CountInOtherRole(NodePhase phase) =>
            findings.Visible.Count(f => f.Key.Code == FindingCode.NodeInOtherRole && state.FindNode(f.Key.Node)?.Phase == phase);

        // Replicas need some seconds to learn of each other's settings.
        bool HasLasted(Finding own) => own.Code != FindingCode.SettingsDiffer
            || findings.Visible.Any(shown => shown.Key == VisibleFinding.Of(own, parts.Identity.Address).Key);
    }

    private static string LogWord(LogLoss loss) => loss switch
    {
        LogLoss.None => "complete",
        LogLoss.Possible => "in_doubt",
        _ => "incomplete",
    };
}
