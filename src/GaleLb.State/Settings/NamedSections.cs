using System.Collections.Immutable;

namespace GaleLb.State.Settings;

/// <summary>A section of the files that no command changes, but that a backup can bring.</summary>
public interface INamedSection
{
    string Name { get; }
}

internal static class NamedSections
{
    /// <summary>Returns the sections in effect after a change of the baseline. Those that only a backup has brought stay.</summary>
    /// <param name="wanted">Those that the change sets.</param>
    /// <param name="prunes">Whether those of a backup leave too.</param>
    public static ImmutableArray<T> After<T>(
        ImmutableArray<T> inEffect, ImmutableArray<T> baseline, ImmutableArray<T> next, IEnumerable<T> wanted, bool prunes)
        where T : INamedSection
    {
        IEnumerable<T> kept = inEffect.Where(section => Has(next, section) || !(prunes || Has(baseline, section)));
        return [.. wanted.UnionBy(kept, section => section.Name).OrderBy(section => section.Name, StringComparer.Ordinal)];

        static bool Has(ImmutableArray<T> sections, T section) => sections.Any(other => other.Name == section.Name);
    }
}
