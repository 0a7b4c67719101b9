using System.Collections.Immutable;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>The keys of lb.toml that concern one replica alone. It reads them when it starts.</summary>
public static class OwnSections
{
    internal static IEnumerable<ConfigurationSection> All => LoadBalancerSchema.Sections.Where(s => s.Change == KeyChange.Restart);

    /// <summary>Returns the full names of the keys in which two files differ.</summary>
    public static ImmutableArray<string> Differences(LoadBalancerOptions one, LoadBalancerOptions other) =>
    [
        .. All.SelectMany(section => section.Keys.Where(key => ValueIn(one, section, key) != ValueIn(other, section, key))
            .Select(key => $"{section.Name}.{key.Name}")),
    ];

    /// <summary>Returns a file without accept_plain and former_cluster_key, unless they remain.</summary>
    public static LoadBalancerOptions AfterSecurityChange(LoadBalancerOptions file, LoadBalancerSecurityOptions remaining)
    {
        return file with { Security = remaining, OwnEntries = [.. file.OwnEntries.Select(Trim)] };

        FileEntry Trim(FileEntry entry) =>
            entry.Section == LoadBalancerSchema.Security.Section.Name ? entry with { Keys = entry.Keys.RemoveAll(HasEnded) } : entry;

        bool HasEnded(Setting setting) => setting.Key == LoadBalancerSchema.Security.AcceptPlain.Name
            ? !remaining.AcceptsPlain
            : setting.Key == LoadBalancerSchema.Security.FormerClusterKey.Name && remaining.FormerClusterKeyFile is null;
    }

    /// <summary>Returns the keys that a valid file has, in the order of the schema.</summary>
    internal static ImmutableArray<FileEntry> Of(TomlTable root) =>
        [.. All.Select(section => new FileEntry(section.Name, "", [.. KeysIn(root, section)])).Where(entry => !entry.Keys.IsEmpty)];

    private static string? ValueIn(LoadBalancerOptions options, ConfigurationSection section, ConfigurationKey key) =>
        options.OwnEntries.FirstOrDefault(entry => entry.Section == section.Name)?.Find(key.Name) ?? key.DefaultText;

    private static IEnumerable<Setting> KeysIn(TomlTable root, ConfigurationSection section)
    {
        TomlTable? table = root;
        foreach (string part in section.Name.Split('.'))
        {
            table = table is not null && table.TryGet(part, out TomlEntry? nested) ? nested.Value as TomlTable : null;
        }

        foreach (ConfigurationKey key in section.Keys.Where(key => key.Change == KeyChange.Restart))
        {
            if (table is not null && table.TryGet(key.Name, out TomlEntry? entry))
            {
                yield return new Setting(key.Name, Write(entry.Value));
            }
        }
    }

    private static string Write(TomlValue value) => value switch
    {
        TomlString text => TomlLine.Text(text.Value),
        TomlArray array => $"[{string.Join(", ", array.Items.Select(Write))}]",
        TomlTable table => $"{{ {string.Join(", ", table.Entries.Select(entry => $"{entry.Key} = {Write(entry.Value)}"))} }}",
        _ => value.Display,
    };
}
