using Fault = (string Field, string Message);

namespace GaleLb.State.Services;

/// <summary>The rules for the fields of a health check.</summary>
public static class CheckValidation
{
    public const string FileNameExpected = "the name of a file in secrets_directory, without a path";

    private const int TextMax = ServiceCheck.TextMax;

    /// <summary>Enough for a datagram that fills an Ethernet frame.</summary>
    private const int HexDigitsMax = 3000;

    /// <summary>The limit for all steps together, and for all headers.</summary>
    private const int TotalMax = 4096;

    /// <summary>Whether a text names a file within a directory. A check can name no others, since it may send them.</summary>
    public static bool IsFileName(string text) =>
        text.Length is > 0 and <= 255 && text[0] != '.' && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_');

    internal static Fault? FindFault(ServiceCheck check) =>
        InValues(check) ?? InType(check) ?? InSteps(check) ?? InRequest(check) ?? InQuery(check) ?? InFiles(check) ?? InTimes(check);

    private static Fault? InValues(ServiceCheck check)
    {
        if (check.IsHttp && (check.Path is not ['/', ..] || check.Path.Length > TextMax || check.Path.Any(c => c is <= ' ' or > '~')))
        {
            return ("path",
                $"a path that begins with / expected, of at most {TextMax} ASCII characters without spaces; not \"{check.Path}\"");
        }

        if (check.Host.Length > 253 || !check.Host.All(IsHostCharacter))
            return ("host", $"a host name expected, without a port; not \"{check.Host}\"");
        if (check.StatusFirst < 100 || check.StatusLast > 599 || check.StatusLast < check.StatusFirst)
            return ("status", $"a status from 100 to 599, or a range such as \"200-399\", expected; not {check.StatusText}");
        if (check.DrainStatus is not 0 and (< 100 or > 599))
            return ("drain_status", $"a status from 100 to 599 expected, not {check.DrainStatus}");
        if (check.User.Any(char.IsControl))
            return ("user", "a name without control characters expected");
        return InText("send", check.Send) ?? InText("expect", check.Expect) ?? InText("query", check.Query) ?? InText("user", check.User);
    }

    private static Fault? InText(string field, string text) =>
        text.Length > TextMax ? (field, $"at most {TextMax} characters expected")
        : IsUnicode(text) ? null : (field, "Unicode text expected; this text contains half of a surrogate pair");

    /// <summary>Half of a surrogate pair is enumerated as a replacement character that the text does not have.</summary>
    private static bool IsUnicode(string text) => string.Concat(text.EnumerateRunes()) == text;

    private static Fault? InType(ServiceCheck check)
    {
        ServiceCheck usual = ServiceCheck.Default;
        CheckType[] http = [CheckType.Http, CheckType.Https], tls = [CheckType.Https, CheckType.Tls];
        CheckType[] dialogues = [CheckType.Tcp, CheckType.Tls, CheckType.Udp];
        (string Key, bool IsSet, CheckType[] Types)[] fields =
        [
            ("path", check.Path != usual.Path, http),
            ("status", check.StatusText != usual.StatusText, http),
            ("drain_status", check.DrainStatus != 0, http),
            ("method", check.Method != usual.Method, http),
            ("headers", !check.Headers.IsEmpty, http),
            ("host", check.Host.Length > 0, [.. http, CheckType.Tls]),
            ("verify", !check.Verify, tls),
            ("ca_file", check.CaFile.Length > 0, tls),
            ("cert_file", check.CertFile.Length > 0, tls),
            ("key_file", check.KeyFile.Length > 0, tls),
            ("send", check.Send.Length > 0, dialogues),
            ("steps", !check.Steps.IsEmpty, dialogues),
            ("expect", check.Expect.Length > 0, [.. dialogues, .. http, CheckType.MySql]),
            ("password_file", check.PasswordFile.Length > 0, [.. dialogues, .. http, CheckType.MySql]),
            ("query", check.Query.Length > 0, [CheckType.Dns, CheckType.MySql]),
            ("query_type", check.QueryType != usual.QueryType, [CheckType.Dns]),
            ("user", check.User.Length > 0, [.. http, CheckType.MySql]),
        ];
        if (Array.Find(fields, field => field.IsSet && !field.Types.Contains(check.Type)) is not { IsSet: true } wrong)
            return null;
        string[] names = [.. wrong.Types.Select(type => $"\"{ServiceCheck.Types[(int)type].Name}\"")];
        string types = names.Length == 1 ? $"type {names[0]}" : $"types {string.Join(", ", names[..^1])} and {names[^1]}";
        return ("type", $"{wrong.Key} is for the {types}, not for \"{check.TypeName}\"");
    }

    private static Fault? InSteps(ServiceCheck check)
    {
        if (check.Steps.IsEmpty)
            return null;
        if (check.Send.Length > 0 || check.Expect.Length > 0)
            return ("steps", "either steps, or send and expect, expected; not both");
        if (check.Steps.Length > ServiceCheck.StepsMax)
            return ("steps", $"at most {ServiceCheck.StepsMax} steps expected, not {check.Steps.Length}");
        for (int i = 0; i < check.Steps.Length; i++)
        {
            CheckStep step = check.Steps[i];
            string? wrong = step.IsHex ? InHex(step.Text) : step.Text.Length == 0 ? "a text expected" : InText("", step.Text)?.Message;
            if (wrong is not null)
                return ("steps", $"{step.Key} of step {i + 1}: {wrong}");
        }

        return check.Steps.Sum(step => step.Text.Length) > TotalMax
            ? ("steps", $"at most {TotalMax} characters expected in all steps together")
            : null;
    }

