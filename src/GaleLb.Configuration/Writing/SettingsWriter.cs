using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>Writes health settings, services, nodes, sources and pools as lb.toml has them.</summary>
public static class SettingsWriter
{
    /// <summary>Returns a whole file: the replica's own sections unless it has machine_only, and the settings.</summary>
    public static string Write(ClusterSettings settings, LoadBalancerOptions replica, Func<string, string?>? commentOnNode = null) =>
        Write([.. replica.Quorum.IsMachineOnly ? [] : OwnSections.EntriesOf(replica), .. SettingsEntries.Of(settings)], commentOnNode);

    /// <summary>Returns the services, nodes and sources alone, as the file of a group has them.</summary>
    public static string WriteDefinitions(ClusterSettings settings, Func<string, string?>? commentOnNode = null) =>
        Write([.. SettingsEntries.Of(settings).Where(entry => entry.Section != FileEntry.Health)], commentOnNode);

    /// <summary>Returns a file with these sections.</summary>
    /// <param name="commentOnNode">Returns a line that ends the section of the node with a name; null for none.</param>
    public static string Write(IReadOnlyList<FileEntry> entries, Func<string, string?>? commentOnNode = null)
    {
        HashSet<string> services = [.. entries.Where(entry => entry.Section == FileEntry.Services).Select(s => TomlLine.Text(s.Name))];
        // Without this key, a file has the service of [public_interface].
        StringBuilder text = new(services.Count == 0 ? $"{FileEntry.Services} = []\n" : "");
        foreach (FileEntry entry in entries)
        {
            text.Append(text.Length > 0 ? "\n" : "");
            text.Append(entry.Name.Length == 0 ? $"[{entry.Section}]\n" : $"[[{entry.Section}]]\nname = {TomlLine.Text(entry.Name)}\n");
            foreach ((string key, string value) in Lines(entry, services))
            {
                text.Append(key).Append(" = ").Append(value).Append('\n');
            }

            if (entry.Section == FileEntry.Nodes && commentOnNode?.Invoke(entry.Name) is { } comment)
            {
                text.Append("# ").Append(comment).Append('\n');
            }
        }

        return text.ToString();
    }

    /// <param name="services">The names of the file's services, in quotation marks.</param>
    private static IEnumerable<Setting> Lines(FileEntry entry, HashSet<string> services)
    {
        ILookup<string, Setting> tables = entry.Keys.ToLookup(setting => setting.Key.Split('.') is [var table, _] ? table : "");
        foreach (Setting setting in tables[""])
        {
            if (entry.Section == FileEntry.Nodes && setting.Key == NodeKeys.Services.Name)
            {
                // Names of services contain no comma.
                foreach (IGrouping<bool, string> names in setting.Value[1..^1].Split(", ").GroupBy(services.Contains).OrderBy(g => !g.Key))
                {
                    string key = names.Key ? setting.Key : LoadBalancerSchema.OtherServices.Name;
                    yield return new(key, $"[{string.Join(", ", names)}]");
                }
            }
            else
            {
                yield return setting;
            }
        }

        foreach (IGrouping<string, Setting> table in tables.Where(table => table.Key.Length > 0))
        {
            yield return new(table.Key, $"{{ {string.Join(", ", table.Select(s => $"{s.Key[(table.Key.Length + 1)..]} = {s.Value}"))} }}");
        }
    }
}
