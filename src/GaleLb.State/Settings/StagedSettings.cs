using GaleLb.State.Log;

namespace GaleLb.State.Settings;

/// <summary>The next baseline, which does not apply yet. <paramref name="Index"/> is the entry that staged it.</summary>
public sealed record StagedSettings(ClusterSettings Settings, LogIndex Index);
