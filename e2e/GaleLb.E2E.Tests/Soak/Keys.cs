using System.Collections.Immutable;
using System.Globalization;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>Dotted keys of a configuration file, with their values as TOML writes them.</summary>
internal sealed record Keys(ImmutableSortedDictionary<string, string> Values)
{
    public static readonly Keys None = new(ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal));

    public string Toml => string.Concat(Values.Select(pair => $"{pair.Key} = {pair.Value}\n"));

    /// <summary>The value without its quotes; null if the key has its default.</summary>
    public string? this[string key] => Values.GetValueOrDefault(key)?.Trim('\'');

    public static string List<T>(IEnumerable<T> items) => $"[{string.Join(", ", items.Select(item => $"'{item}'"))}]";

    /// <summary>Reads lines of the form <c>key = value</c>.</summary>
    public static Keys Of(params IEnumerable<string> lines) =>
        lines.Select(line => line.Split(" = ", 2)).Aggregate(None, (keys, parts) => keys.With(parts[0], parts[1]));

    public Keys With(string key, string? value) => new(value is null ? Values.Remove(key) : Values.SetItem(key, value));

    public Keys With(Keys more) => new(Values.SetItems(more.Values));

    /// <summary>Gives a key one of these values, or its default.</summary>
    public Keys Draw(Random random, string key, params string?[] values) => With(key, random.Pick([null, .. values]));

    /// <summary>Reads a number, or a duration that is written in seconds.</summary>
    public double Number(string key, double usual) => this[key] switch
    {
        null => usual,
        "forever" => double.PositiveInfinity,
        var text => double.Parse(text.TrimEnd('s'), CultureInfo.InvariantCulture),
    };
}

internal static class Drawing
{
    public static T Pick<T>(this Random random, params T[] choices) => choices[random.Next(choices.Length)];

    public static bool OneIn(this Random random, int count) => random.Next(count) == 0;
}
