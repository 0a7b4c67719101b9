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

    /// <summary>Returns a line if the backup has addresses in sections that the file lacks. The old cluster may still use them.</summary>
    public string[] WarnOfOthers()
    {
        const int namesMax = 5;
        string[] others =
        [
            .. saved.Services.Values.Select(service => service.Definition)
                .Where(service => !service.Addresses.IsEmpty && !file.Services.Any(own => own.Name == service.Name))
                .Select(service => $"service {service.Name} ({service.Addresses[0]})"),
            .. saved.Floating.Where(floating => !file.Floating.Any(own => own.Name == floating.Name))
                .Select(floating => $"floating {floating.Name} ({floating.Addresses[0]})"),
        ];
        string more = others.Length > namesMax ? $" and {others.Length - namesMax} more" : "";
        return others.Length == 0 ? [] :
        [
            $"the file lacks {string.Join(", ", others.Take(namesMax))}{more}, so these addresses stay those of the backup; add them to "
            + "the file with new addresses, or stop the old cluster first",
        ];
    }

    private static string Show(string? value) => value?.Trim('[', ']').Replace("\"", "", StringComparison.Ordinal) ?? "none";
}
