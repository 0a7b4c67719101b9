using GaleLb.State.Keys;
using Fault = (string Field, string Message);

namespace GaleLb.State.Services;

/// <summary>The rules of a health check beyond the limits of single keys.</summary>
internal static class CheckValidation
{
    private const int TextMax = ServiceCheck.TextMax;

    /// <summary>Enough for a datagram that fills an Ethernet frame.</summary>
    private const int HexDigitsMax = 3000;

    /// <summary>The limit for all steps together, and for all headers.</summary>
    private const int TotalMax = 4096;

    /// <summary>Stored answers have the field of the first fault, so the order of released rules never changes.</summary>
    public static Fault? FindFault(ServiceCheck check, uint stateVersion) =>
        InValues(check) ?? InTexts(check) ?? InType(check) ?? InSteps(check) ?? InRequest(check) ?? InQuery(check)
        ?? InFileNames(check) ?? InFiles(check) ?? CheckKeys.Interval.Check(check) ?? InTimes(check, stateVersion)
        ?? CheckKeys.All.FindFault(check) ?? InFallback(check) ?? InPostgreSql(check);

    private static Fault? InTimes(ServiceCheck check, uint stateVersion) =>
        stateVersion < StateVersions.LongCheckTimeouts && check.TimeoutMs > check.IntervalMs
            ? ("timeout", $"from 10 ms to the interval of {check.IntervalMs} ms expected, not {check.TimeoutMs} ms")
            : null;

    private static Fault? InPostgreSql(ServiceCheck check) => check switch
    {
        { Type: not CheckType.PostgreSql } => null,
        { Login: false, Query: not "" } => ("query", "it cannot run with login = false; expected only one of them"),
        { Login: false, PasswordFile: not "" } => ("password_file", "it has no effect with login = false; expected only one of them"),
        _ when check.Database.Any(char.IsControl) => ("database", "a name without control characters expected"),
        _ when check.Query.Contains('\0', StringComparison.Ordinal) => ("query", "a statement without a zero byte expected"),
        _ => null,
    };

    private static Fault? InFallback(ServiceCheck check) => check switch
    {
        { FallbackPort: not 0, RefusalGraceMs: not 0 } => ("refusal_grace", "either fallback_port or refusal_grace expected; not both"),
        { PortOptional: true, HasFallback: false } => ("port_optional", "fallback_port or refusal_grace is expected with it"),
        { HasFallback: true, Port: 0 } => ("port", "a port is expected with fallback_port and refusal_grace"),
        _ => null,
    };

    private static Fault? InValues(ServiceCheck check)
    {
        bool isPath = check.Path is ['/', ..] && check.Path.Length <= TextMax && check.Path.All(c => c is > ' ' and <= '~');
        if (check.IsHttp && !isPath)
        {
            return ("path",
                $"a path that begins with / expected, of at most {TextMax} ASCII characters without spaces; not \"{check.Path}\"");
        }

        if (check.Host.Length > 253 || !check.Host.All(IsHostCharacter))
            return ("host", $"a host name expected, without a port; not \"{check.Host}\"");
        if (check.StatusFirst < 100 || check.StatusLast > 599 || check.StatusLast < check.StatusFirst)
            return ("status", $"a status from 100 to 599, or a range such as \"200-399\", expected; not {check.StatusText}");
        if (CheckKeys.DrainStatus.Check(check) is { } drainStatus)
            return drainStatus;
        if (check.Service.Any(char.IsControl))
            return ("service", "a name without control characters expected");
        return check.User.Any(char.IsControl) ? ("user", "a name without control characters expected") : null;
    }

    private static Fault? InTexts(ServiceCheck check) =>
        CheckKeys.Send.Check(check) ?? CheckKeys.Expect.Check(check) ?? CheckKeys.Query.Check(check) ?? CheckKeys.User.Check(check);

    private static Fault? InFileNames(ServiceCheck check) =>
        CheckKeys.PasswordFile.Check(check) ?? CheckKeys.CaFile.Check(check) ?? CheckKeys.CertFile.Check(check)
        ?? CheckKeys.KeyFile.Check(check);

    private static Fault? InType(ServiceCheck check)
    {
        if (CheckKeys.All.Keys.FirstOrDefault(key => key.IsSetIn(check) && !key.Applies(check)) is not { } wrong)
            return null;
        if (CheckKeys.Tls.Applies(check) && wrong.Applies(check with { Tls = true }))
            return (wrong.Name, "it needs tls = true");
        string[] names =
            [.. ServiceCheck.Types.Where(type => wrong.Applies(check with { Type = type.Value })).Select(type => $"\"{type.Name}\"")];
        string types = names.Length == 1 ? $"type {names[0]}" : $"types {string.Join(", ", names[..^1])} and {names[^1]}";
        return ("type", $"{wrong.Name} is for the {types}, not for \"{check.TypeName}\"");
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
            string? wrong = step.IsHex ? InHex(step.Text) : InText(step.Text);
            if (wrong is not null)
                return ("steps", $"{step.Key} of step {i + 1}: {wrong}");
        }

        return check.Steps.Sum(step => step.Text.Length) > TotalMax
            ? ("steps", $"at most {TotalMax} characters expected in all steps together")
            : null;
    }

    private static string? InText(string text) => text.Length == 0 ? "a text expected" : KeyKinds.Text.FindFault(text);

    private static string? InHex(string text)
    {
        if (text.Length > HexDigitsMax)
            return $"at most {HexDigitsMax} characters expected";
        string[] groups = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        bool isHex = groups.Length > 0 && groups.All(digits => digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit));
        return isHex ? null : "pairs of hexadecimal digits such as \"00ff\" expected";
    }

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
        { Type: CheckType.PostgreSql, User: "" } => ("user", "the user to log in as is expected"),
        { IsSql: true, Query: "", Expect: not "" } => ("expect", "it needs query, which is missing"),
        _ => null,
    };

    private static bool IsDnsName(string text)
    {
        if (text == ".")
            return true;
        string name = text.EndsWith('.') ? text[..^1] : text;
        return name.Length <= 253 && name.All(IsHostCharacter) && name.Split('.').All(l => l.Length is > 0 and <= 63);
    }

    private static bool IsHostCharacter(char c) => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_';

    private static Fault? InFiles(ServiceCheck check)
    {
        if (check.CertFile.Length > 0 != check.KeyFile.Length > 0)
            return (check.KeyFile.Length > 0 ? "cert_file" : "key_file", "cert_file and key_file are expected together");
        if (check.CaFile.Length > 0 && !check.Verify)
            return ("ca_file", "it has no effect with verify = false; expected only one of them");
        IEnumerable<string> expectedTexts = check.Steps.Where(step => !step.Sends).Select(step => step.Text).Append(check.Expect);
        if (expectedTexts.Any(HasMark) && check.IsExtended)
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
}
