using GaleLb.Consensus;
using GaleLb.Executable;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Nodes;

/// <summary>Reads names in DNS and files with the addresses of nodes, and defines these nodes. Only the leader does this.</summary>
/// <param name="findObstacle">Returns why a node cannot be used; null if it can.</param>
internal sealed class SourceFollower(
    IReplica replica, ClusterMachine machine, CommandProposer orders, Func<NodeDefinition, string?> findObstacle, TimeProvider time,
    ILogger<SourceFollower> log)
    : PeriodicWork(TimeSpan.FromSeconds(1), time, log)
{
    private static readonly TimeSpan ProposalTimeout = TimeSpan.FromSeconds(2);

    /// <summary>How long to wait after a failure.</summary>
    private static readonly TimeSpan Retry = TimeSpan.FromSeconds(5);

    private readonly long _startedAt = time.GetTimestamp();
    private volatile FollowedSource[] _followed = [];

    /// <summary>What is wrong with the sources, if this replica leads.</summary>
    public IEnumerable<string> Warnings => _followed.Where(followed => followed.Problem is not null).Select(Describe);

    /// <summary>The time for one attempt at one name server. The DNS library measures it with the real clock.</summary>
    public TimeSpan DnsTimeout { get; set; } = TimeSpan.FromSeconds(1);

    private TimeSpan Now => Time.GetElapsedTime(_startedAt);

    protected override async ValueTask RoundAsync(CancellationToken stop)
    {
        FollowedSource[] before = _followed;
        if (!replica.IsLeading)
        {
            _followed = [];
            return;
        }
        _followed = [.. machine.State.Baseline.Sources.Select(
            source => before.FirstOrDefault(f => ReferenceEquals(f.Source, source)) ?? new FollowedSource(source, DnsTimeout))];
        await Task.WhenAll(_followed.Select(followed => FollowAsync(followed, stop)));
    }

    private async Task FollowAsync(FollowedSource followed, CancellationToken stop)
    {
        string? problem = followed.Problem;
        if (Now >= followed.NextAt)
            await ReadAsync(followed, stop);
        ClusterState state = machine.State;
        // New settings remove the nodes of a source that they do not have.
        if (!state.Baseline.Sources.Contains(followed.Source))
            return;
        foreach (NodeOrder order in followed.Decide(state, Now).ToArray())
        {
            using TimeLimit timeout = new(ProposalTimeout, Time, stop);
            CommandResult result = await orders.SubmitAsync(
                new CommandEnvelope(order) { Origin = $"source {followed.Source.Name}" }, timeout.Token);
            if (result.Answer is not { } answer)
                break; // The next round tries again.
            if (answer.IsOk)
                followed.Accept(order);
            else
                followed.Refuse(order, answer.Message, Now);
        }
        if (followed.Problem is not null && followed.Problem != problem)
            Log.LogWarning("{Problem}", Describe(followed));
    }

    private async Task ReadAsync(FollowedSource followed, CancellationToken stop)
    {
        try
        {
            if (await followed.Reader.ReadAsync(stop) is not { } answer)
                return;
            followed.Take(answer.Nodes, findObstacle);
            followed.NextAt = Now + answer.ValidFor;
        }
        catch (SourceException error)
        {
            followed.Fail(error.Message);
            followed.NextAt = Now + Retry;
        }
    }

    private static string Describe(FollowedSource followed) => $"nodes {followed.Source.Name}: {followed.Problem}";
}
