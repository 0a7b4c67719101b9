using System.Text.RegularExpressions;
using GaleLb.State.Services;

namespace GaleLb.Import.Haproxy;

/// <summary>Reads the <c>http-check</c> or <c>tcp-check</c> rules of one backend.</summary>
internal sealed class HaproxyCheckRules(ImportedSetup setup)
{
    private static readonly HashSet<string> ExpectOptions =
        ["min-recv", "comment", "ok-status", "error-status", "tout-status", "on-success", "on-error", "status-code"];

    private readonly List<CheckStep> _steps = [];
    private ServiceCheck _check = ServiceCheck.Default;
    private Func<int, bool>? _accepts;
    private bool _isConnected, _hasSent;

    /// <summary>Whether <c>check-ssl</c> and similar options of servers apply. A <c>connect</c> needs <c>default</c> for that.</summary>
    public bool UsesServerOptions { get; private set; } = true;

    /// <summary>The name that <c>connect</c> sends in the TLS handshake; null for none.</summary>
    public string? Sni { get; private set; }

    public ServiceCheck Http(HaproxySection back, HaproxyLine option)
    {
        _check = new ServiceCheck { Type = CheckType.Http, Method = "OPTIONS" };
        ReadOption(option);
        // The rules of a section replace those of its defaults, and so does an option of its own.
        bool isOwn = back.Lines.Contains(option);
        HaproxyLine[] rules = Rules(back.Lines, "http-check");
        bool inheritsRequest = !isOwn && option.Words.Length > 2;
        if (inheritsRequest && rules.Length > 0 && !rules.Any(rule => rule.Words[1] == "send"))
            setup.Note(rules[0].At, "with these rules, HAProxy 2.2 and later ignore the request of the defaults; GaleLB sends it");
        rules = rules.Length > 0 || isOwn ? rules : Rules(back.Inherited, "http-check");
        foreach (HaproxyLine rule in rules.TakeWhile(IsOfFirstRequest).Where(rule => !ReadHttp(rule)))
            Lose(rule);
        if (_accepts is not null || _check.Expect.Length > 0)
            _check = _check.Accepting(_accepts ?? (_ => true), rules.Last(rule => rule.Words[1] == "expect").At, setup);
        return back.All.Any(line => line.Words is ["http-check", "disable-on-404"]) ? _check with { DrainStatus = 404 } : _check;
    }

    public ServiceCheck Tcp(HaproxySection back)
    {
        HaproxyLine[] rules = Rules(back.Lines, "tcp-check") is { Length: > 0 } own ? own : Rules(back.Inherited, "tcp-check");
        foreach (HaproxyLine rule in rules.TakeWhile(IsOfFirstRequest).Where(rule => !ReadTcp(rule)))
            Lose(rule);
        return _check.Talking(_steps);
    }

    private static HaproxyLine[] Rules(IEnumerable<HaproxyLine> lines, string keyword) =>
    [
        .. lines.Where(line => line.Words is [var first, not ("comment" or "disable-on-404" or "send-state"), ..] && first == keyword),
    ];

    private void Lose(HaproxyLine rule) => setup.Block(
        rule.At, $"{string.Join(' ', rule.Words)}: GaleLB cannot express this rule, so the check differs; rewrite it in the result");

    private bool IsOfFirstRequest(HaproxyLine rule)
    {
        bool isFurther = rule.Words[1] == "connect" ? _isConnected : rule.Words is ["http-check", "send", ..] && _hasSent;
        if (isFurther)
        {
            setup.Block(
                rule.At, $"a check has one connection and one request, so the rest was left out, and {ImportedChecks.WrongServers}");
        }

        _isConnected = true;
        _hasSent |= rule.Words[1] == "send";
        return !isFurther;
    }

    /// <summary>Reads <c>option httpchk [[METHOD] URI [VERSION]]</c>. Old files have headers after the version.</summary>
    private void ReadOption(HaproxyLine option)
    {
        string[] words = option.Words[2..];
        if (words.Length > 1)
            _check = _check with { Method = words[0].ToUpperInvariant() };
        if (words.Length > 0)
            ReadUri(words[Math.Min(1, words.Length - 1)], option.At);
        string[] head = string.Join(' ', words.Skip(2)).Split("\r\n");
        if (head is [var version] && version.Split(' ') is [_, var host])
            _check = _check.WithHeader("Host", host);
        foreach (string header in head.Skip(1).Where(line => line.Length > 0))
        {
            if (header.Split(':', 2, StringSplitOptions.TrimEntries) is [var name, var value])
                _check = _check.WithHeader(name, value);
            else
                Lose(option);
        }
    }

    private void ReadUri(string uri, SourceLine at)
    {
        if (uri.Split("://", 2) is ["http" or "https", var rest])
        {
            _check = _check.WithHeader("Host", rest.Split('/')[0]) with { Path = "/" + rest.Split('/', 2).ElementAtOrDefault(1) };
            return;
        }

        int slash = uri.IndexOf('/', StringComparison.Ordinal);
        _check = _check with { Path = slash < 0 ? $"/{uri}" : uri[slash..] };
        if (slash < 0)
            setup.Block(at, $"HAProxy asks for \"{uri}\", which is no path; the check asks for {_check.Path}, so compare the answers");
        else if (slash > 0)
            setup.Note(at, $"HAProxy asks for \"{uri}\", which is no path; the check asks for {_check.Path}");
    }

