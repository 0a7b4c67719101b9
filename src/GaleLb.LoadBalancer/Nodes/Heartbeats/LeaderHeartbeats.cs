using System.Collections.Frozen;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// Shows the same heartbeats on every replica: those that the leader has evaluated. A follower receives only some of them, and reads the
/// others from the leader.
/// </summary>
internal sealed class LeaderHeartbeats(IReplica replica, PeerNetwork network, HeartbeatRegistry registry, TimeProvider time)
{
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Requests within this time share one answer of the leader.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    /// <summary>An older answer says nothing about healthy nodes.</summary>
    private static readonly TimeSpan AgeMax = TimeSpan.FromSeconds(5);

    private volatile Answer? _last;

    /// <summary>
    /// Reads the heartbeats from the leader, if this replica follows. Without an answer, <see cref="Of"/> uses what this replica knows.
    /// </summary>
    public async ValueTask RefreshAsync(CancellationToken cancellation)
    {
        MemberId leader = replica.Status.Leader;
        if (replica.IsLeading)
            return;
        if (_last is { } last && last.Leader == leader && time.GetElapsedTime(last.At) < Interval)
            return;
        if (network.LinkIfReachable(leader) is not { } link)
            return;
        try
        {
            HeartbeatList list = await link.CallAsync(
                (peer, options) => peer.ListHeartbeatsAsync(new HeartbeatListRequest(), options), ReadTimeout, time, cancellation);
            _last = new Answer(leader, time.GetTimestamp(), list.Nodes.ToFrozenDictionary(node => node.Node, StringComparer.Ordinal));
        }
        catch (RpcException)
        {
            // The leader has just failed.
        }
    }

    public NodeLiveness Of(string node)
    {
        if (replica.IsLeading || _last is not { } last || last.Leader != replica.Status.Leader)
            return registry.Liveness(node);
        TimeSpan since = time.GetElapsedTime(last.At);
        // A new leader has not received a heartbeat of each node yet.
        if (since > AgeMax || !last.Nodes.TryGetValue(node, out NodeHeartbeats? heartbeats) || !heartbeats.HasAgeMs)
            return registry.Liveness(node);
        return new NodeLiveness(
            heartbeats.Passes, (long)(heartbeats.AgeMs + since.TotalMilliseconds),
            heartbeats.Replica.Length > 0 ? heartbeats.Replica : null, heartbeats.CheckFailure,
            heartbeats.HasMayBeOtherRole ? heartbeats.MayBeOtherRole : null);
    }

    private sealed record Answer(MemberId Leader, long At, FrozenDictionary<string, NodeHeartbeats> Nodes);
}
