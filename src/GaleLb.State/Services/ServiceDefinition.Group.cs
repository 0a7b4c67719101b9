using System.Collections.Immutable;

namespace GaleLb.State.Services;

public sealed partial record ServiceDefinition
{
    /// <summary>The group that owns the service; empty for none. Rules set it. Commands and equality leave it out.</summary>
    public string Group { get; init; } = "";

    /// <summary>
    /// Whether the owners of the service and of a node that is for it fit together. A node of a group serves only that group. Another node
    /// serves a group only if it lists its services.
    /// </summary>
    public bool IsOpenTo(string group, ImmutableArray<string> services) => group == Group || (group.Length == 0 && !services.IsEmpty);
}
