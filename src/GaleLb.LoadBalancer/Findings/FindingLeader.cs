using GaleLb.Consensus;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>As the leader, writes the events of findings to the log, and decides which nodes a service bypasses.</summary>
internal sealed class FindingLeader(
    LatestFindings findings, IReplica replica, StateStore store, CommandProposer proposer, TimeProvider time, ILogger<FindingLeader> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    private const int BypassesPerRoundMax = 64;

    private readonly FindingEvents _events = new();

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ClusterState state = store.State;
        bool isLeader = replica.IsLeading;
        _events.Follow(state, isLeader);
        if (!isLeader)
            return;
        FindingsView found = findings.View;
        LogTime now = new(store.Clock.NowMs);
        IEnumerable<SetBypass> bypasses = DecideBypasses(state, found, now).Take(BypassesPerRoundMax);
        foreach (Command entry in Batch.Pack([.. _events.Decide(found, now), .. bypasses]))
            await proposer.ProposeDecisionAsync(new CommandEnvelope(entry), DecisionTexts.General, Log, stop);
    }

    private static IEnumerable<SetBypass> DecideBypasses(ClusterState state, FindingsView found, LogTime now)
    {
        ReplicaFindings[] voters = [.. found.Reports.Where(report => report.Forwards)];
        IEnumerable<PathVerdict> verdicts = voters.SelectMany(voter => voter.Verdicts.DistinctBy(v => (v.Service, v.Node)));
        foreach (IGrouping<(string Service, string Node), PathState> votes in verdicts.GroupBy(v => (v.Service, v.Node), v => v.State))
        {
            if (state.FindService(votes.Key.Service) is not { } service || state.FindNode(votes.Key.Node) is not { } node)
                continue;
            bool isDue = service.Bypasses(node)
                ? 2 * votes.Count(vote => vote is PathState.Works or PathState.Refuted) >= voters.Length
                : PathPolicy.IsBroken([.. votes], found.ForwardingMembers) && EjectionGuard.AllowsBypass(state, service, node, now);
            if (!isDue)
                continue;
            // The guards must count this change when they decide about the next one.
            SetBypass command = new(node.Name, service.Name, !service.Bypasses(node));
            state = CommandRules.Apply(state, state.AppliedIndex.Next(), new CommandEnvelope(command) { LogTime = now }).State;
            yield return command;
        }
    }
}
