using GaleLb.Configuration.Toml;
using GaleLb.State.Keys;

namespace GaleLb.Configuration.Schema;

/// <summary>The valid values of a section, and the positions of all values.</summary>
internal sealed class SectionValues(TomlTable? table, string path, ConfigurationReport report)
{
    private readonly Dictionary<string, object?> _values = [];

    /// <summary>The section's name, with an index if the section is repeated.</summary>
    public string Path { get; } = path;

    /// <summary>Whether the file has the section.</summary>
    public bool IsPresent => table is not null;

    /// <summary>Whether a further error would be shown, and so is worth a costly hint.</summary>
    public bool ReportsErrors => report.HasRoomForErrors;

    /// <summary>The position of the section's header.</summary>
    public TomlPosition Position => table?.Position ?? TomlPosition.Start;

    /// <summary>Reads a section. If it is missing, all keys have their defaults, and errors are reported for required ones.</summary>
    /// <param name="all">
    /// All sections of the file. They are needed to recognize nested sections and to suggest the right section for a misplaced key.
    /// </param>
    /// <param name="optional">A required key that this file may lack.</param>
    public static SectionValues Read(
        ConfigurationSection section, TomlTable? table, string path, IReadOnlyList<ConfigurationSection> all, ConfigurationReport report,
        ConfigurationKey? optional = null)
    {
        SectionValues values = new(table, path, report);
        foreach (TomlEntry entry in table?.Entries ?? [])
        {
            ConfigurationKey? key = section.Keys.FirstOrDefault(k => string.Equals(k.Name, entry.Key, StringComparison.Ordinal));
            if (key is null && all.Any(s => string.Equals(s.Name, $"{section.Name}.{entry.Key}", StringComparison.Ordinal)))
            {
                continue;
            }

            if (key is null)
            {
                string hint = values.ReportsErrors ? Hint(entry.Key, section, all) : "";
                report.Error(entry.Position, UnknownKey.Join(path, entry.Key), $"unknown key; {hint}");
            }
            else if (key.TryRead(entry.Value, values.PathOf(key), report, out object? value))
            {
                values._values.Add(key.Name, value);
            }
        }

        foreach (ConfigurationKey key in section.Keys)
        {
            if (key.Required && key != optional && !values.IsWritten(key))
            {
                string where = values.IsPresent ? "is missing" : $"is missing, there is no {section.Header}";
                report.Error(values.Position, values.PathOf(key), $"{where}; expected {key.TypeName}");
            }
        }

        return values;
    }

    /// <summary>Reads a section within this one; null if the file does not have it.</summary>
    public SectionValues? ReadNested(
        ConfigurationSection section, IReadOnlyList<ConfigurationSection> all, string example = "type = \"http\"")
    {
        string name = section.Name[(section.Name.LastIndexOf('.') + 1)..];
        if (table is null || !table.TryGet(name, out TomlEntry? entry))
        {
            return null;
        }

        if (entry.Value is TomlTable nested)
        {
            return Read(section, nested, $"{Path}.{name}", all, report);
        }

        string shown = entry.Value.DisplayAt(name) ?? entry.Value.TypeName;
        report.Error(entry.Value.Position, $"{Path}.{name}", $"is {shown}; expected a table such as {{ {example} }}");
        return null;
    }

    /// <summary>Reports an error about a key by its name.</summary>
    public void Error(string key, string detail) =>
        report.Error(
            table is not null && table.TryGet(key, out TomlEntry? entry) ? entry.Value.Position : Position, $"{Path}.{key}", detail);

    /// <summary>Returns the value. If it is missing or invalid, returns the default; errors were already reported.</summary>
    public T Get<T>(ConfigurationKey<T> key) => _values.TryGetValue(key.Name, out object? value) ? (T)value! : key.Default;

    /// <summary>Returns a definition with the valid values of this section, and with the defaults of its other keys.</summary>
    public TOwner Get<TOwner>(KeyTable<TOwner> keys)
        where TOwner : class => keys.Keys.Where(IsGiven).Aggregate(keys.Blank, (owner, key) => key.With(owner, _values[key.Name]));

    /// <summary>Whether the file has a valid value for the key.</summary>
    public bool IsGiven(INamedKey key) => _values.ContainsKey(key.Name);

    /// <summary>Returns the position of the key's value; that of the section's header if the key is missing.</summary>
    public TomlPosition PositionOf(INamedKey key) =>
        table is not null && table.TryGet(key.Name, out TomlEntry? entry) ? entry.Value.Position : Position;

    /// <summary>Returns the position of an item in the key's array.</summary>
    public TomlPosition PositionOf(INamedKey key, int item) =>
        table is not null && table.TryGet(key.Name, out TomlEntry? entry) && entry.Value is TomlArray array
            ? array.Items[item].Position
            : PositionOf(key);

    /// <summary>Reports an error about the key's value.</summary>
    public void Error(INamedKey key, string detail) => report.Error(PositionOf(key), PathOf(key), detail);

    public void Warn(INamedKey key, string detail) => report.Warn(PositionOf(key), PathOf(key), detail);

    /// <summary>Reports an error about an item in the key's array.</summary>
    /// <param name="part">The part of the item, such as <c>.port</c>.</param>
    public void Error(INamedKey key, int item, string detail, string part = "") =>
        report.Error(PositionOf(key, item), $"{PathOf(key)}[{item}]{part}", detail);

    public void Warn(INamedKey key, int item, string detail, string part = "") =>
        report.Warn(PositionOf(key, item), $"{PathOf(key)}[{item}]{part}", detail);

    public string PathOf(INamedKey key) => UnknownKey.Join(Path, key.Name);

    /// <summary>
    /// Whether the file has an invalid value for the key. Its error was reported, so that rules about the key are not checked.
    /// </summary>
    public bool IsWrong(INamedKey key) => IsWritten(key) && !IsGiven(key);

    /// <summary>Whether the file has the key, also with an invalid value.</summary>
    public bool IsWritten(INamedKey key) => table is not null && table.TryGet(key.Name, out _);

    private static string Hint(string written, ConfigurationSection section, IReadOnlyList<ConfigurationSection> all)
    {
        if (section.RemovedKeys.Contains(written))
            return "it had no effect and was removed, so delete this line";
        ConfigurationSection? home = all.FirstOrDefault(s => s.Keys.Any(k => string.Equals(k.Name, written, StringComparison.Ordinal)));
        return home is null ? UnknownKey.Hint(written, [.. section.Keys.Select(k => k.Name)]) : $"it belongs in {home.Header}";
    }
}
