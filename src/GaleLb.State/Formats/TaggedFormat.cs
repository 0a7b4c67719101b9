using GaleLb.State.Keys;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>
/// Encodes a record by its table of keys: tag and value of each key that differs from its default, by ascending tags, and then 0.
/// </summary>
/// <remarks>
/// Values have no length, because no replica may skip one: it would compute another state than those that know the key.
/// </remarks>
internal static class TaggedFormat
{
    private const byte End = 0;

    /// <param name="into">The record that gets the values that are read, in place of a blank one.</param>
    public static T Tagged<T>(this scoped ref FieldCodec codec, KeyTable<T> table, T? value, T? into = null)
        where T : class
    {
        if (value is null)
            return Read(ref codec, table, into ?? table.Blank);
        foreach (Key<T> key in table.Stored)
        {
            if (!key.IsSetIn(value))
                continue;
            if (codec.KeyVersionMax is { } max && key.StateVersionMinOf(value) > max)
                codec.LaterKey ??= key.Name;
            codec.U8(key.Tag);
            key.Write(ref codec, value);
        }

        codec.U8(End);
        return value;
    }

    /// <summary>A key of a later state version gives the same error, at the same offset, as in a program that does not know it.</summary>
    private static T Read<T>(scoped ref FieldCodec codec, KeyTable<T> table, T record)
        where T : class
    {
        byte tag = codec.U8(null);
        foreach (Key<T> key in table.Stored)
        {
            if (key.Tag != tag || key.Since > codec.StateVersion)
                continue;
            if (!key.TryRead(ref codec, ref record) || key.StateVersionMinOf(record) > codec.StateVersion)
                throw codec.Bad(new(TextCode.BadFieldValue, tag));
            tag = codec.U8(null);
        }

        return tag == End ? record : throw codec.Bad(new(TextCode.UnknownField, tag));
    }
}
