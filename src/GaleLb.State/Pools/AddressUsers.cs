using System.Net;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Pools;

/// <summary>Knows which services and machines have an address in one state.</summary>
/// <param name="machines">What the log does not know: the addresses of replicas and gateways, each with a description.</param>
public sealed class AddressUsers(ClusterState state, IReadOnlyDictionary<IpKey, string> machines)
{
    private ILookup<IpKey, ServiceDefinition>? _services;

    /// <summary>The services at each address. Staged ones count, because they could not be activated otherwise.</summary>
    public ILookup<IpKey, ServiceDefinition> Services => _services ??= PresentAndStaged
        .SelectMany(service => service.Addresses.Select(address => (Key: IpKey.Of(address), Service: service)))
        .ToLookup(pair => pair.Key, pair => pair.Service);

    private IEnumerable<ServiceDefinition> PresentAndStaged =>
        state.Services.Values.Select(service => service.Definition).Concat(state.Staged?.Settings.Services ?? []);

    private SortedSet<IpKey> Floating => field ??= [.. Addresses.ServiceAddresses.Floating(state).Select(IpKey.Of)];

    /// <summary>Describes a machine's address, as "the address of node 'a'"; null if no machine is known to have it.</summary>
    public string? FindMachine(IpKey address)
    {
        if (machines.GetValueOrDefault(address) is { } machine)
            return machine;
        if (state.Addresses.GetValueOrDefault(address) is { IsSource: true } source)
            return $"the source address of replica {source.Home}";
        if (Floating.Contains(address))
            return $"the floating address '{state.FindFloating(address.ToAddress())!.Name}'";
        if (NodesFrom(address).FirstOrDefault() is { Node: { } name } node && node.Address == address)
            return $"the address of node '{name}'";
        return null;
    }

    /// <summary>Whether a service has the address, or it floats.</summary>
    public bool Moves(IPAddress address) => Services.Contains(IpKey.Of(address)) || Floating.Contains(IpKey.Of(address));

    /// <summary>Returns the addresses of machines in a pool.</summary>
    public IEnumerable<IpKey> MachinesIn(AddressPool pool)
    {
        IEnumerable<IpKey> sources = state.Addresses.Where(pair => pair.Value.IsSource).Select(pair => pair.Key);
        IEnumerable<IpKey> ofReplicas = machines.Keys.Order().Concat(sources).Concat(Floating);
        IEnumerable<IpKey> ofNodes =
            pool.Ranges.SelectMany(range => NodesFrom(range.First).Select(node => node.Address).TakeWhile(range.Contains));
        return ofReplicas.Where(pool.Contains).Concat(ofNodes).Distinct();
    }

    /// <summary>Returns why a group cannot get an address that is not assigned; null if it can.</summary>
    public string? FindObstacle(IpKey address, string group)
    {
        if (FindMachine(address) is { } machine)
            return $"{address.ToAddress()} is {machine}";
        if (Services[address].FirstOrDefault(service => service.Group != group) is { } other)
            return $"{address.ToAddress()} is the address of service '{other.Name}', which is not of group '{group}'";
        return null;
    }

    /// <inheritdoc cref="FindMachine(IpKey)"/>
    public string? FindMachine(IPAddress address) => FindMachine(IpKey.Of(address));

    private IEnumerable<NodeAtAddress> NodesFrom(IpKey address)
    {
        // No node has an empty name, so the index is the complement of the first node's.
        for (int i = ~state.AddressHolders.IndexOf(new NodeAtAddress(address, "")); i < state.AddressHolders.Count; i++)
            yield return state.AddressHolders[i];
    }
}
