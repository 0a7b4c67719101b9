using System.Runtime.CompilerServices;

namespace GaleLb.Bpf.Tests.Fuzz;

/// <summary>A program violated a rule. Contains the name of the rule and the details.</summary>
internal sealed class InvariantException(string invariant, string detail) : Exception($"{invariant}: {detail}")
{
    /// <summary>The name of the rule. A smaller packet shows the same failure only if it violates the same rule.</summary>
    public string Invariant { get; } = invariant;

    public static void Check(bool holds, string invariant, string detail)
    {
        if (!holds)
            throw new InvariantException(invariant, detail);
    }

    /// <summary>Checks a rule. The detail is formatted only if the rule is violated.</summary>
    public static void Check(bool holds, string invariant, [InterpolatedStringHandlerArgument(nameof(holds))] ref Detail detail)
    {
        if (!holds)
            throw new InvariantException(invariant, detail.ToString());
    }

    /// <summary>Compares frames byte by byte.</summary>
    public static void CheckSame(ReadOnlySpan<byte> actual, ReadOnlySpan<byte> expected, string invariant)
    {
        if (actual.SequenceEqual(expected))
            return;
        int at = actual.CommonPrefixLength(expected);
        throw new InvariantException(
            invariant,
            $"{actual.Length} bytes where {expected.Length} belong, the first that differs at {at}: expected "
            + $"{Convert.ToHexStringLower(expected)}");
    }

    /// <summary>An interpolated string that is formatted only if the rule is violated.</summary>
    [InterpolatedStringHandler]
    internal ref struct Detail
    {
        private DefaultInterpolatedStringHandler _text;

        public Detail(int literalLength, int formattedCount, bool holds, out bool needed)
        {
            needed = !holds;
            _text = needed ? new DefaultInterpolatedStringHandler(literalLength, formattedCount) : default;
        }

        public void AppendLiteral(string literal) => _text.AppendLiteral(literal);

        public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

        public void AppendFormatted<T>(T value, string format) => _text.AppendFormatted(value, format);

        public override readonly string ToString() => _text.ToString();
    }
}
