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
        return file with { Security = remaining, OwnKeys = file.OwnKeys.RemoveAll(HasEnded) };

        bool HasEnded(OwnKey key) => IsKey(key, LoadBalancerSchema.Security.Section, LoadBalancerSchema.Security.AcceptPlain)
            ? !remaining.AcceptsPlain
            : IsKey(key, LoadBalancerSchema.Security.Section, LoadBalancerSchema.Security.FormerClusterKey)
                && remaining.FormerClusterKeyFile is null;
    }

    /// <summary>Returns the keys that a valid file has, in the order of the schema.</summary>
    internal static ImmutableArray<OwnKey> Of(TomlTable root) => [.. All.SelectMany(section => KeysIn(root, section))];

    internal static IEnumerable<FileEntry> EntriesOf(LoadBalancerOptions replica) => replica.OwnKeys.GroupBy(
        key => key.Section, (section, keys) => new FileEntry(section, "", [.. keys.Select(key => new Setting(key.Entry.Key, key.Text))]));

    /// <summary>Adds a replica's keys to a document, except in the sections that the document has.</summary>
    internal static void Complete(TomlTable root, LoadBalancerOptions replica)
    {
        OwnKey[] lacking = [.. replica.OwnKeys.Where(key => !root.TryGet(key.Section.Split('.')[0], out _))];
        foreach ((string section, TomlEntry entry) in lacking)
        {
            TomlTable table = section.Split('.').Aggregate(root, (outer, name) => outer.TryGet(name, out TomlEntry? present)
                ? (TomlTable)present.Value
                : outer.Add(new KeyPart(name, entry.Position), new TomlTable(entry.Position, TomlTableOrigin.Header)));
            table.Add(new KeyPart(entry.Key, entry.Position), entry.Value);
        }
    }

    private static bool IsKey(OwnKey own, ConfigurationSection section, ConfigurationKey key) =>
        own.Section == section.Name && own.Entry.Key == key.Name;

    private static string? ValueIn(LoadBalancerOptions options, ConfigurationSection section, ConfigurationKey key) =>
        options.OwnKeys.FirstOrDefault(own => IsKey(own, section, key))?.Text ?? key.DefaultText;

    private static IEnumerable<OwnKey> KeysIn(TomlTable root, ConfigurationSection section)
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
                yield return new OwnKey(section.Name, entry);
            }
        }
    }
}
