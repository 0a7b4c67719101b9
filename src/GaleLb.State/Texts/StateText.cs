using System.Collections.Immutable;
using GaleLb.State.Formats;
using GaleLb.State.Released;

namespace GaleLb.State.Texts;

/// <summary>
/// A text in the replicated state: a code and its values, which can be texts themselves. The sentence is created when it is shown, so that
/// replicas of different releases have the same state.
/// </summary>
public sealed class StateText : IEquatable<StateText>
{
    /// <summary>As many differences as an event stores: together they always exceed the length at which texts are shortened.</summary>
    public const int DifferencesMax = 40;

    private readonly string _literal = "";

    public StateText(TextCode code, params ReadOnlySpan<StateText> values) => (Code, Values) = (code, [.. values]);

    private StateText(string literal) => (_literal, Values) = (literal, []);

    public TextCode Code { get; }

    public ImmutableArray<StateText> Values { get; }

    public static implicit operator StateText(string literal) => new(literal);

    public static implicit operator StateText(long number) => new($"{number}");

    public static implicit operator StateText(TextCode code) => new(code);

    /// <summary>Returns the text as a state of this version stores it.</summary>
    internal StateText For(uint stateVersion)
    {
        if (Code == TextCode.Literal)
            return CanonicalWriter.Fit(_literal);
        if (stateVersion < StateVersions.TextCodes)
            return CanonicalWriter.Fit(Format(text => ReleasedTexts.Of(text.Code)));
        return new StateText(Code, [.. Values.Select(v => v.For(stateVersion))]);
    }

    public override string ToString() => Format(CurrentTexts.Of);

    public bool Equals(StateText? other)
    {
        if (other is null)
            return false;
        return Code == other.Code && _literal == other._literal && Values.AsSpan().SequenceEqual(other.Values.AsSpan());
    }

    public override bool Equals(object? obj) => Equals(obj as StateText);

    public override int GetHashCode() => HashCode.Combine(Code, _literal, Values.Length);

    private string Format(Func<StateText, string> sentences)
    {
        if (Code == TextCode.Literal)
            return _literal;
        string[] values = [.. Values.Select(v => v.Format(sentences))];
        return Code switch
        {
            TextCode.List => string.Join(", ", values),
            TextCode.Differences => Shorten(string.Join("; ", values)),
            TextCode.Finding => $"{Events.FindingKey.Of(this)}",
            _ => Fill(sentences(this), values),
        };
    }

    private static string Shorten(string text) =>
        text.Length > NameRules.TextMax ? string.Concat(text.AsSpan(0, NameRules.TextMax), "…") : text;

    /// <summary>Replaces {0}, {1}, … with the values. A damaged state can have too few of them.</summary>
    private static string Fill(string sentence, string[] values)
    {
        System.Text.StringBuilder text = new();
        for (int at = 0; at < sentence.Length; at++)
        {
            if (sentence.AsSpan(at) is ['{', char digit, '}', ..] && char.IsAsciiDigit(digit))
            {
                text.Append(values.ElementAtOrDefault(digit - '0'));
                at += 2;
            }
            else
            {
                text.Append(sentence[at]);
            }
        }

        return text.ToString();
    }
}
