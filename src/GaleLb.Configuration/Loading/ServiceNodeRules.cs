using System.Collections.Immutable;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>
/// Warns of services and nodes of the same file that do not fit together. These are no errors, because commands can lead to them, and the
/// export of any cluster must be valid.
/// </summary>
internal static class ServiceNodeRules
{
    public static void Check(
        ImmutableArray<ServiceSection> services, ImmutableArray<NodeDefinition> nodes, ImmutableArray<NodeSource> sources)
    {
        ILookup<string, NodeDefinition> named = nodes.ToLookup(node => node.Name, StringComparer.Ordinal);
        foreach (ServiceSection service in services)
        {
            ServiceDefinition definition = service.Options;
            for (int i = 0; i < definition.Nodes.Items.Length; i++)
            {
                string name = definition.Nodes.Items[i].Name;
                if (named[name].Any(node => !node.Offers(definition.Name)))
                {
                    service.Section.Warn(ServiceKeys.Nodes, i,
                        $"node \"{name}\" has a list of services without \"{definition.Name}\"; expected the service there, or no list");
                }
                else if (!named.Contains(name) && sources.Any(source => source.Name == name))
                {
                    service.Section.Warn(ServiceKeys.Nodes, i,
                        $"the names of the nodes of \"{name}\" continue with their addresses; expected \"{name}-*\"");
                }
            }

            bool hasNodes = nodes.Any(definition.Includes) || sources.Any(source => FindsMembers(source, definition));
            if (hasNodes && definition.Scheduler.Implementation() is { UsesLoad: true } scheduler)
            {
                service.Section.Warn(ServiceKeys.Scheduler,
                    $"\"{scheduler.Name}\" has no effect on the nodes in [[nodes]], because only gale-node reports load; expected "
                    + "\"least_connections\" or \"maglev\"");
            }
        }
    }

    private static bool FindsMembers(NodeSource source, ServiceDefinition service) =>
        (source.Services.IsEmpty || source.Services.Contains(service.Name)) && service.Lists($"{source.Name}-");
}
