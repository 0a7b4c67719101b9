using System.Collections.Immutable;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

// Finds out where failed nodes that are still in use accept connections. A failed check does not tell: it may use another port.
public sealed partial class NodeHealthEvaluator
{
    /// <summary>Such a node may stay for days, and a firewall may count its probes.</summary>
    private static readonly TimeSpan PortsPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Returns the nodes whose ports the replicas should try, beginning with those that have waited longest.</summary>
    public ImmutableArray<NodeRecord> FindPortsToProbe(TimeSpan now)
    {
        if (_state.Tally is { Suspect: 0, Failing: 0 })
            return [];
        return [.. _state.Nodes.Values.Where(IsDue).OrderBy(record => _trackers[record.Name].Ports?.At)];

        bool IsDue(NodeRecord record)
        {
            ServiceRecord[] services = [.. ProbedServices.InUseDespiteFailure(_state, record)];
            if (services.Length == 0)
                return false;
            // The first port that opens ends an outage.
            if (Array.Exists(services, service => service.Ring is null))
                return true;
            if (record.IsSpared && _trackers[record.Name].SparedPorts is { IsInDoubt: true })
                return true;
            return _trackers[record.Name].Ports is not { } last || last.Seen != record.LastChange || now - last.At >= PortsPeriod;
        }
    }

    /// <summary>Records the result for a node of <see cref="FindPortsToProbe"/>. It has no effect if the node has changed since.</summary>
    /// <param name="closed">The services at whose ports a majority got no connection, and no replica got one.</param>
    /// <param name="reach">Whether a replica has found any port open.</param>
    public void ProbedPorts(NodeRecord record, IEnumerable<string> closed, NodeReach reach, TimeSpan now)
    {
        if (_trackers.GetValueOrDefault(record.Name) is not { } tracker)
            return;
        ImmutableArray<string> ordered = NodeDescription.Canonical([.. closed]);
        tracker.Ports = (record.LastChange, ordered, now);
        if (reach != NodeReach.Unknown)
            NoteSparedPorts(tracker, record, ordered, reach == NodeReach.Reached, now);
        Enqueue(tracker);
    }

    private NodeClosedPorts? DecideClosedPorts(NodeHealthTracker tracker, NodeRecord record)
    {
        if (tracker.Ports is not { } found || found.Seen != record.LastChange)
            return null;
        ImmutableArray<string> closed =
            [.. found.Closed.Intersect(ProbedServices.InUseDespiteFailure(_state, record).Select(service => service.Name))];
        return closed.SequenceEqual(record.Closed) ? null : new NodeClosedPorts(record.Name, record.LastChange, closed);
    }
}
