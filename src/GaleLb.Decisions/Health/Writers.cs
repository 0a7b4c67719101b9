using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Decisions.Health;

/// <summary>
/// Keeps the writers of the scheduler first through a silence of all nodes. Nodes time out and return one after the other, and that order
/// does not show that another one works better.
/// </summary>
internal sealed class Writers(LeaderView view)
{
    private IEnumerable<ServiceRecord> ServicesWithWriter =>
        view.State.Services.Values.Where(service => service is { Definition.Scheduler: Scheduler.First, Chosen: not null });

    public bool IsWriter(NodeRecord node) => ServicesWithWriter.Any(service => service.Chosen == node.Name);

    /// <summary>Whether no other node in the rings was heard lately, and some of them have yet to time out.</summary>
    public bool AreOthersTimingOut(NodeRecord writer, TimeSpan now)
    {
        IEnumerable<NodeRecord> others = view.State.Nodes.Values.Where(other => other.InRing && other.Name != writer.Name);
        return others.All(other => SilenceOf(other) >= view.HalfTimeout)
            && others.Any(other => !other.IsSuspect && (SilenceOf(other) < view.Timeout || !IsWriter(other)));

        TimeSpan? SilenceOf(NodeRecord node) => now - view.ProcessOf(node)?.HeardAt;
    }

    /// <summary>Whether a suspect has only just returned, and would take over from a suspect writer.</summary>
    public bool AwaitsWriter(NodeRecord suspect, NodeInstance process, TimeSpan now) =>
        now - process.ReturnedAt < view.HalfTimeout && !IsWriter(suspect)
        && ServicesWithWriter.Any(service => service.CanServe(suspect) && view.State.Nodes[service.Chosen!].IsSuspect);
}
