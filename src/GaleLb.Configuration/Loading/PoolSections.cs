using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Schema;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using Keys = GaleLb.Configuration.Schema.LoadBalancerSchema.Pools;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[pools]]</c> sections, and checks that they have no address twice and none of a machine.</summary>
internal static class PoolSections
{
    /// <returns>The pools that are complete. For the others, errors were already reported.</returns>
    public static ImmutableArray<AddressPool> Read(
        IEnumerable<SectionValues> all, ImmutableArray<NodeDefinition> nodes, SectionValues quorum, SectionValues dataPlane)
    {
        SectionValues[] sections = [.. all.Where(section => section.IsGiven(Keys.Name) && section.IsGiven(Keys.Addresses))];
        ImmutableArray<AddressPool> pools = [.. sections.Select(ReadPool)];
        if (pools.Length > AddressPool.PoolsMax)
        {
            sections[AddressPool.PoolsMax].Error(Keys.Name, $"there are {pools.Length} pools; expected at most {AddressPool.PoolsMax}");
            return [];
        }

        Dictionary<string, SectionValues> names = new(StringComparer.Ordinal);
        foreach ((SectionValues section, AddressPool pool) in sections.Zip(pools))
        {
            if (!names.TryAdd(pool.Name, section))
            {
                int line = names[pool.Name].PositionOf(Keys.Name).Line;
                section.Error(Keys.Name, $"\"{pool.Name}\" is already the name of the pool on line {line}; expected every name once");
            }

            if (pool.Namespaces.Length > AddressPool.NamespacesMax)
            {
                section.Error(Keys.Namespaces, $"has {pool.Namespaces.Length} items; expected at most {AddressPool.NamespacesMax}");
            }

            if (pool.Ranges.Length > AddressPool.RangesMax)
            {
                section.Error(Keys.Addresses, $"has {pool.Ranges.Length} items; expected at most {AddressPool.RangesMax}");
                continue;
            }

            for (int item = 0; item < pool.Ranges.Length; item++)
            {
                CheckMachines(section, item, nodes, quorum, dataPlane);
            }
        }

        if (AddressPool.FindOverlap(pools) is { } overlap)
        {
            sections[overlap.Pool].Error(Keys.Addresses, overlap.Item, overlap.Message);
        }

        return pools;
    }

    private static AddressPool ReadPool(SectionValues section) => new(section.Get(Keys.Name), section.Get(Keys.Addresses))
    {
        AutoAssign = section.Get(Keys.AutoAssign),
        Namespaces = section.Get(Keys.Namespaces),
    };

    private static void CheckMachines(
        SectionValues section, int item, ImmutableArray<NodeDefinition> nodes, SectionValues quorum, SectionValues dataPlane)
    {
        const string expected = "expected only addresses that no machine has";
        AddressRange range = section.Get(Keys.Addresses)[item];
        if (quorum.Get(LoadBalancerSchema.Quorum.Addresses).FirstOrDefault(replica => Has(replica.Ip)) is { } own)
        {
            section.Error(Keys.Addresses, item,
                $"{own.Ip} is a replica's own address ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)}); {expected}");
        }
        else if (dataPlane.Get(LoadBalancerSchema.DataPlane.SourceAddresses).FirstOrDefault(Has) is { } source)
        {
            section.Error(Keys.Addresses, item,
                $"{source} is a source address ({dataPlane.PathOf(LoadBalancerSchema.DataPlane.SourceAddresses)}); {expected}");
        }
        else if (quorum.Get(LoadBalancerSchema.Quorum.Addresses).SelectMany(r => r.SourceAddresses).FirstOrDefault(Has) is { } listed)
        {
            section.Error(Keys.Addresses, item,
                $"{listed} is a source address ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)}); {expected}");
        }
        else if (nodes.FirstOrDefault(node => node.Addresses.Any(Has)) is { } node)
        {
            // No error, because an export has such a node if a command has added it after the pool.
            section.Warn(Keys.Addresses, item,
                $"{node.Addresses.First(Has)} is the address of node \"{node.Name}\", so it is never assigned; {expected}");
        }

        bool Has(IPAddress address) => range.Contains(IpKey.Of(address));
    }
}
