using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Decisions.Leases;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// Finds out within half a second whether this replica has lost its nodes. When the packet programs see several nodes without an answer, it
/// makes a <see cref="ReachComparison"/> with the other replicas, and gives it to the leader.
/// </summary>
/// <param name="leader">Takes the comparison if this replica leads.</param>
internal sealed class LostNodesMonitor(
    IReplica replica, PeerNetwork network, AddressLeader leader, Func<TimeSpan, ImmutableArray<string>> readUnanswered, PathWatcher paths,
    ReachProber prober, ConnectSurvey survey, TimeProvider time, ILogger<LostNodesMonitor> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Nodes)
{
    /// <summary>A dead replica must not delay the last probes for long.</summary>
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The first pauses after a comparison. They double while nodes look silent, as for forged SYNs, because a firewall may limit the new
    /// connections of an address.
    /// </summary>
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1), PauseIfAnswered = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan PauseWithoutProbes = TimeSpan.FromMilliseconds(100), PauseMax = TimeSpan.FromSeconds(32);

    private (long Since, TimeSpan Length) _pause;

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        if (Time.GetElapsedTime(_pause.Since) < _pause.Length)
            return;
        ImmutableArray<string> silent = readUnanswered(UnansweredNodeMonitor.Silence);
        TimeSpan doubled = 2 * _pause.Length;
        _pause = default;
        if (silent.Length < ReachComparison.SilentNodesMin)
            return;
        string[] services = prober.ChooseServices(silent.ToHashSet(StringComparer.Ordinal));
        _pause = (Time.GetTimestamp(), services.Length == 0 ? PauseWithoutProbes : AtLeast(PauseIfAnswered));
        Dictionary<MemberId, ConnectResponse> others = [];
        long answers = 0;
        if (services.Length == 0 || await prober.IsAnsweredAsync(services, AskOthersAsync, stop))
            return;
        _pause = (Time.GetTimestamp(), AtLeast(Pause));
        ReachComparison comparison = new(
            silent.Length, HearsNoNode: paths.Handshakes.CountAnswers() == answers, [.. services],
            others.ToImmutableDictionary(other => other.Key, other => other.Value.Served.ToImmutableArray()));
        if (!comparison.FindBetter().Any())
            return;
        paths.NoteLost(services);
        await ReportAsync(comparison, stop);

        TimeSpan AtLeast(TimeSpan first) => TimeSpan.FromTicks(Math.Clamp(doubled.Ticks, first.Ticks, PauseMax.Ticks));

        async Task AskOthersAsync()
        {
            answers = paths.Handshakes.CountAnswers();
            others = await survey.AskOthersAsync(new ConnectRequest { Compared = { services } }, AnswerTimeout, stop);
        }
    }

    private async Task ReportAsync(ReachComparison comparison, CancellationToken stop)
    {
        ReplicaStatus status = replica.Status;
        UnansweredReport report = new() { Lost = FitnessCodec.WriteLost(comparison) };
        try
        {
            if (status.Role == RaftRole.Leader)
                leader.Compared(replica.Self, comparison);
            else if (network.Link(status.Leader) is { } link)
                await link.CallAsync((peer, options) => peer.ReportUnansweredAsync(report, options), ReportTimeout, Time, stop);
        }
        catch (RpcException error)
        {
            // The leader may have changed. The next comparison follows while clients get no answers.
            Log.LogDebug(error, "The leader did not take the report that this replica has lost its nodes");
        }
    }
}
