using System.Globalization;
using GaleLb.Platform.Credentials;
using Tomlyn;

namespace GaleLb.Configuration.Toml;

/// <summary>A value of a document with its position.</summary>
public abstract class TomlValue
{
    private protected TomlValue(TomlPosition position) => Position = position;

    public TomlPosition Position { get; }

    /// <summary>The name of the type in messages, with an article: "a string".</summary>
    public abstract string TypeName { get; }

    /// <summary>A short text of the value for error messages, on one line.</summary>
    public abstract string Display { get; }

    /// <summary>Returns <see cref="Display"/>; null if this value of a dotted key may be secret.</summary>
    internal string? DisplayAt(string key) => this switch
    {
        TomlString text when SecretText.MayBeIn(text.Value, key) => null,
        TomlInteger when SecretText.MayBeIn(Display, key) => null,
        _ => Display,
    };
}

public sealed class TomlString(TomlPosition position, string value) : TomlValue(position)
{
    public string Value { get; } = value;
    public override string TypeName => "a string";
    public override string Display => TomlText.Quote(Value);
}

public sealed class TomlInteger(TomlPosition position, long value) : TomlValue(position)
{
    public long Value { get; } = value;
    public override string TypeName => "an integer";
    public override string Display => Value.ToString(CultureInfo.InvariantCulture);
}

public sealed class TomlFloat(TomlPosition position, double value) : TomlValue(position)
{
    public double Value { get; } = value;
    public override string TypeName => "a float";

    public override string Display => Value switch
    {
        double.PositiveInfinity => "inf",
        double.NegativeInfinity => "-inf",
        double.NaN => "nan",
        _ => Value.ToString("R", CultureInfo.InvariantCulture),
    };
}

public sealed class TomlBoolean(TomlPosition position, bool value) : TomlValue(position)
{
    public bool Value { get; } = value;
    public override string TypeName => "a boolean";
    public override string Display => Value ? "true" : "false";
}

/// <summary>A date, a time or both. No configuration key accepts such a value; it only occurs in error messages.</summary>
public sealed class TomlDateTime : TomlValue
{
    private readonly Tomlyn.TomlDateTime _value;

    internal TomlDateTime(TomlPosition position, Tomlyn.TomlDateTime value)
        : base(position) => _value = value;

    public override string TypeName => _value.Kind switch
    {
        TomlDateTimeKind.LocalDateTime => "a local date-time",
        TomlDateTimeKind.LocalDate => "a date",
        TomlDateTimeKind.LocalTime => "a time",
        _ => "a date-time",
    };

    /// <summary>The value in the format of RFC 3339.</summary>
    public override string Display => _value.ToString();
}

/// <summary>An array: <c>[1, 2]</c>, or an array of tables (<c>[[name]]</c>).</summary>
public sealed class TomlArray : TomlValue
{
    private readonly List<TomlValue> _items = [];

    internal TomlArray(TomlPosition position, bool isArrayOfTables)
        : base(position) => IsArrayOfTables = isArrayOfTables;

    /// <summary>Whether the array consists of <c>[[name]]</c> headers. Only these can append to it.</summary>
    public bool IsArrayOfTables { get; }

    public IReadOnlyList<TomlValue> Items => _items;
    public override string TypeName => "an array";
    public override string Display => _items.Count == 0 ? "[]" : $"an array of {_items.Count}";

    internal void Add(TomlValue value) => _items.Add(value);
}
