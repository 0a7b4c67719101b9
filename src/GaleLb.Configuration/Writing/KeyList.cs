using System.Collections.Immutable;
using System.Globalization;
using GaleLb.Configuration.Schema;
using GaleLb.State.Settings;

namespace GaleLb.Configuration.Writing;

/// <summary>Collects the keys of a section. It leaves out those with the schema's default, and empty texts and lists.</summary>
/// <param name="withDefaults">Whether to keep keys that have their default.</param>
internal sealed class KeyList(bool withDefaults = false)
{
    private readonly List<Setting> _keys = [];

    public ImmutableArray<Setting> Keys => [.. _keys];

    /// <param name="value">In TOML; null to leave the key out.</param>
    public KeyList Value(ConfigurationKey key, string? value)
    {
        if (value is not (null or "\"\"" or "[]") && (withDefaults || value != key.DefaultText))
        {
            _keys.Add(new Setting(key.Name, value));
        }

        return this;
    }

    public KeyList Text(ConfigurationKey key, string? value) => Value(key, value is null ? null : TomlLine.Text(value));

    public KeyList Number(ConfigurationKey key, long? value) => Value(key, value?.ToString(CultureInfo.InvariantCulture));

    public KeyList Duration(ConfigurationKey key, long? milliseconds) =>
        Text(key, milliseconds is { } value ? DurationText.Format(TimeSpan.FromMilliseconds(value)) : null);

    public KeyList Texts<T>(ConfigurationKey key, IEnumerable<T> values) => Value(key, TomlLine.List(values.Select(value => $"{value}")));
}
