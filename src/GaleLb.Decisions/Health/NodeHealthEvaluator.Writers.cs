using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

// Keeps the writers of the scheduler first through a silence of all nodes. Nodes time out and return one after the other, and that order
// does not show that another one works better.
public sealed partial class NodeHealthEvaluator
{
    private TimeSpan HalfTimeout => TimeSpan.FromTicks(Timeout.Ticks / 2);

    private IEnumerable<ServiceRecord> ServicesWithWriter =>
        _state.Services.Values.Where(service => service is { Definition.Scheduler: Scheduler.First, Chosen: not null });

    private bool IsWriter(NodeRecord node) => ServicesWithWriter.Any(service => service.Chosen == node.Name);

    /// <summary>Whether no other node in the rings was heard lately, and some of them have yet to time out.</summary>
    private bool AreOthersTimingOut(NodeRecord writer, TimeSpan now)
    {
        IEnumerable<NodeRecord> others = _state.Nodes.Values.Where(other => other.InRing && other.Name != writer.Name);
        return others.All(other => SilenceOf(other) >= HalfTimeout)
            && others.Any(other => !other.IsSuspect && (SilenceOf(other) < Timeout || !IsWriter(other)));

        TimeSpan? SilenceOf(NodeRecord node) => now - _trackers[node.Name].Find(node.Instance)?.HeardAt;
    }

    /// <summary>Whether a suspect has only just returned, and would take over from a suspect writer.</summary>
    private bool AwaitsWriter(NodeRecord suspect, NodeInstance process, TimeSpan now) =>
        now - process.ReturnedAt < HalfTimeout && !IsWriter(suspect)
        && ServicesWithWriter.Any(service => service.CanServe(suspect) && _state.Nodes[service.Chosen!].IsSuspect);
}
