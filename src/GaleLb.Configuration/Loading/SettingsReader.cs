using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.Configuration.Toml;
using GaleLb.Configuration.Writing;

namespace GaleLb.Configuration.Loading;

/// <summary>Reads a file for a running cluster. If it lacks the sections of a replica, it is checked with those of a given one.</summary>
internal static class SettingsReader
{
    /// <summary>Returns null if there are errors.</summary>
    /// <param name="isOfGroup">Whether the file may have services and nodes only.</param>
    public static LoadBalancerOptions? Read(TomlTable root, ConfigurationReport report, LoadBalancerOptions replica, bool isOfGroup)
    {
        TomlEntry[] own = [.. root.Entries.Where(entry => OwnSections.All.Any(section => section.Name == entry.Key))];
        if (isOfGroup)
        {
            string[] shared = [FileEntry.Health, FileEntry.Pools, FileEntry.Floating];
            foreach (TomlEntry entry in root.Entries.Where(e => own.Contains(e) || shared.Contains(e.Key)))
            {
                report.Error(entry.Position, entry.Key, "is not for a group; expected [[services]] and [[nodes]] only");
            }
        }
        else if (own.Length > 0)
        {
            LoadBalancerOptions? whole = LoadBalancerReader.Read(root, report);
            if (whole is not { Quorum.IsMachineOnly: true })
                return whole;
            report.Error(
                null, FileEntry.Services, "is missing, because this is the file of a machine; expected a file with [[services]]");
            return null;
        }

        // An empty file is more likely a mistake than the wish to remove everything.
        if (!root.TryGet(FileEntry.Services, out _))
        {
            report.Error(null, FileEntry.Services, "is missing; expected [[services]], or services = [] for none");
        }

        OwnSections.Complete(root, replica);
        return LoadBalancerReader.Read(root, report, isCompleted: true);
    }
}
