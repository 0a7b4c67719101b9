using System.Collections.Immutable;

namespace GaleLb.Configuration.Options;

/// <summary>The programs of a section of floating addresses, each with its arguments or empty. They never leave their machine.</summary>
public sealed record FloatingPrograms(
    string Name, ImmutableArray<string> Exec, ImmutableArray<string> OnHold, ImmutableArray<string> OnRelease)
{
    public IEnumerable<string> Paths => new[] { Exec, OnHold, OnRelease }.SelectMany(command => command.Take(1));
}
