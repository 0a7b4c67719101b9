using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.DataPlane.Probes;
using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Remembers what clients have lately met at suspects, because probes can miss it. A firewall may admit only clients, and a machine sends
/// so few port unreachables that clients can get all of them. One thread adds, and any may read.
/// </summary>
internal sealed class SuspectTraffic(TimeProvider time)
{
    /// <summary>Covers two rounds of <see cref="PathWatcher"/>.</summary>
    private static readonly TimeSpan Recent = TimeSpan.FromSeconds(5);

    private readonly ConcurrentDictionary<(string Service, string Node, PortState Found), long> _seenAt = [];

    public void Add(ImmutableArray<PathHandshakes> round, ClusterState state, ForwardingTable table)
    {
        foreach (var old in _seenAt.Where(seen => time.GetElapsedTime(seen.Value) >= Recent))
            _seenAt.TryRemove(old);
        if (state.Tally.Suspect == 0)
            return;
        foreach ((ServiceRow service, string node, PathHandshakes handshakes) in TrafficRecord.Name(round, table))
        {
            if (state.FindNode(node) is not { IsSuspect: true })
                continue;
            bool isUdp = service.Protocol == Protocol.Udp;
            if ((isUdp ? handshakes.Counts.Answered : handshakes.Counts.Completed) > 0)
                _seenAt[(service.Name, node, PortState.Open)] = time.GetTimestamp();
            if (isUdp && handshakes.Counts.Refused > 0)
                _seenAt[(service.Name, node, PortState.Closed)] = time.GetTimestamp();
        }
    }

    /// <summary>Returns the result of a probe, corrected by what clients have met.</summary>
    public PortState Correct(string service, string node, PortState probed)
    {
        if (probed == PortState.Open || HaveMet(PortState.Open))
            return PortState.Open;
        return HaveMet(PortState.Closed) ? PortState.Closed : probed;

        bool HaveMet(PortState found) => _seenAt.TryGetValue((service, node, found), out long at) && time.GetElapsedTime(at) < Recent;
    }
}
