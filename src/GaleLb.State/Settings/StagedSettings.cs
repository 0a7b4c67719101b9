using GaleLb.State.Log;

namespace GaleLb.State.Settings;

/// <summary>The next baseline, which does not apply yet. <paramref name="Index"/> is the entry that staged it.</summary>
public sealed record StagedSettings(ClusterSettings Settings, LogIndex Index)
{
    /// <summary>Whether it takes effect even if a service loses its last node.</summary>
    public bool IgnoresGuards { get; init; }
}
