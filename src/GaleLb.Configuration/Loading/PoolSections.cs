using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[pools]]</c> sections, and checks that they have no address twice and none of a machine.</summary>
internal static class PoolSections
{
    /// <returns>The pools that are complete. For the others, errors were already reported.</returns>
    public static ImmutableArray<AddressPool> Read(
        IEnumerable<SectionValues> all, ImmutableArray<NodeDefinition> nodes, SectionValues quorum, SectionValues dataPlane)
    {
        SectionValues[] sections = [.. all.Where(section => section.IsGiven(PoolKeys.Name) && section.IsGiven(PoolKeys.Addresses))];
        ImmutableArray<AddressPool> pools = [.. sections.Select(section => section.Get(PoolKeys.All))];
        if (pools.Length > AddressPool.PoolsMax)
        {
            sections[AddressPool.PoolsMax].Error(PoolKeys.Name, $"there are {pools.Length} pools; expected at most {AddressPool.PoolsMax}");
            return [];
        }

        Dictionary<string, SectionValues> names = new(StringComparer.Ordinal);
        foreach ((SectionValues section, AddressPool pool) in sections.Zip(pools))
        {
            if (!names.TryAdd(pool.Name, section))
            {
                int line = names[pool.Name].PositionOf(PoolKeys.Name).Line;
                section.Error(PoolKeys.Name, $"\"{pool.Name}\" is already the name of the pool on line {line}; expected every name once");
            }

            if (pool.Namespaces.Length > AddressPool.NamespacesMax)
            {
                section.Error(PoolKeys.Namespaces, $"has {pool.Namespaces.Length} items; expected at most {AddressPool.NamespacesMax}");
            }

            if (pool.Ranges.Length > AddressPool.RangesMax)
            {
                section.Error(PoolKeys.Addresses, $"has {pool.Ranges.Length} items; expected at most {AddressPool.RangesMax}");
                continue;
            }

            for (int item = 0; item < pool.Ranges.Length; item++)
            {
                CheckMachines(section, item, pool.Ranges[item], nodes, quorum, dataPlane);
            }
        }

        if (AddressPool.FindOverlap(pools) is { } overlap)
        {
            sections[overlap.Pool].Error(PoolKeys.Addresses, overlap.Item, overlap.Message);
        }

        return pools;
    }

    private static void CheckMachines(
        SectionValues section, int item, AddressRange range, ImmutableArray<NodeDefinition> nodes, SectionValues quorum,
        SectionValues dataPlane)
    {
        const string expected = "expected only addresses that no machine has";
        if (quorum.Get(LoadBalancerSchema.Quorum.Addresses).FirstOrDefault(replica => Has(replica.Ip)) is { } own)
        {
            section.Error(PoolKeys.Addresses, item,
                $"{own.Ip} is a replica's own address ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)}); {expected}");
        }
        else if (dataPlane.Get(LoadBalancerSchema.DataPlane.SourceAddresses).FirstOrDefault(Has) is { } source)
        {
            section.Error(PoolKeys.Addresses, item,
                $"{source} is a source address ({dataPlane.PathOf(LoadBalancerSchema.DataPlane.SourceAddresses)}); {expected}");
        }
        else if (quorum.Get(LoadBalancerSchema.Quorum.Addresses).SelectMany(r => r.SourceAddresses).FirstOrDefault(Has) is { } listed)
        {
            section.Error(PoolKeys.Addresses, item,
                $"{listed} is a source address ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)}); {expected}");
        }
        else if (nodes.FirstOrDefault(node => node.Addresses.Any(Has)) is { } node)
        {
            // No error, because an export has such a node if a command has added it after the pool.
            section.Warn(PoolKeys.Addresses, item,
                $"{node.Addresses.First(Has)} is the address of node \"{node.Name}\", so it is never assigned; {expected}");
        }

        bool Has(IPAddress address) => range.Contains(IpKey.Of(address));
    }
}
