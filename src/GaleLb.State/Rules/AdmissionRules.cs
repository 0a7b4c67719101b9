using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>
/// Decides for which services a node may register. A service without a list of nodes accepts none while it has only static ones. Once it
/// has had a registered node, it goes on accepting them, since all of these may be replaced at one time.
/// </summary>
public static class AdmissionRules
{
    /// <summary>Returns why a node cannot register with this description; null if it can.</summary>
    public static string? FindObstacle(ClusterState state, string name, NodeDescription description)
    {
        if (state.StateVersion < StateVersions.SafeDefaults)
            return null;
        // This is the path of each heartbeat.
        if (state.FindNode(name) is { IsStatic: false } known && known.Services.SequenceEqual(description.Services))
            return null;
        NodeDefinition node = new(name, description.Address, description.Port, description.Weight, description.Services);
        ServiceRecord? closed = state.Services.Values.FirstOrDefault(service =>
            !service.TakesRegistrations && WouldJoin(service.Definition) && HasStaticNodes(state, service.Definition));
        return closed is null
            ? null
            : $"service '{closed.Name}' has only static nodes; expected nodes = [\"*\"] in that service, or a list there of its present "
                + "nodes and this one, or a list of services without it in node.toml";

        bool WouldJoin(ServiceDefinition service) => TakesUnlisted(service, name) && service.Includes(node);
    }

    /// <summary>Notes the services of a node that has registered.</summary>
    internal static void Note(Transition t, NodeRecord node)
    {
        if (t.State.StateVersion < StateVersions.SafeDefaults)
            return;
        foreach (ServiceRecord service in t.State.ServicesOf(node).Where(service => TakesUnlisted(service.Definition, node.Name)))
            Set(t, service, takes: true);
    }

    /// <summary>Follows new and changed services, a restore, and the raise of the state version.</summary>
    internal static void Follow(Transition t)
    {
        bool mayDiffer = t.HasChangedServices || t.Command is RestoreState || t.Before.StateVersion != t.State.StateVersion;
        if (!mayDiffer || t.State.StateVersion < StateVersions.SafeDefaults)
            return;
        NodeRecord[] registered = [.. t.State.Nodes.Values.Where(node => !node.IsStatic)];
        foreach (ServiceRecord service in t.State.Services.Values)
        {
            if (!service.Definition.Nodes.IsEmpty)
                Set(t, service, takes: false);
            else if (!service.TakesRegistrations)
                Set(t, service, registered.Any(node => service.Definition.Includes(node) && TakesUnlisted(service.Definition, node.Name)));
        }
    }

    /// <summary>Whether a node would be a member without being named by the service.</summary>
    private static bool TakesUnlisted(ServiceDefinition service, string node) => service.Nodes.IsEmpty && service.BackupIndexOf(node) < 0;

    /// <summary>A static backup node, such as a maintenance page, says nothing about the regular ones.</summary>
    private static bool HasStaticNodes(ClusterState state, ServiceDefinition service)
    {
        return state.Nodes.Values.Any(IsRegular) || state.OwnedSources.Any(owned => Supplies(owned.Group, owned.Source));

        bool IsRegular(NodeRecord node) => node.IsStatic && service.Includes(node) && TakesUnlisted(service, node.Name);

        bool Supplies(string group, NodeSource source) =>
            source.Offers(service.Name) && service.OwnersMatch(group, source.Services) && TakesUnlisted(service, $"{source.Name}-");
    }

    private static void Set(Transition t, ServiceRecord service, bool takes)
    {
        if (service.TakesRegistrations != takes)
            t.State = t.State with { Services = t.State.Services.SetItem(service.Name, service with { TakesRegistrations = takes }) };
    }
}
