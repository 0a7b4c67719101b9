using System.IO.Hashing;
using GaleLb.State.Formats;
using GaleLb.State.Keys;

namespace GaleLb.State.Settings;

/// <summary>A key of a section, or of a table in it such as the check of a service.</summary>
/// <param name="Id">The tag of the key. Above it is the number of its table, which is 0 for the section itself.</param>
/// <param name="Digest">Hashes the stored form of a value that is set.</param>
/// <param name="Copy">Returns the second section with the value of the first.</param>
internal sealed record SectionKey<T>(ushort Id, Func<T, bool> IsSet, Func<T, T, bool> IsSame, Func<T, ulong> Digest, Func<T, T, T> Copy);

internal static class SectionKeys
{
    /// <summary>Returns the keys of a section. Each key of a table in it is one of its own.</summary>
    public static IEnumerable<SectionKey<T>> Of<T>(IEnumerable<Key<T>> keys) => keys.SelectMany(key => key.Kind switch
    {
        TableKind<Services.ServiceCheck> check => OfTable(key, check.Table),
        TableKind<Services.ClientLimits> limits => OfTable(key, limits.Table),
        _ => [Of<T, T>(table: 0, key, section => section, (_, changed) => changed)],
    });

    /// <summary>Returns a key of a part of a section.</summary>
    public static SectionKey<T> Of<T, TPart>(byte table, Key<TPart> key, Func<T, TPart> partOf, Func<T, TPart, T> withPart) => new(
        (ushort)((table << 8) | key.Tag), section => key.IsSetIn(partOf(section)), (one, other) => key.IsSameIn(partOf(one), partOf(other)),
        section => Digest(key, partOf(section)), (from, into) => withPart(into, key.With(partOf(into), key.ValueIn(partOf(from)))));

    /// <summary>The table itself comes first, because it can be there without any key.</summary>
    private static IEnumerable<SectionKey<T>> OfTable<T, TTable>(Key<T> parent, KeyTable<TTable> table)
        where TTable : class =>
    [
        new(parent.Tag, parent.IsSetIn, (one, other) => parent.IsSetIn(one) == parent.IsSetIn(other), _ => 1,
            (_, into) => parent.With(into, table.Blank)),
        .. table.Keys.Select(
            key => Of<T, TTable>(parent.Tag, key, section => (TTable?)parent.ValueIn(section) ?? table.Blank, parent.With)),
    ];

    private static ulong Digest<TPart>(Key<TPart> key, TPart part)
    {
        CanonicalWriter writer = new();
        // The state stores the digest, so later releases must get the same bytes.
        FieldCodec codec = new(writer, Math.Max(StateVersions.EditsOnce, key.StateVersionMinOf(part)));
        key.Write(ref codec, part);
        return XxHash64.HashToUInt64(writer.Written);
    }
}
