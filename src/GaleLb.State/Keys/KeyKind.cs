using System.Collections.Immutable;
using GaleLb.State.Formats;

namespace GaleLb.State.Keys;

/// <summary>The type of a key's values, with their limits. Files, REST and galectl each have one spelling for each kind.</summary>
public abstract class KeyKind
{
    /// <summary>Stands for a value in the help of galectl.</summary>
    public string Placeholder { get; init; } = "VALUE";

    /// <summary>Whether an option of galectl can be repeated for more items.</summary>
    public virtual bool IsList => false;
}

/// <summary>A kind whose values are of type <typeparamref name="T"/>.</summary>
public class KeyKind<T> : KeyKind
{
    internal KeyKind(FieldCodec.Element<T> code) => Code = code;

    /// <summary>Writes or reads a value in the log.</summary>
    internal FieldCodec.Element<T> Code { get; }

    /// <summary>Replicas compare this text, so it never changes.</summary>
    public virtual string Format(T value) => $"{value}";

    /// <summary>Returns why a value is beyond the limits; null if it is not.</summary>
    public virtual string? FindFault(T value) => null;

    internal virtual bool AreSame(T one, T other) => EqualityComparer<T>.Default.Equals(one, other);

    internal virtual uint StateVersionMinOf(T value) => 1;
}

public sealed class FlagKind() : KeyKind<bool>(static (scoped ref codec, flag) => codec.Bool(flag))
{
    public override string Format(bool value) => value ? "true" : "false";
}

/// <summary>A flag that is null if it is omitted, because other keys decide then.</summary>
public sealed class OptionalFlagKind() : KeyKind<bool?>(static (scoped ref codec, flag) => codec.Bool(flag))
{
    public override string Format(bool? value) => value is { } flag ? KeyKinds.Flag.Format(flag) : "";
}

/// <summary>A list, whose order counts.</summary>
/// <param name="expected">Describes a valid list as a file has it, with an article.</param>
public sealed class ListKind<T>(KeyKind<T> item, int countMax, string expected = "") : KeyKind<ImmutableArray<T>>(
    (scoped ref codec, items) => codec.List(codec.IsWriting ? items : null, countMax, elementBytesMin: 1, item.Code))
{
    public KeyKind<T> Item { get; } = item;

    public string Expected { get; } = expected;

    public override bool IsList => true;

    public override string Format(ImmutableArray<T> value) => string.Join(',', value);

    internal override bool AreSame(ImmutableArray<T> one, ImmutableArray<T> other) => one == other || one.SequenceEqual(other);
}

/// <summary>A value that has keys of its own, such as the check of a service. It is null if it is omitted.</summary>
public sealed class TableKind<T>(KeyTable<T> table) : KeyKind<T?>((scoped ref codec, value) => codec.Tagged(table, value))
    where T : class
{
    public KeyTable<T> Table { get; } = table;

    internal override uint StateVersionMinOf(T? value) => Table.StateVersionMinOf(value!);
}
