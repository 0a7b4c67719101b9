using System.Collections.Immutable;
using GaleLb.State.Keys;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>A section that differs between two files. <paramref name="Before"/> or <paramref name="After"/> can be missing.</summary>
public sealed record SettingsChange(FileEntry? Before, FileEntry? After)
{
    /// <summary>The keys that say most about a new service or node.</summary>
    private static readonly string[] Leading = ["ip", "host", "dns", "file", "addresses", "port", "protocol"];

    public FileEntry Entry => After ?? Before!;

    /// <summary>"added", "changed" or "removed".</summary>
    public string Action => this switch
    {
        { Before: null } => "added",
        { After: null } => "removed",
        _ => "changed",
    };

    /// <summary>"service", "node", "source", "pool", or the name of another section.</summary>
    public string Kind => Entry.Section switch
    {
        FileEntry.Services => "service",
        FileEntry.Nodes => Entry.Find("ip") is null ? "source" : "node",
        FileEntry.Pools => "pool",
        var section => section,
    };

    /// <summary>The keys that differ. <see cref="SettingDifference.Ours"/> is the value before.</summary>
    public ImmutableArray<SettingDifference> Keys => (Before ?? Entry with { Keys = [] }).DifferencesTo(After ?? Entry with { Keys = [] });

    /// <summary>The full names of the changed keys; that of the section if it is added or removed.</summary>
    public IEnumerable<string> Paths => Before is null || After is null ? [Entry.Path] : Keys.Select(key => $"{Entry.Path}.{key.Key}");

    /// <summary>Returns the sections that are removed, then those that are added or changed.</summary>
    public static ImmutableArray<SettingsChange> Between(ClusterSettings before, ClusterSettings after) =>
        Between(SettingsEntries.Of(before), SettingsEntries.Of(after));

    /// <inheritdoc cref="Between(ClusterSettings, ClusterSettings)"/>
    public static ImmutableArray<SettingsChange> Between(ImmutableArray<FileEntry> before, ImmutableArray<FileEntry> after)
    {
        Dictionary<string, FileEntry> former = before.ToDictionary(entry => entry.Path, StringComparer.Ordinal);
        return
        [
            .. before.ExceptBy(after.Select(entry => entry.Path), entry => entry.Path).Select(entry => new SettingsChange(entry, null)),
            .. after.Select(entry => new SettingsChange(former.GetValueOrDefault(entry.Path), entry))
                .Where(change => change.Before is null || !change.Before.Keys.SequenceEqual(change.After!.Keys)),
        ];
    }

    /// <summary>Returns a line such as "added service db, port 5432".</summary>
    public override string ToString()
    {
        string subject = $"{Action} {Kind} {Entry.Name}".TrimEnd();
        if (Before is not null && After is not null)
        {
            return $"{subject}: {string.Join(", ", Keys.Select(Describe))}";
        }

        List<string> parts = [subject];
        foreach (string key in Leading)
        {
            if (Entry.Find(key) is { } value)
            {
                parts.Add($"{key} {value.Trim('[', ']').Replace("\"", "", StringComparison.Ordinal)}");
            }
        }

        return string.Join(", ", parts);
    }

    private static string Describe(SettingDifference key)
    {
        // These lines reach logs, and a password may have been written in place of its file.
        bool isHidden = key.Key.EndsWith(CheckKeys.PasswordFile.Name, StringComparison.Ordinal);
        return $"{key.Key} from {Show(key.Ours)} to {Show(key.Theirs)}";

        string Show(string? value) => value switch
        {
            null => "default",
            _ when isHidden => "…",
            _ => value,
        };
    }
}