    private bool ReadHttp(HaproxyLine rule) => rule.Words[1] switch
    {
        "connect" => Connect(rule.Words[2..]),
        "send" => Send(rule.Words[2..], rule.At),
        "expect" => Expectation(rule.Words[2..]) switch
        {
            (bool isNot, "status", string list) => Accept(status => ImportedChecks.IsListed(status, list.Split(',')) != isNot),
            (bool isNot, "rstatus", string pattern) => Statuses(pattern) is { } matches && Accept(s => matches.Contains(s) != isNot),
            (false, "string", string text) => Expect(text),
            (false, "rstring", string pattern) => ImportedChecks.Literal(pattern) is { } text && Expect(text),
            _ => false,
        },
        _ => false,
    };

    private bool ReadTcp(HaproxyLine rule)
    {
        if (rule.Words[1] == "connect")
            return Connect(rule.Words[2..]);
        CheckStep? step = rule.Words[1..] switch
        {
            ["send", var text, ..] => ImportedChecks.Step(sends: true, text),
            ["send-binary", var digits, ..] => new(CheckStepKind.SendHex, digits),
            ["expect", .. var words] => Expectation(words) switch
            {
                (false, "string", string text) => ImportedChecks.Step(sends: false, text),
                (false, "rstring", string pattern) when ImportedChecks.Literal(pattern) is { } text => ImportedChecks.Step(false, text),
                (false, "binary", string digits) => new(CheckStepKind.ExpectHex, digits),
                _ => null,
            },
            _ => null,
        };
        if (step is null)
            return false;
        if (step.Sends && rule.Words[2].StartsWith("AUTH ", StringComparison.OrdinalIgnoreCase))
            setup.Note(rule.At, "every reader of the API sees this password; write {password} in its place, and set password_file");
        if (!step.Sends && _steps is [.., { Sends: false }])
            AskAgain(rule);
        // HAProxy sends the parts of a message together.
        if (step.Kind == CheckStepKind.Send && _steps is [.., { Kind: CheckStepKind.Send } before])
            _steps[^1] = before with { Text = before.Text + step.Text };
        else
            _steps.Add(step);
        return true;
    }

    /// <summary>HAProxy searches the whole answer for each text, and GaleLB only what follows the last match.</summary>
    private void AskAgain(HaproxyLine rule)
    {
        // These commands of Redis change nothing, and leave the connection open.
        if (_steps is [.., { Kind: CheckStepKind.Send } question, _] && question.Text.Split('\n') is [var command, ""]
            && command.Split(' ', '\r')[0].ToUpperInvariant() is "INFO" or "ROLE")
        {
            _steps.Add(question);
            return;
        }

        setup.Block(rule.At, "tcp-check expect: GaleLB searches only after the last match, so all servers fail unless the texts have "
            + "the order of the answer");
    }

    private bool Connect(string[] words)
    {
        UsesServerOptions = false;
        for (int i = 0; i < words.Length; i++)
        {
            string value = words.ElementAtOrDefault(i + 1) ?? "";
            if (words[i] == "ssl")
                _check = _check with { Type = _check.IsHttp ? CheckType.Https : CheckType.Tls };
            else if (words[i] == "port" && ImportText.TryPort(value, out ushort port))
                _check = _check with { Port = port };
            else if (words[i] == "sni")
                Sni = value;
            else if (words[i] == "default")
                UsesServerOptions = true;
            else if (words[i] is not ("linger" or "comment") && (words[i], value) is not ("alpn", "http/1.1" or "h2,http/1.1"))
                return false;
            i += words[i] is "port" or "sni" or "comment" or "alpn" ? 1 : 0;
        }

        return true;
    }

    private bool Send(string[] words, SourceLine at)
    {
        for (int i = 0; i < words.Length; i += 2)
        {
            switch (words[i..Math.Min(i + 3, words.Length)])
            {
                case ["meth", var method, ..]:
                    _check = _check with { Method = method.ToUpperInvariant() };
                    break;
                case ["uri", var uri, ..]:
                    ReadUri(uri, at);
                    break;
                case ["hdr", var name, var value] when !value.Contains('%', StringComparison.Ordinal):
                    _check = _check.WithHeader(name, value);
                    i++;
                    break;
                case ["ver" or "comment", _, ..]:
                    break;
                default:
                    return false;
            }
        }

        return true;
    }

    private bool Accept(Func<int, bool> accepts)
    {
        Func<int, bool>? before = _accepts;
        _accepts = before is null ? accepts : status => before(status) && accepts(status);
        return true;
    }

    private bool Expect(string text)
    {
        bool isFirst = _check.Expect.Length == 0;
        _check = isFirst ? _check with { Expect = text } : _check;
        return isFirst;
    }

    /// <summary>Returns what an <c>expect</c> rule compares. Its options concern only messages.</summary>
    private static (bool IsNot, string? Kind, string? Pattern) Expectation(string[] words)
    {
        int start = 0;
        while (start + 1 < words.Length && ExpectOptions.Contains(words[start]))
            start += 2;
        return words[start..] switch
        {
            ["!", var kind, var pattern, ..] => (true, kind, pattern),
            [['!', .. var kind], var pattern, ..] => (true, kind, pattern),
            [var kind, var pattern, ..] => (false, kind, pattern),
            _ => default,
        };
    }

    /// <summary>Returns the statuses that a regular expression matches; null if it is invalid or too costly.</summary>
    private static HashSet<int>? Statuses(string pattern)
    {
        try
        {
            Regex expression = new(pattern, RegexOptions.CultureInvariant, TimeSpan.FromSeconds(1));
            return pattern.Length > 100 ? null : [.. Enumerable.Range(100, 500).Where(status => expression.IsMatch($"{status}"))];
        }
        catch (Exception e) when (e is ArgumentException or RegexMatchTimeoutException)
        {
            return null;
        }
    }
}
