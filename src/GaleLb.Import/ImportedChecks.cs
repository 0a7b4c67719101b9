using GaleLb.State.Services;

namespace GaleLb.Import;

/// <summary>The parts of health checks that several formats have in common.</summary>
internal static class ImportedChecks
{
    public const string WrongServers = "servers that fail it get connections";

    private const int StatusFirst = 200, StatusLast = 599;

    /// <summary>Returns the check with times and counts within GaleLB's limits.</summary>
    public static ServiceCheck Timed(
        this ServiceCheck check, TimeSpan interval, TimeSpan timeout, int rise, int fall, SourceLine at, ImportedSetup setup)
    {
        if (Math.Max(rise, fall) > ServiceCheck.CountMax)
            setup.Note(at, $"a server comes or goes after at most {ServiceCheck.CountMax} checks in a row, not {Math.Max(rise, fall)}");
        return check with
        {
            IntervalMs = (long)Math.Clamp(interval.TotalMilliseconds, 100, ServiceCheck.IntervalMsMax),
            TimeoutMs = (long)Math.Clamp(timeout.TotalMilliseconds, 10, ServiceCheck.IntervalMsMax),
            Rise = (byte)Math.Clamp(rise, 1, ServiceCheck.CountMax),
            Fall = (byte)Math.Clamp(fall, 1, ServiceCheck.CountMax),
        };
    }

    /// <summary>Returns the check with the first range of the accepted statuses. Others are noted.</summary>
    public static ServiceCheck Accepting(this ServiceCheck check, Func<int, bool> accepts, SourceLine at, ImportedSetup setup)
    {
        int[] accepted = [.. Enumerable.Range(StatusFirst, StatusLast - StatusFirst + 1).Where(accepts)];
        if (accepted.Length == 0)
        {
            setup.Block(at, $"no status from {StatusFirst} to {StatusLast} fits this; the check expects {check.StatusText}");
            return check;
        }

        int length = accepted.TakeWhile((status, i) => status == accepted[0] + i).Count();
        check = check with { StatusFirst = (ushort)accepted[0], StatusLast = (ushort)accepted[length - 1] };
        if (length < accepted.Length)
        {
            setup.Note(
                at, $"a check expects one range of statuses, here {check.StatusText}; a server that answers {accepted[length]} fails");
        }

        return check;
    }

    /// <summary>Whether a status is in a list such as 200, 300-399.</summary>
    public static bool IsListed(int status, IEnumerable<string> ranges) =>
        ranges.Any(range => ImportText.TryPorts(range, out ushort first, out ushort last) && first <= status && status <= last);

    /// <summary>Returns the text that a regular expression stands for; null if it stands for more than one.</summary>
    public static string? Literal(string expression) =>
        expression.Any(@"\^$.|?*+()[]{}".Contains) ? null : expression;

    /// <summary>Returns a step with the bytes that the file has for a text.</summary>
    public static CheckStep Step(bool sends, string text)
    {
        bool isBinary = text.Any(c => c == '\0' || FileBytes.IsRaw(c));
        if (isBinary)
            return new(sends ? CheckStepKind.SendHex : CheckStepKind.ExpectHex, Convert.ToHexStringLower(FileBytes.Encode(text)));
        return new(sends ? CheckStepKind.Send : CheckStepKind.Expect, text);
    }

    /// <summary>Returns the check with a dialogue, in its short form if there is one.</summary>
    public static ServiceCheck Talking(this ServiceCheck check, params IReadOnlyList<CheckStep> steps) => steps switch
    {
        [{ Kind: CheckStepKind.Send } send, { Kind: CheckStepKind.Expect } expect] => check with { Send = send.Text, Expect = expect.Text },
        [{ Kind: CheckStepKind.Expect } expect] => check with { Expect = expect.Text },
        _ => check with { Steps = [.. steps] },
    };

    /// <summary>The greeting of a mail server, and its answer to ours (RFC 5321, section 3).</summary>
    public static ServiceCheck Smtp(string command, string domain) => ServiceCheck.Default.Talking(
        Step(false, "220"), Step(true, $"{command} {domain}\r\n"), Step(false, "250"), Step(true, "QUIT\r\n"));

    /// <summary>Returns the check with a header of its request.</summary>
    public static ServiceCheck WithHeader(this ServiceCheck check, string name, string value) => name.ToLowerInvariant() switch
    {
        "host" when !value.Contains(':', StringComparison.Ordinal) => check with { Host = value },
        "connection" or "content-length" => check,
        _ => check with { Headers = [.. check.Headers, new(name, value)] },
    };
}
