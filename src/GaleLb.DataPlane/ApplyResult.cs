using GaleLb.State.Log;

namespace GaleLb.DataPlane;

/// <summary>The result of <see cref="IForwardingControl.Apply"/>.</summary>
/// <param name="Operations">The number of map elements written or deleted; 0 if nothing had changed.</param>
public sealed record ApplyResult(LogIndex Index, string Digest, int Operations, TimeSpan Duration);
