using GaleLb.Configuration.Toml;
using GaleLb.Platform;

namespace GaleLb.Configuration;

/// <summary>
/// An error or warning with its position in a file. Its text is <c>lb.toml:12:9: section.key: what is wrong; what was expected</c>.
/// </summary>
/// <param name="File">The file name that the caller used.</param>
/// <param name="Position">The position; null if the message is about the whole file.</param>
/// <param name="Key">The dotted key; empty if the message is not about a key.</param>
/// <param name="Detail">The value that was found and what was expected, on one line.</param>
public sealed record ConfigurationMessage(string File, TomlPosition? Position, string Key, string Detail)
{
    /// <summary>Returns the message for those who may not read the file.</summary>
    public ConfigurationMessage WithoutValues() =>
        Position is null && Key.Length == 0 ? this : this with { Detail = "correct the error that --check-config shows" };

    public override string ToString() =>
        PrintableText.Of((Position is { } position ? $"{File}:{position}: " : $"{File}: ") + (Key.Length > 0 ? Key + ": " : "") + Detail);
}
