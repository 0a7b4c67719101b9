using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;

namespace GaleLb.State.Released;

/// <summary>
/// The encoding of an origin in state versions 1 to 11: one text, such as "rest 10.0.0.9 token deploy at ID", "leader at ID" or
/// "reload ID". It never changes.
/// </summary>
internal static class ReleasedOrigins
{
    public static string Write(EventOrigin origin)
    {
        string text = origin.Token is null ? origin.Source : $"{origin.Source} token {origin.Token}";
        if (origin.Replica.IsNone || origin.Kind is OriginKind.File or OriginKind.PartialBootstrap)
            return text;
        string signed = $"{text} at {origin.Replica}";
        return signed.Length > CommandEnvelope.OriginMax ? text : signed;
    }

    /// <summary>Every text is written back as it was read, because the digest of a state covers it.</summary>
    public static EventOrigin Read(string text)
    {
        if (text == Bootstrap.PartialOrigin.Source)
            return Bootstrap.PartialOrigin;
        EventOrigin parts = Split(text), origin = Write(parts) == text ? parts : new(text);
        return text.StartsWith("rest ", StringComparison.Ordinal) ? origin with { Kind = OriginKind.Request } : origin;
    }

    private static EventOrigin Split(string text) => text.Split(' ') switch
    {
        [.. var words, "at", var id] when MemberId.TryParse(id, out MemberId replica) => Unsigned(words) with { Replica = replica },
        [var word and ("reload" or "replica"), var id] when MemberId.TryParse(id, out MemberId replica) =>
            EventOrigin.OfFile(word, replica),
        var words => Unsigned(words),
    };

    private static EventOrigin Unsigned(string[] words) => words switch
    {
        ["rest", var caller] => OfCaller(caller),
        ["rest", var caller, "token", var name] => OfCaller(caller) with { Token = name },
        _ => new(string.Join(' ', words)),
    };

    private static EventOrigin OfCaller(string text) => new($"rest {text}") { Caller = text.Length > 0 ? text : null };
}
