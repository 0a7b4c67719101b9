using System.Diagnostics.CodeAnalysis;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Schema;

/// <summary>Reads a value. If it is invalid, reports an error with its position and returns false.</summary>
internal delegate bool ReadValue<T>(
    TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out T result);

/// <summary>Converts a string. Returns false if it is not valid.</summary>
internal delegate bool TryParse<T>(string text, [MaybeNullWhen(false)] out T result);

/// <summary>A type of configuration values.</summary>
/// <param name="Name">Describes a valid value, with an article, for error messages and docs/reference/configuration.md.</param>
internal sealed record ValueKind<T>(string Name, ReadValue<T> TryRead)
{
    /// <summary>The value of a missing key that has no default.</summary>
    public T Empty { get; init; } = default!;

    public ValueShape Shape { get; init; } = new ValueShape.Text();

    /// <summary>Returns this kind with the values that a key of the state takes.</summary>
    public ValueKind<object> Boxed(Func<T, object>? convert = null) => new(
        Name, (TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out object result) =>
        {
            result = TryRead(value, path, report, out T? read) ? convert?.Invoke(read) ?? read : null;
            return result is not null;
        })
    { Shape = Shape };
}
