using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Writing;

/// <summary>A key that a replica's file has in one of <see cref="OwnSections"/>.</summary>
/// <param name="Section">The name in the section's header, which may have dots.</param>
internal sealed record OwnKey(string Section, TomlEntry Entry)
{
    public string Path => $"{Section}.{Entry.Key}";

    /// <summary>The value in TOML.</summary>
    public string Text => Write(Entry.Value);

    private static string Write(TomlValue value) => value switch
    {
        TomlString text => TomlLine.Text(text.Value),
        TomlArray array => $"[{string.Join(", ", array.Items.Select(Write))}]",
        TomlTable table => $"{{ {string.Join(", ", table.Entries.Select(entry => $"{entry.Key} = {Write(entry.Value)}"))} }}",
        _ => value.Display,
    };
}
