using System.Globalization;
using System.Text;

namespace GaleLb.Configuration;

/// <summary>Parses and formats durations such as <c>500ms</c>, <c>1.5s</c>, <c>1m30s</c>, <c>24h</c> and <c>7d</c>.</summary>
/// <remarks>
/// A duration consists of numbers with units. The units go from largest to smallest, each at most once. The resolution is 1 ms.
/// </remarks>
public static class DurationText
{
    /// <summary>Describes a valid duration in error messages.</summary>
    public const string Expected = "a duration such as \"500ms\", \"5s\", \"1m30s\" or \"24h\"";

    private const long MillisecondsMax = long.MaxValue / TimeSpan.TicksPerMillisecond;

    private static readonly (string Unit, long Milliseconds)[] Units =
        [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

    /// <summary>
    /// Parses a duration. Returns false for other text, and for a duration that exceeds the range of <see cref="TimeSpan"/>.
    /// </summary>
    public static bool TryParse(string text, out TimeSpan duration)
    {
        ArgumentNullException.ThrowIfNull(text);
        duration = TimeSpan.Zero;
        long total = 0;
        int at = 0, unitFrom = 0;
        while (at < text.Length)
        {
            int numberStart = at;
            at += RunOfDigits(text, at);
            bool hasFraction = at > numberStart && text.AsSpan(at) is ['.', >= '0' and <= '9', ..];
            if (hasFraction)
            {
                at += 1 + RunOfDigits(text, at + 1);
            }

            int unitStart = at;
            while (at < text.Length && char.IsAsciiLetterLower(text[at]))
            {
                at++;
            }

            int unit = Array.FindIndex(Units, unitFrom, u => text.AsSpan(unitStart, at - unitStart).SequenceEqual(u.Unit));
            if (unit < 0 || InMilliseconds(text.AsSpan(numberStart..unitStart), Units[unit].Milliseconds) is not { } part
                || part > MillisecondsMax - total)
            {
                return false;
            }

            total += (long)part;
            unitFrom = unit + 1;
        }

        duration = TimeSpan.FromTicks(total * TimeSpan.TicksPerMillisecond);
        return text.Length > 0;
    }

    /// <summary>
    /// Returns the shortest text that <see cref="TryParse"/> reads as the same duration. Negative durations are not allowed.
    /// </summary>
    public static string Format(TimeSpan duration)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(duration.Ticks, nameof(duration));
        long rest = duration.Ticks / TimeSpan.TicksPerMillisecond;
        StringBuilder text = new();
        foreach ((string unit, long milliseconds) in Units[1..])
        {
            if (rest >= milliseconds)
            {
                text.Append(rest / milliseconds).Append(unit);
                rest %= milliseconds;
            }
        }

        return text.Length == 0 ? "0s" : text.ToString();
    }

    /// <summary>Returns null if the text is no number, is far too large, or is finer than a millisecond.</summary>
    private static decimal? InMilliseconds(ReadOnlySpan<char> number, long unit)
    {
        bool isNumber = decimal.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out decimal count);
        return isNumber && count <= MillisecondsMax && decimal.IsInteger(count * unit) ? count * unit : null;
    }

    private static int RunOfDigits(string text, int start)
    {
        int end = start;
        while (end < text.Length && char.IsAsciiDigit(text[end]))
        {
            end++;
        }

        return end - start;
    }
}
