using System.Collections.Immutable;

namespace GaleLb.State.Settings;

/// <summary>One kind of the sections of a file, such as its services. Compares and merges them key by key.</summary>
/// <param name="id">Part of the stored identity of each edit, so it never changes.</param>
/// <param name="keys">In the order in which a file sets them.</param>
internal sealed class SectionKind<T>(
    byte id, Func<ClusterSettings, ImmutableArray<T>> sectionsIn, Func<T, string> nameOf, T blank, ImmutableArray<SectionKey<T>> keys)
    where T : class
{
    /// <summary>Whether the keys of two sections cannot be combined.</summary>
    public Func<T, T, bool> AreOfOtherForms { get; init; } = (_, _) => false;

    /// <summary>Returns the keys that differ. An added or removed section differs in its existence, and in each key that it sets.</summary>
    public IEnumerable<KeyEdit> Compare(ClusterSettings before, ClusterSettings after)
    {
        Dictionary<string, T> former = ByName(before), present = ByName(after);
        foreach (string name in sectionsIn(before).Concat(sectionsIn(after)).Select(nameOf).Distinct().Order(StringComparer.Ordinal))
        {
            T? from = former.GetValueOrDefault(name), to = present.GetValueOrDefault(name);
            if (from is null || to is null)
                yield return new KeyEdit(id, name, KeyEdit.Existence, to is null ? KeyEdit.Omitted : 1);
            else if (from.Equals(to))
                continue;
            foreach (SectionKey<T> key in keys.Where(key => !key.IsSame(from ?? blank, to ?? blank)))
                yield return new KeyEdit(id, name, key.Id, to is not null && key.IsSet(to) ? key.Digest(to) : KeyEdit.Omitted);
        }
    }

    /// <summary>Carries edits of a file over to other settings. Returns the sections that they add or alter, and all sections.</summary>
    public (ImmutableArray<T> Edited, ImmutableArray<T> Whole) Merge(
        ImmutableArray<KeyEdit> edits, ClusterSettings file, ClusterSettings target)
    {
        ILookup<string, ushort> edited = edits.Where(edit => edit.Section == id).ToLookup(edit => edit.Name, edit => edit.Key);
        Dictionary<string, T> present = ByName(target);
        ImmutableArray<T> merged = [.. sectionsIn(file).Where(section => edited.Contains(nameOf(section))).Select(MergeOne)];
        HashSet<string> replaced = [.. merged.Select(nameOf)];
        return (merged, [.. sectionsIn(target).Where(section => !IsRemoved(nameOf(section))), .. merged]);

        bool IsRemoved(string name) => replaced.Contains(name) || edited[name].Contains(KeyEdit.Existence);

        T MergeOne(T written)
        {
            IEnumerable<ushort> ids = edited[nameOf(written)];
            if (ids.Contains(KeyEdit.Existence) || !present.TryGetValue(nameOf(written), out T? other) || AreOfOtherForms(written, other))
                return written;
            T result = blank;
            foreach (SectionKey<T> key in keys)
            {
                T owner = ids.Contains(key.Id) ? written : other;
                if (key.IsSet(owner))
                    result = key.Copy(owner, result);
            }

            return result;
        }
    }

    /// <summary>No rule checks a member's own file, so a name can be there twice.</summary>
    private Dictionary<string, T> ByName(ClusterSettings settings) =>
        sectionsIn(settings).DistinctBy(nameOf).ToDictionary(nameOf, StringComparer.Ordinal);
}
