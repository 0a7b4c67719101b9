using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Finds out where failed nodes that are still in use accept connections. A failed check does not tell: it may use another port.
/// </summary>
internal sealed class PortProbes(LeaderView view, SparedNodes spared)
{
    /// <summary>Such a node may stay for days, and a firewall may count its probes.</summary>
    private static readonly TimeSpan PortsPeriod = TimeSpan.FromSeconds(10);

    /// <summary>Returns the nodes whose ports the replicas should try, beginning with those that have waited longest.</summary>
    public ImmutableArray<NodeRecord> FindPortsToProbe(TimeSpan now)
    {
        if (view.State.Tally is { Suspect: 0, Failing: 0 })
            return [];
        return [.. view.State.Nodes.Values.Where(IsDue).OrderBy(record => view[record.Name].Ports?.At)];

        bool IsDue(NodeRecord record)
        {
            ServiceRecord[] services = [.. ProbedServices.InUseDespiteFailure(view.State, record)];
            if (services.Length == 0)
                return false;
            // The first port that opens ends an outage.
            if (Array.Exists(services, service => service.Ring is null))
                return true;
            if (record.IsSpared && view[record.Name].SparedPorts is { IsInDoubt: true })
                return true;
            return view[record.Name].Ports is not { } last || last.Seen != record.LastChange || now - last.At >= PortsPeriod;
        }
    }

    /// <summary>Records the result for a node of <see cref="FindPortsToProbe"/>. It has no effect if the node has changed since.</summary>
    /// <param name="closed">The services at whose ports a majority got no connection, and no replica got one.</param>
    /// <param name="reach">Whether a replica has found any port open.</param>
    public void ProbedPorts(NodeRecord record, IEnumerable<string> closed, NodeReach reach, TimeSpan now)
    {
        if (view.Find(record.Name) is not { } tracker)
            return;
        ImmutableArray<string> ordered = NodeDescription.Canonical([.. closed]);
        tracker.Ports = (record.LastChange, ordered, now);
        if (reach != NodeReach.Unknown)
            spared.NotePorts(tracker, record, ordered, reach == NodeReach.Reached, now);
        view.Enqueue(tracker);
    }

    public NodeClosedPorts? DecideClosedPorts(NodeHealthTracker tracker, NodeRecord record)
    {
        if (tracker.Ports is not { } found || found.Seen != record.LastChange)
            return null;
        ImmutableArray<string> closed =
            [.. found.Closed.Intersect(ProbedServices.InUseDespiteFailure(view.State, record).Select(service => service.Name))];
        return closed.SequenceEqual(record.Closed) ? null : new NodeClosedPorts(record.Name, record.LastChange, closed);
    }
}
