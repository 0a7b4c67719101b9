using System.Collections.Immutable;

namespace GaleLb.State.Keys;

/// <summary>A whole number. The default of a key may be beyond the limits, as 0 is for "no limit".</summary>
public sealed class NumberKind(long min, long max) : KeyKind<long>(KeyKinds.Number.Code)
{
    public long Min { get; } = min;

    public long Max { get; } = max;

    public override string? FindFault(long value) => value < Min || value > Max ? $"{Min} to {Max} expected, not {value}" : null;
}

/// <summary>A duration in milliseconds.</summary>
public sealed class DurationKind(long minMs, long maxMs) : KeyKind<long>(KeyKinds.Number.Code)
{
    public const long Second = 1_000, Hour = 3_600 * Second, Day = 24 * Hour;
    public const long Forever = long.MaxValue;
    public const string ForeverWord = "forever";

    public long MinMs { get; } = minMs;

    public long MaxMs { get; } = maxMs;

    public bool AllowsForever { get; init; }

    public override string Format(long value) => value == Forever ? ForeverWord : $"{value}";

    public override string? FindFault(long value)
    {
        bool isWithin = value >= MinMs && value <= MaxMs;
        if (isWithin || (AllowsForever && value == Forever))
            return null;
        string range = $"from {Describe(MinMs)} to {Describe(MaxMs)}";
        return AllowsForever ? $"{range}, or \"{ForeverWord}\", expected; not {value} ms" : $"{range} expected, not {value} ms";
    }

    private static string Describe(long ms) => ms switch
    {
        0 => "0",
        > Day when ms % Day == 0 => $"{ms / Day} days",
        _ when ms % Hour == 0 => $"{ms / Hour} h",
        _ when ms % Second == 0 => $"{ms / Second} s",
        _ => $"{ms} ms",
    };
}

/// <summary>A word of a <see cref="ChoiceKind"/>, the number that the log stores for it, and the first state version that has it.</summary>
public sealed record Choice(string Word, long Value, uint Since = 1);

/// <summary>One of several words.</summary>
public sealed class ChoiceKind(params ImmutableArray<Choice> choices) : KeyKind<long>(KeyKinds.Number.Code)
{
    public ImmutableArray<Choice> Choices { get; } = choices;

    public IEnumerable<string> Words => Choices.Select(choice => choice.Word);

    public override string Format(long value) => Find(value)?.Word ?? $"{value}";

    /// <summary>No version has an unknown number, so a decoder treats it like a word of a later version.</summary>
    internal override uint StateVersionMinOf(long value) => Find(value)?.Since ?? uint.MaxValue;

    private Choice? Find(long value) => Choices.FirstOrDefault(choice => choice.Value == value);
}
