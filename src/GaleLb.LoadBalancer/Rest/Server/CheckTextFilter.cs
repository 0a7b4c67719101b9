using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.RegularExpressions;
using GaleLb.State;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>
/// Hides the texts that checks send in the responses to one caller without a token. It works on the finished response, because events,
/// settings and the findings of other replicas have checks inside of sentences. Not thread-safe.
/// </summary>
/// <param name="isExempt">Called for a response with such a text; true lets it pass as it is.</param>
internal sealed partial class CheckTextFilter(Func<ClusterState> state, Func<bool> isExempt)
{
    public const string Hidden = "(needs a token)";

    /// <summary>A shorter text would also be found in names and numbers.</summary>
    private const int EchoLengthMin = 4;

    private const string SentKeys = "(send|steps|headers|query|user)";

    private (object? Services, object? Floating, string[] Texts) _sent = (null, null, []);

    /// <summary>Returns null for a caller with a token.</summary>
    public static CheckTextFilter? Of(HttpContext context) => context.Features.Get<CheckTextFilter>();

    /// <summary>Returns the texts of a check that need a token.</summary>
    public static IEnumerable<string> SentBy(ServiceCheck? check)
    {
        if (check is null)
            return [];
        string[] texts =
        [
            check.Send, check.Query, check.User, .. check.Path.Split('?', 2).Skip(1), .. check.Headers.Select(header => header.Value),
            .. check.Steps.Where(step => step.Sends).Select(step => step.Text),
        ];
        return texts.Where(text => text.Length > 0);
    }

    /// <summary>Whether the caller must not get a file with these checks. With hidden texts, applying it would break them.</summary>
    public bool Refuses(IEnumerable<ServiceCheck?> checks) => checks.SelectMany(SentBy).Any() && !isExempt();

    /// <summary>Returns the body of a response without the texts; null if it stays as it is.</summary>
    public byte[]? Apply(string? mediaType, ReadOnlySpan<byte> body)
    {
        byte[]? changed = null;
        if (mediaType?.Contains("json", StringComparison.Ordinal) == true)
            changed = InJson(body);
        else if (mediaType?.StartsWith("text/plain", StringComparison.Ordinal) == true && MayHaveText(body))
            changed = InLines(Encoding.UTF8.GetString(body));
        return changed is null || isExempt() ? null : changed;
    }

    /// <summary>Most responses, and the largest ones, need not be parsed.</summary>
    private static bool MayHaveText(ReadOnlySpan<byte> body) => HasCheck(body) || HasReason(body);

    private static bool HasCheck(ReadOnlySpan<byte> body) =>
        body.IndexOf("\"check\":{"u8) >= 0 || body.IndexOf("type = "u8) >= 0 || body.IndexOf("check."u8) >= 0;

    private static bool HasReason(ReadOnlySpan<byte> body) => body.IndexOf("://"u8) >= 0 || body.IndexOf(" answer"u8) >= 0;

    /// <param name="key">The key of the check.</param>
    /// <param name="field">The innermost field, which is another one in steps and headers.</param>
    private static string InCheck(string key, string field, string value) => key switch
    {
        "send" or "query" or "user" or "headers" when value.Length > 0 => Hidden,
        "steps" when field.StartsWith("send", StringComparison.Ordinal) => Hidden,
        "path" when value.Split('?', 2) is [var path, [_, ..]] => $"{path}?{Hidden}",
        _ => value,
    };

    /// <summary>
    /// Finds the first such text in the description of a check or of its change, and all that follows. Descriptions do not escape quotation
    /// marks, so the end of the text is unknown.
    /// </summary>
    [GeneratedRegex(
        $"""(?<before>\btype = ".*?(, {SentKeys} = |, path = "[^?]*?\?)|\bcheck\.({SentKeys}(:| from) |path(:| from) [^?]*\?)).+""",
        RegexOptions.Singleline | RegexOptions.ExplicitCapture, Timeout.Infinite)]
    private static partial Regex Description();

    [GeneratedRegex(@"(?<before>https?://[^\s?]*\?)\S+", RegexOptions.None, Timeout.Infinite)]
    private static partial Regex QueryOfUrl();

    private byte[]? InLines(string text)
    {
        string shown = string.Join('\n', text.Split('\n').Select(InSentence));
        return shown == text ? null : Encoding.UTF8.GetBytes(shown);
    }

    private byte[]? InJson(ReadOnlySpan<byte> json)
    {
        if (!MayHaveText(json))
            return null;
        ArrayBufferWriter<byte> shown = new();
        Utf8JsonReader reader = new(json);
        (int copied, int? checkDepth, string key, string field) = (0, null, "", "");
        while (reader.Read())
        {
            switch (reader.TokenType)
            {
                case JsonTokenType.PropertyName:
                    field = reader.GetString()!;
                    key = reader.CurrentDepth == checkDepth + 1 ? field : key;
                    break;
                case JsonTokenType.StartObject when field == "check":
                    checkDepth ??= reader.CurrentDepth;
                    break;
                case JsonTokenType.EndObject when reader.CurrentDepth == checkDepth:
                    (checkDepth, field) = (null, "");
                    break;
                case JsonTokenType.String when checkDepth is not null || MayHaveText(reader.ValueSpan):
                    string value = reader.GetString()!, rest = checkDepth is null ? InSentence(value) : InCheck(key, field, value);
                    if (rest == value)
                        break;
                    int start = (int)reader.TokenStartIndex + 1;
                    shown.Write(json[copied..start]);
                    shown.Write(JsonEncodedText.Encode(rest, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes);
                    copied = start + reader.ValueSpan.Length;
                    break;
            }
        }

        return copied == 0 ? null : [.. shown.WrittenSpan, .. json[copied..]];
    }

    private string InSentence(string text)
    {
        text = Description().Replace(QueryOfUrl().Replace(text, "${before}" + Hidden), "${before}" + Hidden);
        // The reason of a failed check quotes the answer, in which a server can repeat what it got.
        if (text.IndexOf(" answer", StringComparison.Ordinal) is not (>= 0 and var at))
            return text;
        return text[..at] + LinesSent().Aggregate(text[at..], (rest, sent) => rest.Replace(sent, Hidden, StringComparison.Ordinal));
    }

    /// <summary>The longest first, because one can contain another.</summary>
    private string[] LinesSent()
    {
        ClusterState now = state();
        if (_sent.Services == now.Services && now.Floating.Equals(_sent.Floating))
            return _sent.Texts;
        IEnumerable<ServiceCheck?> checks = now.Services.Values.SelectMany(s => new[] { s.Definition.HealthCheck, s.Forwarded.HealthCheck })
            .Concat(now.Floating.Select(floating => floating.HealthCheck));
        IEnumerable<string> lines =
            checks.SelectMany(SentBy).SelectMany(text => text.Split(['\r', '\n', '\0'], StringSplitOptions.TrimEntries));
        _sent = (now.Services, now.Floating, [.. lines.Where(line => line.Length >= EchoLengthMin).Distinct().OrderBy(l => -l.Length)]);
        return _sent.Texts;
    }
}
