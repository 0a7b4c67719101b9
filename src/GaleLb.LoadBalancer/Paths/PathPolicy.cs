using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// What follows from the table of paths: findings, votes on bypasses, and the reach that <see cref="ReplicaFitness"/> compares. Pure.
/// docs/internals/findings.md has a worked example and the transitions, under "From probes to a bypass".
/// </summary>
internal static class PathPolicy
{
    /// <summary>Whether no server need listen at the port of a probe on the clients' path.</summary>
    public static bool MayRefuse(ServiceRow service) => service.Protocol != Protocol.Tcp || service.IsRange;

    /// <summary>The same at the node's own address. With L2 and L3, the server may listen only at that of the service.</summary>
    public static bool MayRefuseAtNode(ServiceRow service) => MayRefuse(service) || service.Forwarding != ForwardingMode.L4;

    public static bool Passes(ProbeAnswer answer, bool mayRefuse) =>
        answer == ProbeAnswer.Accepted || (answer == ProbeAnswer.Refused && mayRefuse);

    public static Finding Describe(ClientPath path, ProbeOutcome broken, FailingPath? clients) =>
        broken.StopsAll && clients is { Traffic.IsUdp: false }
            ? path.Describe(broken.Code!, $"clients fail: {broken.Message}")
            : path.Describe(broken.Code!, broken.Message) with { IsOfProbe = broken.IsRefutable };

    /// <summary>Returns what this replica tells the others about a path; null if there is nothing to tell.</summary>
    /// <param name="hasReplacement">Whether another node has passed a probe for the same address since this one fails.</param>
    public static PathState? Judge(ClientPath path, PathRecord known, FailingPath? clients, bool hasReplacement, ClusterState state)
    {
        // A bypass would take the node from the clients of its first address too.
        if (path.IsToSecond(state))
            return null;
        bool isBypassed = state.Nodes[path.Node].Bypassed.Contains(path.Service);
        bool isReported = known.Outcome.Code == FindingCode.NodeUnprepared && HasTcpEvidence(path, state);
        bool isConfirmed = hasReplacement && (isReported || clients is { OthersSucceed: true });
        return (known.Health, known.Outcome.StopsAll, isBypassed) switch
        {
            (_, true, _) when known.WasRefuted => PathState.Refuted,
            (PathHealth.Broken, true, _) => isConfirmed ? PathState.Confirmed : PathState.Fails,
            (PathHealth.Suspect, true, true) => PathState.Fails,
            (PathHealth.Suspect, _, false) => PathState.Suspect,
            (_, _, true) when known.ProbedAt is not null || !state.Services[path.Service].Definition.Probes => PathState.Works,
            _ => null,
        };
    }

    /// <summary>Returns the one verdict for several paths between a service and a node.</summary>
    public static PathState Worst(IEnumerable<PathState> verdicts) => verdicts.MaxBy(verdict => verdict switch
    {
        PathState.Confirmed => 3,
        PathState.Fails => 2,
        PathState.Refuted => 1,
        _ => 0,
    });

    /// <summary>Whether the votes of the replicas take a node out of a service.</summary>
    public static bool IsBroken(List<PathState> votes, int members) => votes.Contains(PathState.Confirmed)
        && !votes.Contains(PathState.Refuted) && 2 * votes.Count(vote => vote is PathState.Fails or PathState.Confirmed) > members;

    /// <summary>A standby has no clients that could refute its probes, so those of another replica count for it.</summary>
    public static PathRecord WithRefutation(ClientPath path, PathRecord known, HashSet<PathVerdict> others, TimeSpan now) =>
        known.Misses == 0 && others.Contains(new(path.Service, path.Node, PathState.Refuted)) ? known.AfterClient(now) : known;

    public static ServiceReach ReachOf(PathRecord[] sample, TimeSpan now)
    {
        bool allFail = sample.All(path => path.Run is { Fails: true });
        ProbeRun[] runs = [.. sample.Where(path => allFail || path.Answers).Select(path => path.Run).OfType<ProbeRun>()];
        ProbeSpan span = ProbeSpan.Empty;
        if (runs.Length > 0)
            span = new(now - (allFail ? runs.Max(run => run.Since) : runs.Min(run => run.Since)), now - runs.Max(run => run.Last));
        return new(sample.Length, sample.Count(path => path.Answers), sample.All(path => path.Misses >= PathRecord.ProbesMin))
        {
            IsBlocked = sample.All(path => path.HasLostNode),
            Span = span,
        };
    }

    /// <summary>
    /// Whether a path needs a probe, to show that this replica fares otherwise than another one at the same time. A failing path may have
    /// been repaired since its last probe, so it also gets one when the other replica begins to fail.
    /// </summary>
    public static bool NeedsProbe(PathRecord known, ServiceReach other, TimeSpan now)
    {
        ProbeSpan span = other.Span;
        if (span.Since < 2 * ProbeSpan.ReportDelay)
            return false;
        bool mayDiffer = !known.Answers || other.Answering == 0;
        return mayDiffer && (known.LacksProof || !(now - known.ProbedAt <= span.Since - ProbeSpan.ReportDelay));
    }

    /// <summary>A node may take a service address only for UDP, by a NAT rule. Neither gale-node nor a probe sees that.</summary>
    private static bool HasTcpEvidence(ClientPath path, ClusterState state)
    {
        var services = state.Nodes[path.Node].Bypassed.Append(path.Service).Select(state.FindService);
        return services.Any(
            service => service is { Definition.Protocol: Protocol.Tcp } && service.Endpoints.Any(e => Equals(e.Address, path.Address)));
    }
}
