using GaleLb.Api;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>The open connections through all replicas that have answered, by node.</summary>
/// <param name="Tracked">Those of L4.</param>
/// <param name="Direct">The TCP connections of L2 and L3.</param>
internal sealed record NodeCounts(
    IReadOnlyDictionary<string, long> Tracked, IReadOnlyDictionary<string, long> Direct, IReadOnlyList<ReplicaConnectionsDocument> Replicas)
{
    public static NodeCounts Sum(ReplicaAnswer<ConnectionCounts>[] answers) => new(
        ClusterConnections.Sum(answers, counts => counts.Nodes), ClusterConnections.Sum(answers, counts => counts.DirectNodes),
        [.. answers.Select(ClusterConnections.Describe)]);

    public long Of(string node) => Tracked.GetValueOrDefault(node) + Direct.GetValueOrDefault(node);
}

/// <summary>Counts the open connections of all nodes. A count reads the tables of all replicas, so requests share it.</summary>
internal sealed class NodeConnections(
    ClusterConnections connections, IStateSource store, Func<Dictionary<MemberId, ReplicaProgress>> progress, TimeProvider time)
{
    /// <summary>The time from the end of one count to the start of the next, at least.</summary>
    public static readonly TimeSpan Rest = TimeSpan.FromSeconds(1);

    /// <summary>After a slow count, the rest is this many times its duration. So counts take at most a fifth of the time.</summary>
    public const int RestFactor = 4;

    /// <summary>A replica that hangs must leave time for the rest of the request.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(1500);

    private readonly Lock _gate = new();
    private Task<NodeCounts>? _last;
    private long _ended;
    private TimeSpan _rest;

    /// <summary>Whether the connections of a service are among <see cref="NodeCounts.Direct"/>.</summary>
    public static bool IsDirect(ServiceRecord service) =>
        service.Definition is { Forwarding: not ForwardingMode.L4, Protocol: Protocol.Tcp };

    public async Task<NodeCounts> CountAsync(CancellationToken cancellation)
    {
        Task<NodeCounts> counting;
        lock (_gate)
        {
            if (_last is null || (_last.IsCompleted && time.GetElapsedTime(_ended) >= _rest))
                _last = AskAsync();
            counting = _last;
        }

        return await counting.WaitAsync(cancellation);
    }

    private static ReplicaConnectionsDocument With(ReplicaConnectionsDocument replica, ReplicaProgress progress, DateTimeOffset at) =>
        replica with { KernelIndex = progress.KernelIndex?.Value, Witness = progress.IsWitness ? true : null, CountedAt = at };

    private async Task<NodeCounts> AskAsync()
    {
        (long started, DateTimeOffset at) = (time.GetTimestamp(), time.GetUtcNow());
        try
        {
            bool hasDirect = store.State.Services.Values.Any(IsDirect);
            // Read first: a replica that applies a drain during the count may have opened connections that the count lacks.
            Dictionary<MemberId, ReplicaProgress> before = progress();
            ReplicaAnswer<ConnectionCounts>[] answers =
                await connections.CountAsync(new ConnectionQuery { WithDirect = hasDirect }, Timeout, CancellationToken.None);
            NodeCounts counts = NodeCounts.Sum(answers);
            return counts with
            {
                Replicas = [.. counts.Replicas.Zip(answers, (one, answer) => With(one, before.GetValueOrDefault(answer.Replica.Id), at))],
            };
        }
        finally
        {
            _ended = time.GetTimestamp();
            _rest = TimeSpan.FromTicks(Math.Max(Rest.Ticks, time.GetElapsedTime(started, _ended).Ticks * RestFactor));
        }
    }
}
