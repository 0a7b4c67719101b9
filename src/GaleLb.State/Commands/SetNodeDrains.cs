using System.Collections.Immutable;

namespace GaleLb.State.Commands;

/// <summary>
/// Applies <see cref="DrainNode"/> or <see cref="UndrainNode"/> to several nodes. If one of them is refused, none changes. Requires state
/// version <see cref="StateVersions.JointDrains"/>.
/// </summary>
public sealed record SetNodeDrains(ImmutableArray<string> Nodes, bool IsDrained, bool Force) : Command(CommandKind.SetNodeDrains)
{
    public const int NodesMax = 1000;
}
