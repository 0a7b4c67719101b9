using GaleLb.State.Services;

namespace GaleLb.Import.Keepalived;

/// <summary>Reads the check of a real server. A check inherits from its real server, and that from its virtual server.</summary>
/// <param name="inherited">The statements of the virtual server without its real servers.</param>
internal sealed class KeepalivedChecks(Statement real, Statement inherited, ImportedSetup setup)
{
    public static readonly string[] Kinds =
    [
        "HTTP_GET", "SSL_GET", "SMTP_CHECK", "DNS_CHECK", "UDP_CHECK", "TCP_CHECK", "PING_CHECK", "MISC_CHECK", "BFD_CHECK", "FILE_CHECK",
    ];

    /// <summary>Returns the check that tells most; null if there is none.</summary>
    public ServiceCheck? Read()
    {
        Statement[] checks = [.. real.Children.Where(c => Kinds.Contains(c.Keyword)).OrderBy(c => Array.IndexOf(Kinds, c.Keyword))];
        if (checks is not [Statement check, .. var others])
            return null;
        foreach (Statement other in others.Where(other => !Implies(check, other)))
        {
            setup.Block(other.At, $"{other.Keyword}: a service has one check, here {check.Keyword} of line {check.At.Number}, so "
                + ImportedChecks.WrongServers);
        }

        if (Kind(check) is not { } kind)
            return null;
        check.Account(KeepalivedVocabulary.Check, setup);
        if (check.Value("connect_ip") is { } address && ImportText.Host(address) != ImportText.Host(real.Words.ElementAtOrDefault(1) ?? ""))
            setup.Block(check.Find("connect_ip")!.At, $"connect_ip {address}: GaleLB checks a server only at its own address");
        return WithTimes(kind with { Port = PortOf(check) }, check);
    }

    /// <summary>Every check implies that its machine answers, and one by TCP that its port is open.</summary>
    private bool Implies(Statement check, Statement other) => HostOf(other) == HostOf(check) && other.Keyword switch
    {
        "PING_CHECK" => true,
        "TCP_CHECK" => check.Keyword != "UDP_CHECK" && PortOf(other) == PortOf(check),
        _ => false,
    };

    private string HostOf(Statement check) => ImportText.Host(check.Value("connect_ip") ?? real.Words.ElementAtOrDefault(1) ?? "");

    private ushort PortOf(Statement check) =>
        check.Find("connect_port")?.Parse(ImportText.Port, setup) ?? ImportText.Port(real.Words.ElementAtOrDefault(2)) ?? 0;

    private Statement? Find(Statement check, string name) => check.Find(name) ?? real.Find(name) ?? inherited.Find(name);

    private ServiceCheck? Kind(Statement check)
    {
        switch (check.Keyword)
        {
            case "TCP_CHECK":
                return ServiceCheck.Default;
            case "HTTP_GET" or "SSL_GET":
                return Http(check);
            case "SMTP_CHECK":
                return ImportedChecks.Smtp("HELO", check.Value("helo_name") ?? "localhost");
            case "DNS_CHECK":
                string type = check.Value("type")?.ToUpperInvariant() ?? "SOA";
                setup.Note(check.At, "DNS_CHECK: GaleLB asks by the protocol of the service, and an answer without a record fails");
                return new ServiceCheck
                {
                    Type = CheckType.Dns,
                    Query = check.Value("name") ?? ".",
                    QueryType = ServiceCheck.QueryTypes.FirstOrDefault(known => known.Name == type).Value,
                };
            case "UDP_CHECK":
                return Udp(check);
            case "PING_CHECK":
                setup.Note(check.At, "PING_CHECK: GaleLB sends no ping; it connects to the port of a TCP service, and does not check UDP");
                return null;
            default:
                setup.Block(check.At, $"{check.Keyword}: GaleLB only connects to a TCP port, so {ImportedChecks.WrongServers}; use another "
                    + "type of check, or run the program by gale-node (exec)");
                return null;
        }
    }

