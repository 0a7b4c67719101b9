using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace GaleLb.Harness.Benchmarks;

/// <summary>Parses the options of a benchmark: flags, and names with a value.</summary>
public sealed class Arguments
{
    private readonly string _bench;
    private readonly Dictionary<string, string> _given = new(StringComparer.Ordinal);

    /// <summary>Exits with 2 if an argument is unknown or a value is missing.</summary>
    public Arguments(string bench, IReadOnlyList<string> given, string[] flags, string[] names)
    {
        _bench = bench;
        for (int at = 0; at < given.Count; at++)
        {
            if (flags.Contains(given[at], StringComparer.Ordinal))
                _given[given[at]] = "";
            else if (!names.Contains(given[at], StringComparer.Ordinal))
                Refuse($"unknown argument {given[at]}; known are {string.Join(", ", [.. flags, .. names])}");
            else if (at + 1 == given.Count)
                Refuse($"{given[at]} needs a value");
            else
                _given[given[at]] = given[++at];
        }
    }

    public bool Has(string flag) => _given.ContainsKey(flag);

    public string? Text(string name) => _given.GetValueOrDefault(name);

    public int Count(string name, int otherwise)
    {
        if (Text(name) is not { } text)
            return otherwise;
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int count) || count == 0)
            Refuse($"{name} {text}: a whole number above 0 is expected");
        return count;
    }

    public TimeSpan Seconds(string name, double otherwise)
    {
        double seconds = otherwise;
        if (Text(name) is { } text
            && !(double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out seconds)
                && seconds is > 0 and < 1e6))
        {
            Refuse($"{name} {text}: seconds above 0 are expected");
        }

        return TimeSpan.FromSeconds(seconds);
    }

    /// <summary>Returns the names in a comma-separated value, or all names if none are given.</summary>
    public string[] Parts(string name, params string[] all)
    {
        string[] parts = Text(name)?.Split(',') ?? all;
        if (Array.Find(parts, part => !all.Contains(part, StringComparer.Ordinal)) is { } unknown)
            Refuse($"{name} {unknown}: {string.Join(", ", all)} are known");
        return parts;
    }

    [DoesNotReturn]
    private void Refuse(string why)
    {
        Console.Error.WriteLine($"bench {_bench}: {why}");
        Environment.Exit(2);
    }
}
