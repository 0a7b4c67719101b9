using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.DataPlane.Probes;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Remembers what clients have lately met at suspects, because probes can miss it. A firewall may admit only clients, and a machine sends
/// so few port unreachables that clients can get all of them. One thread adds, and any may read.
/// </summary>
internal sealed class SuspectTraffic(TimeProvider time)
{
    /// <summary>Covers two rounds of <see cref="PathWatcher"/>.</summary>
    private static readonly TimeSpan Recent = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<(string Service, string Node, LogTime? SuspectSince, PortState Found), long> _seenAt = [];

    /// <summary>The state at the end of the last round.</summary>
    private ClusterState _last = ClusterState.Empty;

    public void Add(ImmutableArray<PathHandshakes> round, ClusterState state, ForwardingTable table)
    {
        foreach (var old in _seenAt.Where(seen => time.GetElapsedTime(seen.Value) >= Recent))
            _seenAt.TryRemove(old);
        ClusterState before = _last;
        _last = state;
        if (state.Tally.Suspect == 0)
            return;
        foreach ((ServiceRow service, string node, PathHandshakes handshakes) in TrafficRecord.Name(round, table))
        {
            // The round in which a node became suspect also has clients from before its failure.
            if (state.FindNode(node)?.SuspectSince is not { } since || before.FindNode(node)?.SuspectSince != since)
                continue;
            bool isUdp = service.Protocol == Protocol.Udp;
            if ((isUdp ? handshakes.Counts.Answered : handshakes.Counts.Completed) > 0)
                _seenAt[(service.Name, node, since, PortState.Open)] = time.GetTimestamp();
            if (isUdp && handshakes.Counts.Refused > 0)
                _seenAt[(service.Name, node, since, PortState.Closed)] = time.GetTimestamp();
        }
    }

    /// <summary>Returns the result of a probe, corrected by what clients have met.</summary>
    public PortState Correct(string service, NodeRecord node, PortState probed)
    {
        if (probed == PortState.Open || HaveMet(PortState.Open))
            return PortState.Open;
        return HaveMet(PortState.Closed) ? PortState.Closed : probed;

        bool HaveMet(PortState found) =>
            _seenAt.TryGetValue((service, node.Name, node.SuspectSince, found), out long at) && time.GetElapsedTime(at) < Recent;
    }
}
