using GaleLb.State.Services;

namespace GaleLb.Import.Haproxy;

/// <summary>Reads the health check of a backend. Of several kinds, the last one counts.</summary>
internal sealed class HaproxyChecks
{
    public static readonly string[] Kinds =
    [
        "httpchk", "tcp-check", "redis-check", "mysql-check", "pgsql-check", "ldap-check", "smtpchk", "ssl-hello-chk", "external-check",
        "spop-check",
    ];

    private readonly ImportedSetup _setup;
    private readonly ServiceCheck _check;
    private readonly HaproxyCheckRules _rules;
    private readonly TimeSpan? _timeout;

    public HaproxyChecks(HaproxySection back, ImportedSetup setup)
    {
        _setup = setup;
        _rules = new(setup);
        _timeout = back.Last("timeout", "check") is { } timeout ? HaproxyServers.Time(timeout, setup) : null;
        HaproxyLine? kind = back.All.LastOrDefault(line => line.Words is ["option", var name, ..] && Kinds.Contains(name));
        foreach (HaproxyLine line in back.All.Where(line => line.HasVariable
            && (line == kind || (line.Words[0], kind?.Words[1]) is ("tcp-check", "tcp-check") or ("http-check", "httpchk"))))
        {
            setup.Block(line.At, "a variable of the environment is not replaced, so the check fails; write its value in the result");
        }

        _check = kind?.Words[1..] switch
        {
            null => ServiceCheck.Default,
            ["httpchk", ..] => _rules.Http(back, kind),
            ["tcp-check", ..] => _rules.Tcp(back),
            ["redis-check", ..] => ServiceCheck.Default with { Send = "PING\r\n", Expect = "+PONG" },
            ["mysql-check", "user", var user, ..] => new ServiceCheck { Type = CheckType.MySql, User = user },
            ["mysql-check", ..] => Weaker(kind),
            ["pgsql-check", "user", var user, ..] => new ServiceCheck { Type = CheckType.PostgreSql, User = user, Login = false },
            // An anonymous bind of version 3, and the result code for success (RFC 4511, section 4.2).
            ["ldap-check", ..] => ServiceCheck.Default.Talking(
                new(CheckStepKind.SendHex, "300c020101600702010304008000"), new(CheckStepKind.ExpectHex, "0a0100")),
            ["smtpchk", "EHLO" or "HELO", var domain, ..] => ImportedChecks.Smtp(kind.Words[2], domain),
            ["smtpchk", ..] => ImportedChecks.Smtp("HELO", "localhost"),
            ["ssl-hello-chk", ..] => SslHello(),
            _ => Unknown(kind),
        };
    }

    /// <param name="verifies">Whether certificates of servers are verified by default.</param>
    public ServiceCheck Of(HaproxyServer server, bool verifies)
    {
        SourceLine at = server.Imported.At;
        ServiceCheck check = _check;
        if (check.Port == 0 && server.Parse<ushort>("port", text => ImportText.TryPort(text, out ushort n) ? n : null, _setup) is { } port)
            check = check with { Port = port };
        if (server.Value("addr") is { } address && ImportText.Host(address) != server.Imported.Host)
            _setup.Block(at, $"addr {address}: GaleLB checks a server only at its own address, so it asks another program");
        bool checksOtherPort = check.Port != 0 && check.Port != server.Imported.Port;
        bool sendsHeader = _rules.UsesServerOptions && server.Has("check-send-proxy");
        if (sendsHeader && (server.ProxyOption is null || checksOtherPort))
            _setup.Block(at, "check-send-proxy: a check sends the header only to a port that gets it from a service, so this one may fail");
        if (check.UsesTls || (_rules.UsesServerOptions && IsCheckedWithTls(server)))
            check = WithTls(check, server, verifies);
        TimeSpan interval = server.Parse("inter", text => ImportText.Time(text, "ms"), _setup) ?? TimeSpan.FromSeconds(2);
        // "timeout check" is the time for the answer. A connection has at most the interval.
        bool onlyConnects = check with { Port = 0 } == ServiceCheck.Default;
        TimeSpan timeout = _timeout is { Ticks: > 0 } given && (given < interval || !onlyConnects) ? given : interval;
        return check.Timed(
            interval, timeout, server.Parse("rise", ImportText.Number, _setup) ?? 2,
            server.Parse("fall", ImportText.Number, _setup) ?? 3, at, _setup);
    }

