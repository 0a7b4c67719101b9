using System.Collections.Immutable;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.State.Settings;

/// <summary>
/// An owner of services and nodes other than the configuration files, such as a team or a controller. Its services and nodes name it.
/// </summary>
/// <param name="LastChange">The index of the entry that last changed one of its definitions; its ETag.</param>
public sealed record GroupRecord(string Name, ImmutableArray<NodeSource> Sources, LogIndex LastChange)
{
    public const int GroupsMax = 512;

    /// <summary>The index of the entry that last assigned or released one of its addresses; their ETag. Zero for none.</summary>
    public LogIndex AddressesChange { get; init; }

    /// <summary>Returns why a text cannot be the name of a group; null if it can. Names of files begin with it and a dot.</summary>
    public static string? CheckName(string name) =>
        name.Length <= NameRules.ShortNameMax && NameRules.CheckService(name) is null && !name.Contains('.', StringComparison.Ordinal)
        ? null
        : $"the name of a group has 1 to {NameRules.ShortNameMax} letters, digits, '_' and '-'";
}
