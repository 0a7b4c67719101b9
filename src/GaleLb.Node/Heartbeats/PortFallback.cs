using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using Grpc.Core;

namespace GaleLb.Node.Heartbeats;

/// <summary>
/// Adds the default port to replicas that are listed with port 8082, until a replica answers on 8082. The project's original node.toml
/// names that port, although the replicas of its lb.toml listen on the default one.
/// </summary>
internal sealed class PortFallback
{
    private const ushort SamplePort = 8082;

    private readonly Action<string> _warn;
    private readonly ushort _from, _to;
    private bool _hasWarnedOfAttempt, _hasWarnedOfAnswer;

    public PortFallback(
        IReadOnlyList<LoadBalancerAddress> listed, Action<string> warn, ushort from = SamplePort,
        ushort to = LoadBalancerAddress.DefaultPort)
    {
        (_warn, _from, _to, ListedCount) = (warn, from, to, listed.Count);
        Addresses = [.. listed, .. listed.Where(one => one.Port == from).Select(one => one with { Port = to }).Except(listed)];
    }

    /// <summary>The listed addresses, followed by the added ones.</summary>
    public ImmutableArray<LoadBalancerAddress> Addresses { get; }

    public int ListedCount { get; }

    /// <summary>Whether a failed call has reached a replica, such as one that has no leader yet or refuses the token.</summary>
    public static bool IsFromReplica(Status status) => status is
    {
        DebugException: null,
        StatusCode: StatusCode.Unavailable or StatusCode.Unauthenticated or StatusCode.PermissionDenied or StatusCode.ResourceExhausted,
    };

    /// <summary>Whether an answer from this address shows that the listed port is right.</summary>
    public bool IsEndedBy(int index) => Addresses[index].Port == _from;

    public void NoteAttempt(int index)
    {
        if (index < ListedCount || _hasWarnedOfAttempt)
            return;
        _hasWarnedOfAttempt = true;
        _warn($"warning: no replica has answered on port {_from}, so this node also tries the default node_port, {_to}");
    }

    public void NoteUse(int index)
    {
        if (index < ListedCount || _hasWarnedOfAnswer)
            return;
        _hasWarnedOfAnswer = true;
        _warn($"warning: this node uses {Addresses[index]}, but load_balancer.addresses names port {_from}. Write port = {_to} there. "
            + "If that replica belongs to another cluster, start the right ones and restart gale-node.");
    }
}
