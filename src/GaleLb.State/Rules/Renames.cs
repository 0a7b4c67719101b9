using System.Collections.Immutable;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>The nodes and services that one change removes and adds again under other names.</summary>
/// <param name="Nodes">The new names by the former ones.</param>
/// <param name="Services">The same for services.</param>
internal sealed record Renames(ImmutableSortedDictionary<string, string> Nodes, ImmutableSortedDictionary<string, string> Services)
{
    private static readonly ImmutableSortedDictionary<string, string> NoNames =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    public static readonly Renames None = new(NoNames, NoNames);

    /// <summary>Finds the renames between two states.</summary>
    public static Renames Between(ClusterState before, ClusterState after)
    {
        return None.WithServices(ServicesOnlyIn(before, after), ServicesOnlyIn(after, before))
            .WithNodes(NodesOnlyIn(before, after), NodesOnlyIn(after, before));

        static IEnumerable<ServiceDefinition> ServicesOnlyIn(ClusterState one, ClusterState other) =>
            one.Services.Values.Where(service => other.FindService(service.Name) is null).Select(service => service.Definition);

        static IEnumerable<NodeDefinition> NodesOnlyIn(ClusterState one, ClusterState other) =>
            one.Nodes.Values.Where(node => other.FindNode(node.Name) is null).Select(node => node.Definition).OfType<NodeDefinition>();
    }

    /// <summary>Pairs services of one owner that have an address, a port and the protocol in common.</summary>
    public Renames WithServices(IEnumerable<ServiceDefinition> removed, IEnumerable<ServiceDefinition> added)
    {
        List<ServiceDefinition> free = [.. added];
        ImmutableSortedDictionary<string, string> names = NoNames;
        foreach (ServiceDefinition old in removed)
        {
            if (free.Find(next => next.Group == old.Group && ServiceCollision.Find(old, next) is not null) is not { } found)
                continue;
            free.Remove(found);
            names = names.Add(old.Name, found.Name);
        }
        return this with { Services = names };
    }

    /// <summary>Pairs nodes of one owner with the same address and port. Of several, those with the same services come first.</summary>
    public Renames WithNodes(IEnumerable<NodeDefinition> removed, IEnumerable<NodeDefinition> added)
    {
        ILookup<(string, IpKey, ushort), NodeDefinition> candidates = added.ToLookup(Endpoint);
        NodeDefinition[] leaving = [.. removed];
        HashSet<string> taken = [];
        ImmutableSortedDictionary<string, string> names = NoNames;
        Pair((old, next) => OfServices(old.Services).SequenceEqual(next.Services));
        Pair((_, _) => true);
        return this with { Nodes = names };

        void Pair(Func<NodeDefinition, NodeDefinition, bool> fits)
        {
            foreach (NodeDefinition old in leaving.Where(node => !names.ContainsKey(node.Name)))
            {
                if (candidates[Endpoint(old)].FirstOrDefault(next => !taken.Contains(next.Name) && fits(old, next)) is not { } found)
                    continue;
                taken.Add(found.Name);
                names = names.Add(old.Name, found.Name);
            }
        }

        static (string, IpKey, ushort) Endpoint(NodeDefinition node) => (node.Group, IpKey.Of(node.Address), node.Port);
    }

    public string OfNode(string name) => Nodes.GetValueOrDefault(name, name);

    public string OfService(string name) => Services.GetValueOrDefault(name, name);

    public ImmutableArray<string> OfServices(ImmutableArray<string> names) =>
        names.Any(Services.ContainsKey) ? NodeDescription.Canonical([.. names.Select(OfService)]) : names;

    /// <summary>Returns a node with its new name, and with its health under the new names of the services.</summary>
    public NodeRecord ApplyTo(NodeRecord node) => Services.IsEmpty ? node with { Name = OfNode(node.Name) } : node with
    {
        Name = OfNode(node.Name),
        NotServing = OfHealth(node.NotServing),
        DrainRequests = OfHealth(node.DrainRequests),
        Bypassed = OfHealth(node.Bypassed),
        Closed = OfHealth(node.Closed),
        SecondNotServing = OfHealth(node.SecondNotServing),
        Departures = OfDepartures(node.Departures),
    };

    /// <summary>Returns a service whose choice and slow start have the new names, counted for the nodes of the state.</summary>
    public ServiceRecord ApplyTo(ServiceRecord service, ClusterState state)
    {
        SlowStart start = service.SlowStart with
        {
            Nodes = service.SlowStart.Nodes.Values.Select(starting => starting with { Name = OfNode(starting.Name) })
                .Where(starting => state.FindNode(starting.Name) is { } node && service.HasAsRegular(node))
                .ToImmutableSortedDictionary(starting => starting.Name, starting => starting, StringComparer.Ordinal),
        };
        string? chosen = service.Chosen is null ? null : OfNode(service.Chosen);
        return (service with { Chosen = chosen, SlowStart = start.WithToken(service.Definition.SlowStartMs) }).Count(state.Nodes.Values);
    }

    public ImmutableSortedSet<Ejection> ApplyTo(ImmutableSortedSet<Ejection> ejections) =>
        [.. ejections.Select(ejection => ejection with { Node = OfNode(ejection.Node) })];

    private ImmutableArray<ServiceDeparture> OfDepartures(ImmutableArray<ServiceDeparture> departures) => departures.IsEmpty ? departures :
    [
        .. departures.Where(d => !Services.ContainsValue(d.Service)).Select(d => d with { Service = OfService(d.Service) })
            .OrderBy(d => d.Service, StringComparer.Ordinal),
    ];

    /// <summary>A node can still have results of an earlier service with the new name. They do not count.</summary>
    private ImmutableArray<string> OfHealth(ImmutableArray<string> names) => OfServices(names.RemoveAll(Services.ContainsValue));
}
