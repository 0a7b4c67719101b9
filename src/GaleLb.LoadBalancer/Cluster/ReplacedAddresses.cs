using System.Collections.Immutable;
using GaleLb.Configuration.Writing;
using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Describes the addresses in which a backup differs from this replica's file.</summary>
internal sealed class ReplacedAddresses(ClusterState saved, ClusterSettings file)
{
    private readonly ImmutableArray<SettingsChange> _changes = SettingsChange.Between(file, FileAddresses.ReplacedBy(saved, file));

    /// <summary>Returns a line for each key, and then the remedy; nothing if the backup has the addresses of the file.</summary>
    public string[] Warn(string remedy) => _changes.IsEmpty ? [] :
    [
        .. from change in _changes
           from key in change.Keys
           select $"the backup replaces {change.Entry.Path}.{key.Key} of the file, {Show(key.Ours)}, with {Show(key.Theirs)}",
        remedy,
    ];

    private static string Show(string? value) => value?.Trim('[', ']').Replace("\"", "", StringComparison.Ordinal) ?? "none";
}