    private ServiceCheck Http(Statement check)
    {
        Statement[] urls = [.. check.All("url")];
        foreach (Statement further in urls.Skip(1))
            setup.Block(further.At, $"url: a check has one request, here the first, so {ImportedChecks.WrongServers}");
        Statement url = urls.FirstOrDefault() ?? new Statement(check.At, []);
        url.Account(KeepalivedVocabulary.Url, setup);
        bool isTls = check.Keyword == "SSL_GET";
        ServiceCheck http = new() { Type = isTls ? CheckType.Https : CheckType.Http, Verify = !isTls, Path = url.Value("path") ?? "/" };
        if ((url.Value("virtualhost") ?? Find(check, "virtualhost")?.Words.ElementAtOrDefault(1)) is { } host)
            http = http.WithHeader("Host", host);
        if (url.Find("regex") is { Words: [_, string pattern, ..] } regex)
        {
            http = http with { Expect = ImportedChecks.Literal(pattern) ?? "" };
            if (http.Expect.Length == 0)
                setup.Block(regex.At, $"regex: GaleLB only looks for a text, so {ImportedChecks.WrongServers}; name one in expect");
        }

        string[] statuses = [.. url.All("status_code").SelectMany(status => status.Words.Skip(1)).DefaultIfEmpty("200-299")];
        foreach (string wrong in statuses.Where(status => !ImportText.TryPorts(status, out _, out _)))
            setup.Block(url.Find("status_code")!.At, $"status_code {wrong}: expected a number or a range; it was left out");
        return http.Accepting(status => ImportedChecks.IsListed(status, statuses), (url.Find("status_code") ?? url).At, setup);
    }

    private ServiceCheck Udp(Statement check)
    {
        List<CheckStep> steps = [];
        if (check.Find("payload") is { } payload)
            steps.Add(new(CheckStepKind.SendHex, Digits(payload)));
        if (check.Find("require_reply") is { Words.Length: > 1 } reply)
            steps.Add(new(CheckStepKind.ExpectHex, Digits(reply)));
        else if (check.Find("require_reply") is { } any)
            setup.Block(any.At, $"require_reply: GaleLB waits only for a known answer, so {ImportedChecks.WrongServers}; add expect_hex");
        return new ServiceCheck { Type = CheckType.Udp }.Talking(steps);

        // The last digit of a word with an odd number of them is a byte of its own.
        static string Digits(Statement line) =>
            string.Concat(line.Words.Skip(1).Select(word => word.Length % 2 == 0 ? word : word.Insert(word.Length - 1, "0")));
    }

    /// <summary>
    /// keepalived repeats a failed check sooner. GaleLB has one interval, and takes the shorter one so as not to notice later.
    /// </summary>
    private ServiceCheck WithTimes(ServiceCheck kind, Statement check)
    {
        TimeSpan interval = Find(check, "delay_loop")?.Parse(ImportText.Seconds, setup) ?? TimeSpan.FromSeconds(60);
        TimeSpan timeout = Find(check, "connect_timeout")?.Parse(ImportText.Seconds, setup) ?? TimeSpan.FromSeconds(5);
        TimeSpan pause = Find(check, "delay_before_retry")?.Parse(ImportText.Seconds, setup) ?? TimeSpan.FromSeconds(1);
        // Only the checks of HTTP know the old name. keepalived skips it in others.
        Statement? given = check.Keyword is "HTTP_GET" or "SSL_GET" ? check.Find("retry", "nb_get_retry") : null;
        int retries = (given ?? Find(check, "retry"))?.Parse(ImportText.Number, setup) ?? (check.Keyword == "DNS_CHECK" ? 3 : 1);
        if (retries > 0)
            interval = TimeSpan.FromTicks(Math.Min(interval.Ticks, Math.Max(pause.Ticks, timeout.Ticks)));
        ServiceCheck timed = kind.Timed(interval, timeout, rise: 1, fall: Math.Min(retries, int.MaxValue - 1) + 1, check.At, setup);
        if (retries > 0 && (long)pause.TotalMilliseconds > timed.IntervalMs)
            NoteShorterRetries((Find(check, "delay_before_retry") ?? check).At, retries * pause.TotalMilliseconds, timed);
        return timed;
    }

    private void NoteShorterRetries(SourceLine at, double toleratedMs, ServiceCheck check)
    {
        // The second check follows early.
        long fall = (long)Math.Ceiling(toleratedMs / check.IntervalMs) + 2;
        string remedy = fall <= ServiceCheck.CountMax ? $"set fall = {fall}" : "raise interval and fall";
        setup.Note(at, $"delay_before_retry: a server is removed within {KeepalivedTimes.Format((check.Fall - 1) * check.IntervalMs)} "
            + $"of its first failed check instead of {KeepalivedTimes.Format(toleratedMs)}; {remedy} in check to wait as long. "
            + "A server that does not answer gets about half of that time");
    }
}
