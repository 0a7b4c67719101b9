using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Numerics;
using GaleLb.Configuration.Toml;
using GaleLb.Platform.Credentials;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Schema;

/// <summary>Value types that both programs use: numbers, durations, choices, lists.</summary>
internal static class ValueKinds
{
    public static readonly ValueKind<bool> Boolean = new("true or false", ReadBoolean) { Shape = new ValueShape.Flag() };

    public static readonly ValueKind<bool?> OptionalBoolean = new(
        Boolean.Name, (TomlValue value, string path, ConfigurationReport report, out bool? result) =>
        {
            result = Boolean.TryRead(value, path, report, out bool flag) ? flag : null;
            return result is not null;
        })
    { Shape = Boolean.Shape };

    public static readonly ValueKind<ushort> Port =
        WholeNumber<ushort>("a port from 1 to 65535", new ValueShape.Number(1, ushort.MaxValue));

    /// <summary>A port, a range or a list of ports: <c>443</c>, <c>"10000-10999"</c> or <c>[80, 443]</c>.</summary>
    public static readonly ValueKind<ServicePorts> Ports = new($"{Port.Name}, or {ServicePorts.Expected}", ReadPorts)
    {
        Shape = new ValueShape.AnyOf(Port.Shape, new ValueShape.Text(), new ValueShape.List(Port.Shape, MayBeEmpty: false)),
    };

    /// <summary>A share from 0 to 1 with at most three decimals, stored in thousandths.</summary>
    public static readonly ValueKind<int> SharePermille =
        new("a share from 0.0 to 1.0", ReadSharePermille) { Shape = new ValueShape.Number(0, 1, IsWhole: false) };

    public static ValueKind<int> Integer(int min, int max) =>
        WholeNumber<int>($"an integer from {min} to {max}", new ValueShape.Number(min, max));

    public static ValueKind<T> WholeNumber<T>(string name, params ImmutableArray<ValueShape.Number> ranges)
        where T : struct, IBinaryInteger<T> =>
        new(name, (TomlValue value, string path, ConfigurationReport report, out T result) =>
        {
            result = default;
            if (value is not TomlInteger integer)
            {
                return Fail(value, path, report, name);
            }

            result = T.CreateTruncating(integer.Value);
            return ranges.Any(range => integer.Value >= range.Min && integer.Value <= range.Max)
                || Fail(value, path, report, name, "is out of range");
        })
        { Shape = ranges is [var only] ? only : new ValueShape.AnyOf([.. ranges]) };

    /// <summary>A string that <paramref name="parse"/> accepts.</summary>
    /// <param name="why">Why other strings are invalid.</param>
    public static ValueKind<T> Text<T>(string name, TryParse<T> parse, string why = "is not one") =>
        new(name, (TomlValue value, string path, ConfigurationReport report, [MaybeNullWhen(false)] out T result) =>
        {
            result = default;
            return value is TomlString text
                ? parse(text.Value, out result) || Fail(value, path, report, name, why)
                : Fail(value, path, report, name);
        });

    public static ValueKind<TimeSpan> Duration(string min, string max)
    {
        TimeSpan shortest = ParseDuration(min), longest = ParseDuration(max);
        string name = $"a duration from \"{min}\" to \"{max}\"";
        return new ValueKind<TimeSpan>(name, (TomlValue value, string path, ConfigurationReport report, out TimeSpan result) =>
        {
            result = TimeSpan.Zero;
            if (value is not TomlString text)
            {
                return Fail(value, path, report, DurationText.Expected);
            }

            if (!DurationText.TryParse(text.Value, out result))
            {
                return Fail(value, path, report, DurationText.Expected, "is not a duration");
            }

            return (result >= shortest && result <= longest) || Fail(value, path, report, name, "is out of range");
        })
        { Shape = new ValueShape.Duration() };
    }

