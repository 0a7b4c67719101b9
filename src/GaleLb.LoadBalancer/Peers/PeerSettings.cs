using System.Collections.Concurrent;
using System.Collections.Immutable;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;
using Setting = GaleLb.State.Settings.Setting;

namespace GaleLb.LoadBalancer.Peers;

/// <summary>
/// Sends and receives the settings of configuration files in introductions. These repeat every second, and a file with 10,000 nodes has
/// 40,000 settings, so a long list is left out once the other replica says that it has it.
/// </summary>
internal sealed class PeerSettings(FileSettings file)
{
    private const int ShortMax = 200;

    /// <summary>The last long list of each other replica, by its address.</summary>
    private readonly ConcurrentDictionary<string, (string Digest, ImmutableArray<Setting> List)> _known = new(StringComparer.Ordinal);

    /// <param name="last">The last introduction of the receiver; null if there is none.</param>
    public void Write(Introduction own, Introduction? last)
    {
        if (last is not null && FindKnown(last) is not null)
            own.KnownConfigDigest = last.ConfigDigest;
        own.SettingsOmitted = file.List.Length > ShortMax && last?.KnownConfigDigest == file.Digest;
        if (!own.SettingsOmitted)
            own.Settings.AddRange(file.List.Select(s => new Rpc.V1.Setting { Key = s.Key, Value = s.Value }));
    }

    /// <summary>Returns null if they were left out for an earlier process of this replica. The next introduction has them.</summary>
    public ImmutableArray<Setting>? Read(Introduction theirs)
    {
        if (theirs.SettingsOmitted)
            return FindKnown(theirs);
        if (theirs.Settings.Count <= ShortMax)
            return FileSettings.ListOf(theirs.Settings);
        return FindKnown(theirs) ?? (_known[theirs.Address] = (theirs.ConfigDigest, FileSettings.ListOf(theirs.Settings))).List;
    }

    private ImmutableArray<Setting>? FindKnown(Introduction theirs)
    {
        if (theirs.ConfigDigest == file.Digest)
            return file.List;
        if (!_known.TryGetValue(theirs.Address, out (string Digest, ImmutableArray<Setting> List) known))
            return null;
        return known.Digest == theirs.ConfigDigest ? known.List : null;
    }
}
