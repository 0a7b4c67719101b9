namespace GaleLb.Configuration.Schema;

/// <summary>A section of the file and its keys, in the order in which they are declared.</summary>
/// <param name="name">The name, with dots for a table within a table; empty for the keys of a file without sections.</param>
/// <param name="description">The description in docs/reference/configuration.md, one or two sentences.</param>
internal class ConfigurationSection(string name, string description)
{
    private readonly List<ConfigurationKey> _keys = [];

    public string Name { get; } = name;

    public string Description { get; } = description;

    public IReadOnlyList<ConfigurationKey> Keys => _keys;

    /// <summary>Keys of earlier releases that had no effect. Their error says to delete them.</summary>
    public IReadOnlyList<string> RemovedKeys { get; init; } = [];

    /// <summary>Whether the section can occur several times, as <c>[[name]]</c>.</summary>
    public bool Repeated { get; init; }

    /// <summary>Applies to keys that do not declare another value.</summary>
    public KeyChange Change { get; init; }

    /// <inheritdoc cref="Change"/>
    public bool InDigest { get; init; }

    /// <summary>The header as written in a file.</summary>
    public string Header => Repeated ? $"[[{Name}]]" : $"[{Name}]";

    /// <summary>Declares a key. The parameters are those of <see cref="ConfigurationKey"/>.</summary>
    public ConfigurationKey<T> Key<T>(
        string name, ValueKind<T> kind, string? defaultText, string description, KeyChange? change = null, bool? inDigest = null)
    {
        ConfigurationKey<T> key = new(name, kind, defaultText, description) { Change = change ?? Change, InDigest = inDigest ?? InDigest };
        _keys.Add(key);
        return key;
    }
}

/// <summary>A section whose keys fill the properties of <typeparamref name="TOptions"/>.</summary>
internal sealed class ConfigurationSection<TOptions>(string name, string description) : ConfigurationSection(name, description)
{
    private readonly List<Func<TOptions, SectionValues, TOptions>> _fills = [];

    /// <summary>Declares a key that fills a property: <c>(o, v) => o with { Weight = v }</c></summary>
    public ConfigurationKey<T> Key<T>(
        string name, ValueKind<T> kind, string? defaultText, Func<TOptions, T, TOptions> fill, string description)
    {
        ConfigurationKey<T> key = Key(name, kind, defaultText, description);
        _fills.Add((options, values) => fill(options, values.Get(key)));
        return key;
    }

    /// <summary>Returns the options with the values of this section, or with the defaults of missing keys.</summary>
    public TOptions Fill(TOptions options, SectionValues values) => _fills.Aggregate(options, (filled, fill) => fill(filled, values));
}