    /// <summary>A duration, or one of several words for special values.</summary>
    public static ValueKind<TimeSpan?> DurationOr(string min, string max, params (string Word, TimeSpan? Value)[] words)
    {
        ValueKind<TimeSpan> duration = Duration(min, max);
        string name = $"{duration.Name}, or {string.Join(" or ", words.Select(w => $"\"{w.Word}\""))}";
        return new ValueKind<TimeSpan?>(name, (TomlValue value, string path, ConfigurationReport report, out TimeSpan? result) =>
        {
            result = null;
            if (value is not TomlString text)
            {
                return Fail(value, path, report, name);
            }

            foreach ((string word, TimeSpan? meaning) in words)
            {
                if (text.Value == word)
                {
                    result = meaning;
                    return true;
                }
            }

            if (!DurationText.TryParse(text.Value, out _))
            {
                return Fail(value, path, report, name, "is not known");
            }

            bool isRead = duration.TryRead(value, path, report, out TimeSpan read);
            result = read;
            return isRead;
        })
        { Shape = new ValueShape.AnyOf(duration.Shape, new ValueShape.Words([.. words.Select(w => w.Word)])) };
    }

    /// <summary>One of several words.</summary>
    public static ValueKind<T> Choice<T>(params (string Word, T Value)[] choices)
        where T : struct
    {
        ValueKind<T> kind = Text<T>(string.Join(" or ", choices.Select(c => $"\"{c.Word}\"")), Find, "is not known");
        return kind with { Shape = new ValueShape.Words([.. choices.Select(c => c.Word)]) };

        bool Find(string text, out T result)
        {
            int choice = Array.FindIndex(choices, c => c.Word == text);
            result = choice < 0 ? default : choices[choice].Value;
            return choice >= 0;
        }
    }

    /// <summary>An array without duplicates, whose items all have the same type.</summary>
    public static ValueKind<ImmutableArray<T>> ListOf<T>(ValueKind<T> item, string name, bool mayBeEmpty = true)
    {
        return new ValueKind<ImmutableArray<T>>(
            name, (TomlValue value, string path, ConfigurationReport report, out ImmutableArray<T> result) =>
        {
            result = [];
            if (value is not TomlArray array)
            {
                return Fail(value, path, report, name);
            }

            if (array.Items.Count == 0 && !mayBeEmpty)
            {
                return Fail(value, path, report, name, "is empty");
            }

            bool complete = true;
            Dictionary<string, int> seen = new(StringComparer.Ordinal);
            ImmutableArray<T>.Builder items = ImmutableArray.CreateBuilder<T>(array.Items.Count);
            for (int i = 0; i < array.Items.Count; i++)
            {
                string itemPath = string.Create(CultureInfo.InvariantCulture, $"{path}[{i}]");
                if (!item.TryRead(array.Items[i], itemPath, report, out T? read))
                {
                    complete = false;
                    continue;
                }

                if (seen.TryAdd(read!.ToString()!, i))
                {
                    items.Add(read);
                    continue;
                }

                report.Error(
                    array.Items[i].Position, itemPath,
                    $"{read} is listed twice (item {seen[read.ToString()!] + 1} is the same); expected every one once");
                complete = false;
            }

            result = items.DrainToImmutable();
            return complete;
        })
        { Empty = [], Shape = new ValueShape.List(item.Shape, mayBeEmpty) };
    }

    /// <param name="why">Why the value is invalid; null if it has the wrong type.</param>
    public static bool Fail(TomlValue value, string path, ConfigurationReport report, string expected, string? why = null)
    {
        report.Error(value.Position, path, why is null
            ? $"{Subject(value, value.DisplayAt(path) ?? value.TypeName)}; expected {expected}"
            : $"{value.DisplayAt(path) ?? SecretText.Hidden} {why}; expected {expected}");
        return false;
    }

    private static string Subject(TomlValue value, string shown) =>
        shown == value.TypeName || value is TomlArray ? $"is {shown}" : $"{shown} is {value.TypeName}";

    private static bool ReadBoolean(TomlValue value, string path, ConfigurationReport report, out bool result)
    {
        result = value is TomlBoolean { Value: true };
        return value is TomlBoolean || Fail(value, path, report, Boolean.Name);
    }

    private static bool ReadPorts(TomlValue value, string path, ConfigurationReport report, out ServicePorts result)
    {
        result = default;
        if (value is TomlString text)
        {
            return ServicePorts.TryParseRange(text.Value, out result) || Fail(value, path, report, Ports.Name, "is no range of ports");
        }

        if (value is TomlArray)
        {
            if (!ListOf(Port, Ports.Name, mayBeEmpty: false).TryRead(value, path, report, out ImmutableArray<ushort> listed))
            {
                return false;
            }

            result = ServicePorts.Of(listed);
            return listed.Length <= ServicePorts.ListMax
                || Fail(value, path, report, $"at most {ServicePorts.ListMax}, or a range", $"has {listed.Length} ports");
        }

        if (value is not TomlInteger)
        {
            return Fail(value, path, report, Ports.Name);
        }

        bool isPort = Port.TryRead(value, path, report, out ushort port);
        result = new ServicePorts(port, port);
        return isPort;
    }

    private static bool ReadSharePermille(TomlValue value, string path, ConfigurationReport report, out int result)
    {
        result = 0;
        if (value is TomlInteger { Value: 0 or 1 } whole)
        {
            result = (int)whole.Value * 1000;
            return true;
        }

        if (value is not TomlFloat share)
        {
            return Fail(value, path, report, SharePermille.Name, value is TomlInteger ? "is out of range" : null);
        }

        if (!(share.Value >= 0 && share.Value <= 1))
        {
            return Fail(value, path, report, SharePermille.Name, "is out of range");
        }

        result = (int)Math.Round(share.Value * 1000);
        return Math.Abs((share.Value * 1000) - result) < 1e-6
            || Fail(value, path, report, "at most three decimals", "is too fine");
    }

    public static TimeSpan ParseDuration(string text) =>
        DurationText.TryParse(text, out TimeSpan duration)
            ? duration
            : throw new ArgumentException($"{text} is not a duration", nameof(text));
}
