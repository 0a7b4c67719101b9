using System.Text;
using GaleLb.Configuration.Toml;
using GaleLb.State.Keys;

namespace GaleLb.Configuration.Schema;

/// <summary>How a key's value changes in a running cluster.</summary>
internal enum KeyChange
{
    /// <summary>By a restart of this process.</summary>
    Restart,

    /// <summary>For the whole cluster: by galectl apply, a reload or a command.</summary>
    Api,
}

/// <summary>Declares a key: how it is read, its default, and its entry in docs/reference/configuration.md.</summary>
/// <param name="typeName">Describes the expected value, with an article: "a port from 1 to 65535".</param>
/// <param name="defaultText">The default as written in a file, or a description of it; null if the key is required.</param>
/// <param name="description">The description in that reference: a phrase for the value, then one fact per sentence.</param>
internal abstract class ConfigurationKey(string name, string typeName, string? defaultText, string description) : INamedKey
{
    public string Name { get; } = name;
    public string TypeName { get; } = typeName;
    public string? DefaultText { get; } = defaultText;
    public string Description { get; } = description;
    public KeyChange Change { get; init; }

    /// <summary>Whether replicas compare the value (<c>enforce_single_configuration</c>).</summary>
    public bool InDigest { get; init; }

    public abstract ValueShape Shape { get; }

    public bool Required => DefaultText is null;

    /// <summary>Whether <see cref="DefaultText"/> is written as in a file.</summary>
    public bool HasLiteralDefault => DefaultText is ['"' or '[' or (>= '0' and <= '9'), ..] or "true" or "false";

    /// <summary>Reads a value and boxes it. If it is invalid, reports an error and returns false.</summary>
    public abstract bool TryRead(TomlValue value, string path, ConfigurationReport report, out object? result);
}

/// <summary>A key whose values are of type <typeparamref name="T"/>.</summary>
internal sealed class ConfigurationKey<T> : ConfigurationKey
{
    private readonly ValueKind<T> _kind;

    public ConfigurationKey(string name, ValueKind<T> kind, string? defaultText, string description)
        : base(name, kind.Name, defaultText, description)
    {
        _kind = kind;
        Default = kind.Empty;
        if (HasLiteralDefault)
        {
            TomlEntry entry = TomlReader.Read(Encoding.UTF8.GetBytes($"{name} = {defaultText}")).Entries[0];
            Default = kind.TryRead(entry.Value, name, new ConfigurationReport(name), out T? value)
                ? value
                : throw new ArgumentException($"{defaultText} is no valid default of {name}", nameof(defaultText));
        }
    }

    /// <summary>The value if the key is missing.</summary>
    public T Default { get; }

    public override ValueShape Shape => _kind.Shape;

    public override bool TryRead(TomlValue value, string path, ConfigurationReport report, out object? result)
    {
        bool isRead = _kind.TryRead(value, path, report, out T? typed);
        result = typed;
        return isRead;
    }
}
