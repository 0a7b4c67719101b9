using System.Globalization;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Schema;

/// <summary>Finds the sections of a file and rejects unknown ones.</summary>
internal sealed class FileSections
{
    private readonly TomlTable _root;
    private readonly IReadOnlyList<ConfigurationSection> _all;
    private readonly ConfigurationReport _report;

    public FileSections(TomlTable root, IReadOnlyList<ConfigurationSection> all, ConfigurationReport report)
    {
        _root = root;
        _all = all;
        _report = report;
        foreach (TomlEntry entry in root.Entries)
        {
            if (!all.Any(s => string.Equals(s.Name, entry.Key, StringComparison.Ordinal)))
            {
                report.Error(entry.Position, TomlText.Key(entry.Key), report.HasRoomForErrors ? Unknown(entry) : "");
            }
        }
    }

    public bool Has(ConfigurationSection section) => _root.TryGet(section.Name, out _);

    /// <summary>Returns the position of a section; the start of the file if it is missing.</summary>
    public TomlPosition PositionOf(ConfigurationSection section) =>
        _root.TryGet(section.Name, out TomlEntry? entry) ? entry.Value.Position : TomlPosition.Start;

    /// <summary>Reads a section that can occur only once.</summary>
    /// <param name="optional">A required key that this file may lack.</param>
    public SectionValues Read(ConfigurationSection section, ConfigurationKey? optional = null)
    {
        TomlTable? table = _root;
        foreach (string part in section.Name.Split('.'))
        {
            table = table is not null && table.TryGet(part, out TomlEntry? entry) ? AsTable(entry, section) : null;
        }

        return SectionValues.Read(section, table, section.Name, _all, _report, optional);
    }

    /// <summary>Reads a section that can be repeated. Returns null if the file does not have it.</summary>
    /// <param name="optional">A required key that this file may lack.</param>
    public IReadOnlyList<SectionValues>? ReadAll(ConfigurationSection section, ConfigurationKey? optional = null)
    {
        if (!_root.TryGet(section.Name, out TomlEntry? entry))
        {
            return null;
        }

        if (entry.Value is not TomlArray array)
        {
            _report.Error(entry.Position, section.Name, $"is {entry.Value.TypeName}; expected {section.Header}");
            return [];
        }

        List<SectionValues> items = [];
        for (int i = 0; i < array.Items.Count; i++)
        {
            string path = string.Create(CultureInfo.InvariantCulture, $"{section.Name}[{i}]");
            if (array.Items[i] is TomlTable table)
            {
                items.Add(SectionValues.Read(section, table, path, _all, _report, optional));
            }
            else
            {
                _report.Error(array.Items[i].Position, path, $"is {array.Items[i].TypeName}; expected {section.Header}");
            }
        }

        return items;
    }

    private TomlTable? AsTable(TomlEntry entry, ConfigurationSection section)
    {
        if (entry.Value is TomlTable table)
        {
            return table;
        }

        _report.Error(entry.Position, section.Name, entry.Value is TomlArray { IsArrayOfTables: true }
            ? $"is given as [[{section.Name}]]; expected {section.Header} once"
            : $"is {entry.Value.TypeName}; expected the section {section.Header}");
        return null;
    }

    private string Unknown(TomlEntry entry)
    {
        string[] names = [.. _all.Where(s => !s.Name.Contains('.', StringComparison.Ordinal)).Select(s => s.Name)];
        if (entry.Value is TomlTable or TomlArray)
        {
            return $"unknown section; {UnknownKey.Hint(entry.Key, names)}";
        }

        ConfigurationSection? home = _all.FirstOrDefault(s => s.Keys.Any(k => string.Equals(k.Name, entry.Key, StringComparison.Ordinal)));
        return home is null
            ? $"unknown key outside of any section; expected one of the sections {string.Join(", ", names)}"
            : $"stands outside of any section; it belongs in {home.Header}";
    }
}
