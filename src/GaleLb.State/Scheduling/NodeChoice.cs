using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Scheduling;

/// <summary>
/// Selects the one node of a service with the scheduler <c>first</c>, or its one backup node. The rules run once for each entry, so
/// that a batch changes the choice at most once.
/// </summary>
internal static class NodeChoice
{
    /// <summary>Returns the node to use; null if the service needs none or has none.</summary>
    /// <param name="nodes">All nodes, in the order of their names.</param>
    public static NodeRecord? Of(ServiceRecord service, IEnumerable<NodeRecord> nodes, uint stateVersion)
    {
        ServiceDefinition definition = service.Definition;
        if (definition.Scheduler != Scheduler.First)
        {
            return definition.BackupUse == BackupUse.First && service.IsOnBackup
                ? nodes.Where(service.HasAsBackup).MinBy(node => (node.IsSuspect, definition.BackupIndexOf(node.Name)))
                : null;
        }

        NodeRecord[] members = [.. nodes.Where(service.Includes)];
        if (members.Where(service.CanServe).MinBy(node => (Standing(service, node), Position(definition, node))) is not { } best)
            return null;
        // At a start, all nodes are checked at once. The one that happens to pass first must not become the writer.
        if (service.Chosen is null)
            return members.Any(node => IsAboutToServe(service, node) && Precedes(definition, node, best)) ? null : best;
        NodeRecord? present = Array.Find(members, node => node.Name == service.Chosen && service.CanServe(node));
        if (present is null)
            return best;
        // A failure of all nodes may be that of the leader, so it is no reason for a change either.
        bool mayStay = !definition.FailsBackIn(stateVersion) || present.IsSuspect;
        return mayStay && Standing(service, present) == Standing(service, best) ? present : best;
    }

    /// <summary>Healthy nodes come first, and among these the regular ones, then backup nodes, then those that ask for a drain.</summary>
    private static (bool IsSuspect, int Group) Standing(ServiceRecord service, NodeRecord node)
    {
        if (service.HasAsRegular(node))
            return (node.IsSuspect, Group: 0);
        if (service.HasAsBackup(node))
            return (node.IsSuspect, Group: 1);
        return (node.IsSuspect, Group: 2);
    }

    private static (int Backup, int Listed) Position(ServiceDefinition definition, NodeRecord node) =>
        (definition.BackupIndexOf(node.Name), definition.Nodes.IndexOf(node.Name));

    private static bool Precedes(ServiceDefinition definition, NodeRecord node, NodeRecord other) =>
        Position(definition, node).CompareTo(Position(definition, other)) is var order
        && (order == 0 ? string.CompareOrdinal(node.Name, other.Name) : order) < 0;

    private static bool IsAboutToServe(ServiceRecord service, NodeRecord node) =>
        node.Phase == NodePhase.Probing && service.CanServe(node with { Phase = NodePhase.Routable }) && node.Passes(service.Name);
}