    /// <summary>A check inherits <c>ssl</c> from its server unless it has a port or an address of its own.</summary>
    private static bool IsCheckedWithTls(HaproxyServer server)
    {
        bool hasOwnTarget = server.Has("port") || server.Has("addr");
        bool inheritsTls = server.Has("ssl") && !hasOwnTarget && !server.Has("no-check-ssl");
        return server.Has("check-ssl") || inheritsTls;
    }

    private ServiceCheck WithTls(ServiceCheck check, HaproxyServer server, bool verifies)
    {
        if (check.Type == CheckType.MySql)
        {
            _setup.Note(server.Imported.At, "the check of MySQL does not use TLS; a server that demands it fails");
            return check;
        }

        verifies = server.Value("verify") is { } verify ? verify != "none" : verifies;
        verifies &= server.Has("ca-file");
        string? sni = _rules.Sni ?? (_rules.UsesServerOptions ? server.Value("check-sni") : null);
        string name = sni ?? (verifies ? server.Value("verifyhost") ?? "" : check.Host);
        // The Host header says nothing about the certificate.
        if (check.Host.Length > 0 && check.Host != name)
            check = check with { Headers = [.. check.Headers, new("Host", check.Host)] };
        if (check.Type == CheckType.PostgreSql)
            _setup.Note(server.Imported.At, "the check asks PostgreSQL for TLS first; a server behind a TLS tunnel fails");
        else
            check = check with { Type = check.IsHttp ? CheckType.Https : CheckType.Tls };
        check = check with
        {
            Tls = check.Type == CheckType.PostgreSql,
            Host = name,
            Verify = verifies,
            CaFile = verifies ? Secret(server, "ca-file") : "",
            CertFile = Secret(server, "crt"),
            KeyFile = Secret(server, "crt"),
        };
        if (check is { Verify: true, Host: "" })
        {
            _setup.Block(server.Given["ca-file"].At, "the check fails unless the certificate names the server's address; add verifyhost "
                + "with a name that all certificates have");
        }

        return check;
    }

    /// <summary>Returns the name of a file in GaleLB's directory of secrets; empty if the option is missing.</summary>
    private string Secret(HaproxyServer server, string option)
    {
        if (server.Value(option) is not { } path || path == "@system-ca")
            return "";
        _setup.ToDo(
            server.Given[option].At, $"{option} {path}: copy this file to /etc/gale-lb/secrets on all replicas, or the check fails");
        return Path.GetFileName(path);
    }

    /// <summary>
    /// A ClientHello of SSL 3.0 (RFC 6101, section 5.6.1.2). Any record passes, also an alert; all have the major version 3.
    /// A whole handshake would fail at servers that demand a certificate.
    /// </summary>
    private static ServiceCheck SslHello()
    {
        string ciphers = string.Concat(Enumerable.Range(0x2F, 12).Select(cipher => $"{cipher:x4}"));
        string hello = $"0300{new string('0', 64)}00{ciphers.Length / 2:x4}{ciphers}0100";
        string record = $"160300{(hello.Length / 2) + 4:x4}01{hello.Length / 2:x6}{hello}";
        return ServiceCheck.Default.Talking(new(CheckStepKind.SendHex, record), new(CheckStepKind.ExpectHex, "03"));
    }

    private ServiceCheck Weaker(HaproxyLine kind)
    {
        _setup.Note(kind.At, "option mysql-check without a user: GaleLB only connects, so a server that greets with an error passes; "
            + "type = \"mysql\" with a user logs in");
        return ServiceCheck.Default;
    }

    private ServiceCheck Unknown(HaproxyLine kind)
    {
        _setup.Block(kind.At, $"option {kind.Words[1]}: GaleLB only connects, so {ImportedChecks.WrongServers}; use another type of check, "
            + "or run the program by gale-node (exec)");
        return ServiceCheck.Default;
    }
}
