using System.Collections.Immutable;
using GaleLb.Consensus;
using GaleLb.Decisions.Health;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.Rpc.V1;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Leader;

/// <summary>
/// Removes dead nodes from the rings before their heartbeats time out. When the packet programs see clients without an answer, this replica
/// reports the node to the leader. The leader lets all replicas connect to it, and removes it if none can and a majority has tried. So
/// neither a client nor a replica with a broken network can remove a healthy node.
/// </summary>
internal sealed class UnansweredNodeMonitor(
    IReplica replica, PeerNetwork network, SynchronizedHealthEvaluator health, Func<TimeSpan, ImmutableArray<string>> readUnanswered,
    ConnectSurvey survey, TimeProvider time, ILogger<UnansweredNodeMonitor> log)
    : PeriodicWork(WorkThread.Interval, time, log, Work.Nodes)
{
    public static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(150);

    /// <summary>A replica does not report a node again for this time, however many clients it does not answer.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(1500);
    private static readonly TimeSpan ReportTimeout = TimeSpan.FromSeconds(2);

    /// <summary>When each node was last reported, or checked by this leader.</summary>
    private readonly Dictionary<string, long> _checkedAt = new(StringComparer.Ordinal);

    /// <summary>Checks nodes that a replica has reported, and removes those that are dead.</summary>
    /// <exception cref="RpcException">This replica does not lead.</exception>
    public async Task ConsiderAsync(IEnumerable<string> reported, CancellationToken stop)
    {
        if (!replica.IsLeading)
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this replica is not the leader"));
        ConnectRequest request = new() { Nodes = { reported.Take(ConnectSurvey.NodesMax) } };
        ConnectResponse[] answers = await survey.AskAllAsync(request, ConnectTimeout, stop).ToArrayAsync(stop);
        int quorum = replica.Status.Membership.Quorum;
        ILookup<bool, string> refuses = request.Nodes.Distinct()
            .Where(node => ProbeTally.Of(answers.Select(answer => VoteOf(answer, node)), quorum) == NodeReach.Unreachable)
            .ToLookup(node => answers.Any(answer => answer.Refusing.Contains(node)));
        foreach (string node in refuses.SelectMany(dead => health.Unanswered(dead, haveRefused: dead.Key)))
            Log.LogDebug("Node {Node} does not answer clients, and none of {Replicas} replicas can connect to it", node, answers.Length);
    }

    /// <summary>Answers the leader's question which nodes this replica reaches.</summary>
    public Task<ConnectResponse> ConnectAsync(ConnectRequest request, CancellationToken stop) => survey.ConnectHereAsync(request, stop);

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        ImmutableArray<string> silent = readUnanswered(Silence);
        if (silent.IsEmpty)
            return;
        string[] due = [.. silent.Where(IsDue).Take(ConnectSurvey.NodesMax)];
        if (due.Length == 0)
            return;
        ReplicaStatus status = replica.Status;
        try
        {
            if (status.Role == RaftRole.Leader)
                await ConsiderAsync(due, stop);
            else if (network.Link(status.Leader) is { } link)
                await ReportAsync(link, due, stop);
            else
                return;
        }
        catch (RpcException error)
        {
            // The leader may have changed. The next round tries again.
            Log.LogDebug(error, "The leader did not take the report about {Count} nodes", due.Length);
            return;
        }
        foreach (string node in due)
            _checkedAt[node] = Time.GetTimestamp();
    }

    private static NodeReach VoteOf(ConnectResponse answer, string node)
    {
        if (answer.Undecided.Contains(node))
            return NodeReach.Unknown;
        return answer.Answering.Contains(node) ? NodeReach.Reached : NodeReach.Unreachable;
    }

    private Task<UnansweredResponse> ReportAsync(PeerLink link, string[] nodes, CancellationToken stop)
    {
        UnansweredReport report = new() { Nodes = { nodes } };
        return link.CallAsync((peer, options) => peer.ReportUnansweredAsync(report, options), ReportTimeout, Time, stop);
    }

    private bool IsDue(string node) => !_checkedAt.TryGetValue(node, out long at) || Time.GetElapsedTime(at) >= CheckInterval;
}
