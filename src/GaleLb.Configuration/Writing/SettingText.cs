using System.Globalization;
using GaleLb.State.Keys;

namespace GaleLb.Configuration.Writing;

/// <summary>Formats the value of a setting for people. Digests and stored events have durations as bare milliseconds.</summary>
public static class SettingText
{
    private static readonly HashSet<string> DurationKeys =
    [
        "checks_timeout", "black_list_expiry", "flow_grace", "forget_after",
        .. DurationsOf(ServiceKeys.All), .. DurationsOf(FloatingKeys.All), .. DurationsOf(NodeKeys.Source), .. DurationsOf(CheckKeys.All),
    ];

    /// <summary>Returns the value with units, such as "10m" for "600000". The key may have its section before it.</summary>
    public static string Of(string key, string value)
    {
        string name = key[(key.LastIndexOf('.') + 1)..];
        if (name == ServiceKeys.Check.Name)
            return string.Join(", ", value.Split(", ").Select(OfCheckKey));
        return DurationKeys.Contains(name) ? Duration(value) : value;
    }

    /// <summary>Formats "30000" and "30000 ms" as "30s". Other values, such as "forever", stay as they are.</summary>
    public static string Duration(string milliseconds)
    {
        string digits = milliseconds.Replace(" ms", "", StringComparison.Ordinal);
        bool isNumber = long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long ms);
        return isNumber && ms <= long.MaxValue / TimeSpan.TicksPerMillisecond
            ? DurationText.Format(TimeSpan.FromMilliseconds(ms))
            : milliseconds;
    }

    private static string OfCheckKey(string pair) =>
        pair.Split("_ms = ") is [var name, var ms] && DurationKeys.Contains(name) ? $"{name} = \"{Duration(ms)}\"" : pair;

    private static IEnumerable<string> DurationsOf<T>(KeyTable<T> table)
        where T : class =>
        table.Keys.Where(key => key.Kind is DurationKind).Select(key => key.Name);
}
