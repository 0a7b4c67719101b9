using System.Collections.Immutable;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>The changes between two versions of a file, carried over to other settings key by key.</summary>
/// <param name="Edited">The services, nodes, sources and pools that the changes add or alter, and the health settings.</param>
/// <param name="Whole">The other settings with all changes.</param>
public sealed record SettingsMerge(ClusterSettings Edited, ClusterSettings Whole)
{
    /// <param name="replica">Provides the keys that services and nodes must not clash with.</param>
    /// <exception cref="InvalidDataException">A section is not valid with the changes.</exception>
    public static SettingsMerge Of(ImmutableArray<SettingsChange> changes, ClusterSettings target, LoadBalancerOptions replica)
    {
        Dictionary<string, FileEntry> present = SettingsEntries.Of(target).ToDictionary(entry => entry.Path, StringComparer.Ordinal);
        ILookup<string, FileEntry> merged = changes.Where(change => change.After is not null)
            .Select(change => Merge(change, present.GetValueOrDefault(change.Entry.Path))).ToLookup(entry => entry.Section);
        // Nodes are read without services, because rules between the two need all of them. The state machine checks those.
        ClusterSettings edited = Read([.. merged[FileEntry.Nodes]], replica) with
        {
            Services = Read([.. merged[FileEntry.Services]], replica).Services,
            Pools = Read([.. merged[FileEntry.Pools]], replica).Pools,
            Floating = Read([.. merged[FileEntry.Floating]], replica).Floating,
            NodeHealth = merged.Contains(FileEntry.Health) ? Read([.. merged[FileEntry.Health]], replica).NodeHealth : target.NodeHealth,
        };
        HashSet<(string, string)> replaced = [.. changes.Select(change => (change.Entry.Section, change.Entry.Name))];
        return new SettingsMerge(edited, edited with
        {
            Services = [.. target.Services.Where(s => !replaced.Contains((FileEntry.Services, s.Name))), .. edited.Services],
            Nodes = [.. target.Nodes.Where(n => !replaced.Contains((FileEntry.Nodes, n.Name))), .. edited.Nodes],
            Sources = [.. target.Sources.Where(s => !replaced.Contains((FileEntry.Nodes, s.Name))), .. edited.Sources],
            Pools = [.. target.Pools.Where(p => !replaced.Contains((FileEntry.Pools, p.Name))), .. edited.Pools],
            Floating = [.. target.Floating.Where(f => !replaced.Contains((FileEntry.Floating, f.Name))), .. edited.Floating],
        });
    }

    private static FileEntry Merge(SettingsChange change, FileEntry? present)
    {
        if (change.Before is null || present is null)
        {
            return change.Entry;
        }

        ImmutableArray<SettingDifference> keys = change.Keys;
        List<Setting> merged = [.. present.Keys.Where(setting => keys.All(key => key.Key != setting.Key))];
        foreach (SettingDifference changed in keys)
        {
            if (changed.Theirs is { } value)
            {
                merged.Add(new Setting(changed.Key, value));
            }
        }

        return present with { Keys = [.. merged] };
    }

    private static ClusterSettings Read(FileEntry[] entries, LoadBalancerOptions replica)
    {
        ConfigurationResult<LoadBalancerOptions> result =
            ConfigurationFile.ReadSettings("", Encoding.UTF8.GetBytes(SettingsWriter.Write(entries)), replica);
        if (result.Options is { } options)
        {
            return options.ToClusterSettings();
        }

        // The key of an error is like "services[2].port".
        ConfigurationMessage error = result.Errors[0];
        string key = error.Key.Split(['[', ']'], 3) is [_, var number, var rest] && int.TryParse(number, out int index)
            ? entries[index].Path + rest
            : error.Key;
        throw new InvalidDataException($"{key}: {error.Detail}");
    }
}
