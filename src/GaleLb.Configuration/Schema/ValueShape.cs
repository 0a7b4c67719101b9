using System.Collections.Immutable;

namespace GaleLb.Configuration.Schema;

/// <summary>What an editor can check of a value. The JSON Schemas are written from it. A reader may refuse more, but never less.</summary>
internal abstract record ValueShape
{
    public sealed record Flag : ValueShape;

    public sealed record Text : ValueShape;

    public sealed record Duration : ValueShape;

    public sealed record Number(long Min, long Max, bool IsWhole = true) : ValueShape;

    public sealed record Words(params ImmutableArray<string> All) : ValueShape;

    public sealed record List(ValueShape Item, bool MayBeEmpty = true) : ValueShape;

    /// <summary>A table with keys of the user's choice.</summary>
    public sealed record Map(ValueShape Value) : ValueShape;

    public sealed record Table(params ImmutableArray<(string Key, ValueShape Value)> Members) : ValueShape;

    public sealed record AnyOf(params ImmutableArray<ValueShape> Shapes) : ValueShape;

    /// <summary>The keys of all tables in such a value.</summary>
    public IEnumerable<string> InnerKeys => this switch
    {
        List list => list.Item.InnerKeys,
        Table table => table.Members.SelectMany(member => member.Value.InnerKeys.Append(member.Key)),
        AnyOf any => any.Shapes.SelectMany(shape => shape.InnerKeys),
        _ => [],
    };
}
