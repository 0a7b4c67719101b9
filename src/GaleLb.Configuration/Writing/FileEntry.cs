using System.Collections.Immutable;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>A section of lb.toml.</summary>
/// <param name="Section">The name in its header, such as "services".</param>
/// <param name="Name">Of a service, node or pool; empty for a section that occurs once.</param>
/// <param name="Keys">The other keys, with their values in TOML. Those of a table begin with its name: "check.type".</param>
public sealed record FileEntry(string Section, string Name, ImmutableArray<Setting> Keys)
{
    public const string Health = "node_health";
    public const string Services = "services";
    public const string Nodes = "nodes";
    public const string Pools = "pools";
    public const string Floating = "floating";

    /// <summary>Identifies the entry in a file: "services.web".</summary>
    public string Path => Name.Length == 0 ? Section : $"{Section}.{Name}";

    /// <summary>Returns the value of a key; null if the entry does not have it.</summary>
    public string? Find(string key) => Keys.FirstOrDefault(setting => setting.Key == key).Value;

    /// <summary>Returns the keys that differ. <see cref="SettingDifference.Ours"/> is the value of this entry.</summary>
    public ImmutableArray<SettingDifference> DifferencesTo(FileEntry other)
    {
        List<SettingDifference> differences = [];
        foreach (string key in Keys.Concat(other.Keys).Select(setting => setting.Key).Distinct(StringComparer.Ordinal))
        {
            SettingDifference difference = new(key, Find(key), other.Find(key));
            if (difference.Ours != difference.Theirs)
            {
                differences.Add(difference);
            }
        }

        return [.. differences];
    }
}
