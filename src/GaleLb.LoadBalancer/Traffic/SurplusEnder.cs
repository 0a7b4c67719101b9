using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Log;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Traffic;

/// <summary>The connections of a service at one moment.</summary>
/// <param name="Replicas">What each replica has counted.</param>
/// <param name="Obstacle">Why none may be ended; null if they may.</param>
internal sealed record SurplusCount(NodeShare[] Nodes, ReplicaAnswer<ConnectionCounts>[] Replicas, string? Obstacle)
{
    public static SurplusCount Refusing(string obstacle) => new([], [], obstacle);
}

/// <summary>The connections that have been ended, by node and by replica.</summary>
internal sealed class EndedSurplus
{
    public Dictionary<string, long> Nodes { get; } = new(StringComparer.Ordinal);

    public Dictionary<MemberId, long> Replicas { get; } = [];

    /// <summary>Why the rest was not ended; null if nothing was in the way.</summary>
    public string? Stopped { get; set; }
}

/// <summary>
/// Ends the connections that nodes have above their share, in steps. Each step counts again, and needs all replicas and all nodes of the
/// first count. No node loses more than its surplus of that count, whatever its clients do.
/// </summary>
internal sealed class SurplusEnder(Func<ClusterState> readState, ClusterConnections connections, TimeProvider time, ILogger log)
{
    /// <summary>Each step reads the flow tables of all replicas twice.</summary>
    private static readonly TimeSpan PauseMin = TimeSpan.FromSeconds(1);

    /// <param name="origin">Who has asked for it, for the log.</param>
    /// <param name="cancellation">Stops it before the next step.</param>
    public async Task<EndedSurplus> EndAsync(
        string service, SurplusCount plan, TimeSpan over, string origin, CancellationToken cancellation)
    {
        long planned = plan.Nodes.Sum(node => node.Surplus);
        EndedSurplus ended = new();
        if (planned == 0)
            return ended;
        log.LogInformation("Ending up to {Count} surplus connections of service {Service} for {Origin}", planned, service, origin);
        long steps = Math.Clamp((long)(over / PauseMin), 1, planned);
        try
        {
            for (long step = 1; ; step++)
            {
                long began = time.GetTimestamp(), due = (planned * step / steps) - (planned * (step - 1) / steps);
                if (!await StepAsync(service, plan, due, ended, cancellation) || step == steps)
                    break;
                // A slow step makes the whole take longer. To catch up would end more connections at once.
                TimeSpan pause = (over / steps) - time.GetElapsedTime(began);
                await Task.Delay(pause > TimeSpan.Zero ? pause : TimeSpan.Zero, time, cancellation);
            }
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            ended.Stopped = "the request was cancelled";
        }

        log.LogInformation(
            "Ended {Count} surplus connections of service {Service} for {Origin}{Stopped}", ended.Nodes.Values.Sum(), service, origin,
            ended.Stopped is null ? "" : $", and stopped because {ended.Stopped}");
        return ended;
    }

    /// <summary>Returns whether there may be more to end.</summary>
    private async Task<bool> StepAsync(string service, SurplusCount plan, long due, EndedSurplus ended, CancellationToken cancellation)
    {
        SurplusCount count = await CountAsync(service, cancellation);
        Dictionary<string, NodeShare> now = count.Nodes.ToDictionary(node => node.Node, StringComparer.Ordinal);
        NodeShare? lost = Array.Find(plan.Nodes, node => !now.ContainsKey(node.Node));
        ended.Stopped = count.Obstacle ?? (lost is null ? null : $"node {lost.Node} no longer gets new connections");
        if (ended.Stopped is not null)
            return false;

        // Clients that have not reconnected yet lower all shares, so the present surplus alone would be too much.
        Dictionary<string, long> ofNodes = TakeFromLargest(
            due, plan.Nodes.Select(n => (n.Node, Math.Min(n.Surplus - ended.Nodes.GetValueOrDefault(n.Node), now[n.Node].Surplus))));
        if (ofNodes.Count == 0)
            return false;
        Dictionary<MemberId, ConnectionQuotas> quotas = Divide(service, ofNodes, count.Replicas);
        cancellation.ThrowIfCancellationRequested();
        ReplicaAnswer<ConnectionCounts>[] answers = await connections.EndOldestAsync(id => quotas.GetValueOrDefault(id) ?? new());
        foreach ((string node, long more) in ClusterConnections.Sum(answers, counts => counts.Nodes))
            ended.Nodes[node] = ended.Nodes.GetValueOrDefault(node) + more;
        foreach ((Member replica, ConnectionCounts? counts, _) in answers)
            ended.Replicas[replica.Id] = ended.Replicas.GetValueOrDefault(replica.Id) + (long)(counts?.Total ?? 0);
        ended.Stopped = FindMissing(answers);
        return ended.Stopped is null;
    }

    /// <summary>Finds the surplus of each node. This ends nothing.</summary>
    public async Task<SurplusCount> CountAsync(string name, CancellationToken cancellation)
    {
        ReplicaAnswer<ConnectionCounts>[] answers = await connections.CountAsync(new ConnectionQuery { Service = name }, cancellation);
        ClusterState state = readState();
        if (state.FindService(name) is not ServiceRecord service)
            return SurplusCount.Refusing($"service {name} has been removed");
        if ((NodeShares.FindObstacle(state, service) ?? FindMissing(answers)) is { } obstacle)
            return SurplusCount.Refusing(obstacle);
        return new SurplusCount(NodeShares.Of(state, service, ClusterConnections.Sum(answers, counts => counts.Nodes)), answers, null);
    }

    private static string? FindMissing(ReplicaAnswer<ConnectionCounts>[] answers) =>
        Array.Find(answers, one => one.Missing is not null) is { } one ? $"replica {one.Replica.Address} {one.Missing}" : null;

    /// <summary>Each replica gets a request, also an empty one, so that its connection log has the reason for the ends.</summary>
    private static Dictionary<MemberId, ConnectionQuotas> Divide(
        string service, Dictionary<string, long> ofNodes, ReplicaAnswer<ConnectionCounts>[] replicas)
    {
        Dictionary<MemberId, ConnectionQuotas> quotas =
            replicas.ToDictionary(one => one.Replica.Id, _ => new ConnectionQuotas { Service = service });
        foreach ((string node, long count) in ofNodes)
        {
            IEnumerable<(MemberId, long)> open = replicas.Select(one => (one.Replica.Id, (long)one.Answer!.Nodes.GetValueOrDefault(node)));
            foreach ((MemberId replica, long part) in TakeFromLargest(count, open))
                quotas[replica].Nodes[node] = (ulong)part;
        }

        return quotas;
    }

    /// <summary>Takes up to so many, each from the key that has most left. Returns how many each key has given.</summary>
    private static Dictionary<T, long> TakeFromLargest<T>(long count, IEnumerable<(T Key, long Has)> amounts)
        where T : notnull
    {
        PriorityQueue<T, long> left = new(amounts, Comparer<long>.Create((a, b) => b.CompareTo(a)));
        Dictionary<T, long> taken = [];
        for (long i = 0; i < count && left.TryPeek(out T? key, out long has) && has > 0; i++)
        {
            taken[key] = taken.GetValueOrDefault(key) + 1;
            left.DequeueEnqueue(key, has - 1);
        }

        return taken;
    }
}
