using System.IO.Hashing;
using GaleLb.State.Formats;

namespace GaleLb.State.Settings;

/// <summary>A key of a section that has got another value.</summary>
/// <param name="Section">The kind of the section.</param>
/// <param name="Name">Of the section.</param>
/// <param name="Key">See <see cref="SectionKey{T}.Id"/>.</param>
/// <param name="Value">A digest of the new value.</param>
public readonly record struct KeyEdit(byte Section, string Name, ushort Key, ulong Value)
{
    /// <summary>Stands for the key when the section itself is added or removed.</summary>
    internal const ushort Existence = 0;

    /// <summary>The value of a key that is not set, and of a section that is removed.</summary>
    internal const ulong Omitted = 0;

    /// <summary>Identifies the key with its value in the state.</summary>
    internal ulong Digest()
    {
        CanonicalWriter writer = new();
        writer.U8(Section);
        writer.Text(Name);
        writer.U16(Key);
        writer.U64(Value);
        return XxHash64.HashToUInt64(writer.Written);
    }
}