    private static string? InHex(string text) =>
        text.Length > HexDigitsMax ? $"at most {HexDigitsMax} characters expected"
        : text.Split(' ', StringSplitOptions.RemoveEmptyEntries) is { Length: > 0 } groups
        && groups.All(digits => digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit)) ? null
        : "pairs of hexadecimal digits such as \"00ff\" expected";

    private static Fault? InRequest(ServiceCheck check)
    {
        if (check.Method.Length is 0 or > 32 || !check.Method.All(char.IsAsciiLetterUpper))
            return ("method", $"a method in capital letters, such as \"HEAD\", expected; not \"{check.Method}\"");
        if (check.Method == "HEAD" && check.Expect.Length > 0)
            return ("expect", "the answer to HEAD has no body; expected another method");
        if (check.IsHttp && check.User.Contains(':', StringComparison.Ordinal))
            return ("user", "a name without ':' expected");
        if (check.Headers.Length > ServiceCheck.HeadersMax || check.Headers.Sum(h => h.Name.Length + h.Value.Length) > TotalMax)
            return ("headers", $"at most {ServiceCheck.HeadersMax} headers with {TotalMax} characters together expected");
        HashSet<string> names = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string value) in check.Headers)
        {
            // The characters of a token (RFC 9110, section 5.6.2).
            if (name.Length is 0 or > TextMax
                || !name.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c, StringComparison.Ordinal)))
            {
                return ("headers", $"the name of a header, such as \"X-Check\", expected; not \"{name}\"");
            }

            if (value.Length > TextMax || value.Any(c => c is < ' ' or > '~'))
                return ("headers", $"{name}: at most {TextMax} ASCII characters on one line expected");
            if (name.ToLowerInvariant() is "connection" or "content-length" or "transfer-encoding")
                return ("headers", $"{name} depends on how the check sends its request; expected other headers");
            if (!names.Add(name))
                return ("headers", $"{name} is listed twice");
        }

        return check.User.Length > 0 && names.Contains("Authorization")
            ? ("user", "either user or the header Authorization expected; not both")
            : null;
    }

    private static Fault? InQuery(ServiceCheck check) => check switch
    {
        { Type: CheckType.Dns } when !IsDnsName(check.Query) =>
            ("query", $"a name that the server can resolve, such as \"example.com\", expected; not \"{check.Query}\""),
        { QueryTypeName: "" } => ("query_type", $"a known type of record expected, not {check.QueryType}"),
        { Type: CheckType.MySql, User: "" } => ("user", "the user to log in as is expected, because servers block clients that do not"),
        { Type: CheckType.MySql, Query: "", Expect: not "" } => ("expect", "it needs query, which is missing"),
        _ => null,
    };

    private static bool IsDnsName(string text)
    {
        string name = text.EndsWith('.') ? text[..^1] : text;
        return text == "." || (name.Length <= 253 && name.All(IsHostCharacter) && name.Split('.').All(l => l.Length is > 0 and <= 63));
    }

    private static bool IsHostCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_';

    private static Fault? InFiles(ServiceCheck check)
    {
        foreach ((string field, string name) in check.Files.Where(file => !IsFileName(file.Name)))
            return (field, $"{FileNameExpected}, expected; not \"{name}\"");
        if (check.CertFile.Length > 0 != check.KeyFile.Length > 0)
            return (check.KeyFile.Length > 0 ? "cert_file" : "key_file", "cert_file and key_file are expected together");
        if (check.CaFile.Length > 0 && !check.Verify)
            return ("ca_file", "it has no effect with verify = false; expected only one of them");
        if (check.Steps.Where(step => !step.Sends).Select(step => step.Text).Append(check.Expect).Any(HasMark) && check.IsExtended)
            return (HasMark(check.Expect) ? "expect" : "steps", $"{ServiceCheck.PasswordMark} can only be sent, not expected");
        // Without any field of later releases, the mark is a text like any other.
        bool sendsPassword = (HasMark(check.Send) && check.IsExtended)
            || check.Steps.Select(step => step.Text).Concat(check.Headers.Select(header => header.Value)).Any(HasMark);
        if (sendsPassword && check.PasswordFile.Length == 0)
            return ("password_file", $"a file is expected, because the check sends {ServiceCheck.PasswordMark}");
        return check.PasswordFile.Length > 0 && !sendsPassword && check.User.Length == 0
            ? ("password_file", $"it is not used; expected user, or {ServiceCheck.PasswordMark} in a text to send or in a header")
            : null;
    }

    private static bool HasMark(string text) => text.Contains(ServiceCheck.PasswordMark, StringComparison.Ordinal);

    private static Fault? InTimes(ServiceCheck check)
    {
        const int countMax = ServiceCheck.CountMax;
        if (check.IntervalMs is < 100 or > ServiceCheck.IntervalMsMax)
            return ("interval", $"from 100 ms to 1 h expected, not {check.IntervalMs} ms");
        if (check.TimeoutMs < 10 || check.TimeoutMs > check.IntervalMs)
            return ("timeout", $"from 10 ms to the interval of {check.IntervalMs} ms expected, not {check.TimeoutMs} ms");
        if (check.Rise is < 1 or > countMax || check.Fall is < 1 or > countMax)
            return (check.Rise is < 1 or > countMax ? "rise" : "fall", $"from 1 to {countMax} expected");
        return null;
    }
}
