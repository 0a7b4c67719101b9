using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;

namespace GaleLb.Configuration.Loading;

/// <summary>Checks the sections of a large file while it is being parsed, so that a wrong file is refused early.</summary>
internal sealed class EarlyCheck
{
    private static readonly (ConfigurationSection Section, int CountMax)[] Repeated =
    [
        (LoadBalancerSchema.Services, ForwardingTable.ServicesMax),
        (LoadBalancerSchema.Nodes, ForwardingTable.NodesMax - 1 + NodeSource.SourcesMax),
        (LoadBalancerSchema.Pools.Section, AddressPool.PoolsMax),
        (LoadBalancerSchema.Floating.Section, State.Addresses.FloatingDefinition.SectionsMax),
    ];

    /// <summary>How many sections of each kind have been checked.</summary>
    private readonly Dictionary<ConfigurationSection, int> _checked = [];

    /// <param name="root">The document so far.</param>
    /// <exception cref="TomlException">The first error.</exception>
    public void Run(TomlTable root)
    {
        ConfigurationReport report = new("");
        _ = new FileSections(root, LoadBalancerSchema.Sections, report);
        foreach ((ConfigurationSection section, int countMax) in Repeated)
        {
            if (!root.TryGet(section.Name, out TomlEntry? entry) || entry.Value is not TomlArray { Items: var items })
            {
                continue;
            }

            if (items.Count > countMax)
            {
                throw new TomlException(items[countMax].Position, section.Name, $"is one section too many; expected at most {countMax}");
            }

            // The next part can add tables to the last section.
            for (int i = _checked.GetValueOrDefault(section); i < items.Count - 1; i++)
            {
                SectionValues.Read(section, items[i] as TomlTable, $"{section.Name}[{i}]", LoadBalancerSchema.Sections, report);
                _checked[section] = i + 1;
            }
        }

        if (report.Errors is [var first, ..])
        {
            throw new TomlException(first.Position, first.Key, first.Detail);
        }
    }
}
