using System.Net;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Import.Haproxy;

/// <summary>Reads proxies with <c>mode tcp</c> from haproxy.cfg. Backends that no frontend uses carry no traffic and are skipped.</summary>
internal sealed class HaproxyImport(List<HaproxySection> sections, ImportedSetup setup)
{
    private const int BindsMax = ForwardingTable.AddressesMax;

    /// <summary>The words of a proxy that this class and the other readers convert or report themselves.</summary>
    private static readonly HashSet<string> Converted =
    [
        "acl", "balance", "bind", "default-server", "default_backend", "disabled", "enabled", "http-check", "mode", "no", "server",
        "server-template", "stick", "tcp-check", "tcp-request", "use_backend", "option:allbackups", "timeout:check", "timeout:client",
        "timeout:server", "timeout:tunnel", "clitimeout", "srvtimeout", .. HaproxyChecks.Kinds.Select(kind => $"option:{kind}"),
    ];

    private readonly HaproxyServers _servers = new(sections, setup);
    private readonly HashSet<HaproxySection> _accounted = [];
    private int _binds;

    public static void Read(List<HaproxySection> sections, ImportedSetup setup)
    {
        foreach (HaproxyLine line in sections.Where(section => section.Kind == "global").SelectMany(section => section.Lines))
            HaproxyVocabulary.Global.Account(line.Words[0], line.At, setup);
        foreach (HaproxySection other in sections.Where(section => section.Kind is "log-forward" or "program"))
        {
            Action<SourceLine, string> report = other.Kind == "program" ? setup.Note : setup.Block;
            report(other.At, $"{other.Kind} {other.Name}: GaleLB has nothing like it, so it was left out");
        }

        HaproxyImport import = new(sections, setup);
        foreach (HaproxySection front in sections.Where(section => section.Kind is "frontend" or "listen" && IsEnabled(section)))
            import.AddServices(front);
        setup.Machines.UnionWith(Machines([.. sections.SelectMany(section => section.Lines).Select(line => line.Words)]));
        setup.Pair ??= sections.Find(
            section => section.Kind == "peers" && section.Lines.Count(line => line.Words[0] is "peer" or "server") == 2)?.At;
    }

    /// <summary>Returns the hosts of peers and servers, also of sections that are left out, unless a proxy listens at their port.</summary>
    private static IEnumerable<string> Machines(string[][] lines)
    {
        List<(string Host, string Port)> bound = [], called = [];
        foreach (string[] line in lines)
        {
            if (line is ["bind", _, ..])
                bound.AddRange(line[1].Split(',').Select(Endpoint));
            else if (line is ["server" or "peer", _, _, ..])
                called.Add(Endpoint(line[2]));
        }

        return called.Except(bound).Select(endpoint => endpoint.Host);
    }

    private static (string Host, string Port) Endpoint(string address)
    {
        (string host, string port) = ImportText.SplitPort(address.Split('@')[^1]);
        return (ImportText.Host(host), port);
    }

    private static bool IsEnabled(HaproxySection proxy) =>
        proxy.All.LastOrDefault(line => line.Words is ["disabled" or "enabled"]) is not { Words: ["disabled"] };

    private bool IsTcp(HaproxySection proxy)
    {
        if (proxy.Last("mode")?.Words[1] is not (not "tcp" and string mode))
            return true;
        if (proxy.Lines.Exists(line => line.Words[0] is "server" or "server-template" or "default_backend" or "use_backend" or "redirect"
            || line.Words is ["http-request", "redirect" or "return", ..]))
        {
            setup.Block(proxy.At, $"{proxy.Kind} {proxy.Name} has mode {mode}: it was left out, because GaleLB does not read HTTP; "
                + "set mode tcp, or run HAProxy on the nodes");
        }
        else
        {
            setup.Note(proxy.At, $"{proxy.Kind} {proxy.Name} has no servers: it was left out; see the dashboard on api_port");
        }

        return false;
    }

    private void AddServices(HaproxySection front)
    {
        if (!IsTcp(front))
            return;
        HaproxyRules rules = new(front, _servers, setup);
        HaproxyBind[] binds = [.. HaproxyBind.Read(front, setup).SelectMany(rules.Split).Take(BindsMax + 1)];
        if ((_binds += binds.Length) > BindsMax)
        {
            throw new ImportException(
                $"{front.At}: the proxies up to here have more than {BindsMax} addresses and ports, a cluster's limit");
        }

        foreach (var same in binds.GroupBy(bind => (
            bind.First, bind.Last, bind.Address is null, bind.HasTls, bind.HasProxyHeader, Back: BackendOf(front, rules, bind))))
        {
            if (same.Key.Back is not { } back || (back != front && !IsTcp(back)))
                continue;
            Account(front);
            Account(back);
            HaproxyBind bind = same.First();
            ImportedService service = Service(front, back, bind);
            service = service with
            {
                Definition = rules.Restrict(service.Definition),
                Listening = same.Select(b => b.Versions).Together(),
                HasLostServers = back == front && rules.HasLostChoice,
            };
            if (back != front)
                service = service with { Definition = new HaproxyRules(back, _servers, setup).Restrict(service.Definition) };
            setup.Add(service.On(bind.At, same.Select(b => b.Address).OfType<IPAddress>(), bind.First, bind.Last));
        }
    }

    private HaproxySection? BackendOf(HaproxySection front, HaproxyRules rules, HaproxyBind bind)
    {
        if ((rules.FindBackend(bind) ?? front.Last("default_backend")) is not { } chosen)
        {
            // A port that no rule of a frontend chooses has no service in HAProxy either.
            bool isUnused = front.Kind == "frontend" && front.Last("use_backend") is not null && !rules.HasLostChoice;
            if (!isUnused)
                return front;
            Account(front);
            string ports = bind.First == bind.Last ? $"port {bind.First}" : $"range {bind.First}-{bind.Last}";
            setup.Note(bind.At, $"{ports}: no rule gives it a backend, so it was left out");
            return null;
        }

        HaproxySection? back = _servers.FindBackend(chosen.Words[1]);
        if (back is null || !IsEnabled(back))
            setup.Block(chosen.At, $"the backend {chosen.Words[1]} is missing or disabled: its frontend was left out");
        return back is not null && IsEnabled(back) ? back : null;
    }

    private void Account(HaproxySection proxy)
    {
        if (!_accounted.Add(proxy))
            return;
        HashSet<string> off = [];
        foreach ((SourceLine at, string[] words) in proxy.All.Reverse())
        {
            if (words is ["no", "option", string option, ..])
                off.Add($"option:{option}");
            string word = words is ["option" or "timeout", string name, ..] ? $"{words[0]}:{name}" : words[0];
            if (!Converted.Contains(word) && !off.Contains(word))
                HaproxyVocabulary.Proxy.Account(word, at, setup, word.Replace(':', ' '));
        }
    }

    private ImportedService Service(HaproxySection front, HaproxySection back, HaproxyBind bind)
    {
        IReadOnlyList<HaproxyServer> servers = _servers.Of(back);
        bool endsSessions = Shared(servers, server => server.Value("on-marked-down") == "shutdown-sessions", "on-marked-down", setup.Note);
        ServiceDefinition definition = ImportedService.Named(front.Name) with
        {
            ProxyProtocol = NeedsProxyHeader(servers, bind),
            BackupUse = back.HasOption("allbackups") ? BackupUse.All : BackupUse.First,
            FlowGraceMs = endsSessions ? 0 : ServiceDefinition.Forever,
            IdleTimeoutMs = IdleTimeout(front, back),
            LogConnections = Logs(front),
        };
        NoteTls(servers, bind);
        return Balance(back, new ImportedService(front.At, definition, [.. servers.Select(server => server.Imported)]), servers);
    }

    /// <summary>A frontend logs its connections at the level info, in the format of <c>option tcplog</c> or in any other.</summary>
    private bool Logs(HaproxySection front)
    {
        HaproxySection[] globals = [.. sections.Where(section => section.Kind == "global")];
        bool logsGlobally = globals.Length == 0 || Targets(globals.SelectMany(section => section.Lines)).Any(TakesInfo);
        if (!Targets(front.All).Any(words => words is [_, "global"] ? logsGlobally : TakesInfo(words)))
            return false;
        if (front.HasOption("dontlog-normal"))
            setup.Note(front.At, $"option dontlog-normal: {ImportText.LogsAll}");
        if (front.HasOption("logasap"))
            setup.Note(front.At, "option logasap: GaleLB writes the record when a connection ends");
        if (front.Last("log-format") is { } format)
            setup.Note(format.At, "log-format: the records of GaleLB have fixed fields, and no counts of bytes");
        IEnumerable<string[]> targets =
            Targets(front.All).SelectMany(words => words is [_, "global"] ? Targets(globals.SelectMany(one => one.Lines)) : [words]);
        foreach (string target in targets.Select(words => words[1]).Where(IsRemote))
            setup.Note(front.At, $"log {target}: {ImportText.LogsLocally}");
        return true;

        static bool IsRemote(string target)
        {
            string[] local = ["/", "$", "127.", "localhost", "::1", "[::1]", "stdout", "stderr", "fd@", "unix@"];
            return !local.Any(start => target.StartsWith(start, StringComparison.Ordinal));
        }

        static IEnumerable<string[]> Targets(IEnumerable<HaproxyLine> lines)
        {
            List<string[]> lastFirst = [];
            foreach (HaproxyLine line in lines)
            {
                if (line.Words is ["no", "log"])
                    lastFirst.Clear();
                else if (line.Words is ["log", _, ..])
                    lastFirst.Add(line.Words);
            }

            lastFirst.Reverse();
            return lastFirst;
        }

        static bool TakesInfo(string[] words) => words.Skip(3).TakeWhile(word => word is not ("info" or "debug"))
            .All(word => word is not ("emerg" or "alert" or "crit" or "err" or "warning" or "notice"));
    }

    /// <summary>Whether the first server has an option. It is reported if the servers differ in it.</summary>
    private static bool Shared(
        IReadOnlyList<HaproxyServer> servers, Func<HaproxyServer, bool> has, string option, Action<SourceLine, string> report)
    {
        if (servers.FirstOrDefault(server => has(server) != has(servers[0])) is { } other)
            report(other.Imported.At, $"{option}: the servers differ in it; a service has one setting, here that of the first server");
        return servers.Count > 0 && has(servers[0]);
    }

    private bool NeedsProxyHeader(IReadOnlyList<HaproxyServer> servers, HaproxyBind bind)
    {
        bool sends = Shared(servers, server => server.ProxyOption is not null, "send-proxy", setup.Block);
        if (bind.HasProxyHeader)
        {
            Action<SourceLine, string> report = sends ? setup.Note : setup.Block;
            report(bind.At, "accept-proxy: GaleLB passes the client's header on, so the servers must read it; checks send none");
        }
        else if (sends && servers[0].ProxyOption is not "send-proxy-v2" and string option)
        {
            setup.Note(servers[0].Imported.At, $"{option}: GaleLB sends version 2 of the header, without details of TLS; the servers must "
                + "accept that");
        }

        return sends && !bind.HasProxyHeader;
    }

    private void NoteTls(IReadOnlyList<HaproxyServer> servers, HaproxyBind bind)
    {
        bool encrypts = Shared(servers, server => server.Has("ssl"), "ssl", setup.Block);
        if (bind.HasTls && encrypts)
        {
            setup.Block(
                bind.At, "ssl: GaleLB does not decrypt, so clients get the servers' certificates, and only these can check clients");
        }
        else if (bind.HasTls)
        {
            setup.Block(bind.At, "ssl: GaleLB does not decrypt, so the servers get TLS; install the certificate on them");
        }
        else if (encrypts)
        {
            setup.Block(servers[0].Imported.At, "ssl: GaleLB does not encrypt, so the clients must speak TLS themselves");
        }
    }

    /// <summary>A connection ends when either side has been silent for its timeout. That for tunnels replaces both.</summary>
    private long IdleTimeout(HaproxySection front, HaproxySection back)
    {
        HaproxyLine?[] lines = back.Last("timeout", "tunnel") is { } tunnel ? [tunnel]
            : [front.Last("timeout", "client") ?? front.Last("clitimeout"), back.Last("timeout", "server") ?? back.Last("srvtimeout")];
        IEnumerable<(SourceLine At, TimeSpan? Time)> written =
            lines.OfType<HaproxyLine>().Select(line => (line.At, Time: HaproxyServers.Time(line, setup)));
        (SourceLine At, TimeSpan? Time)[] timeouts =
            [.. written.Where(timeout => timeout.Time > TimeSpan.Zero).OrderBy(timeout => timeout.Time)];
        return timeouts is [var shortest, ..] ? ImportText.IdleTimeout(
            shortest.Time, shortest.At, setup) : ServiceDefinition.IdleTimeoutMsMax;
    }

    private ImportedService Balance(HaproxySection back, ImportedService service, IReadOnlyList<HaproxyServer> servers)
    {
        HaproxyLine? balance = back.Last("balance");
        switch (balance?.Words[1].Split('(')[0])
        {
            case null or "roundrobin" or "static-rr":
                service = service with { Definition = service.Definition with { Scheduler = Scheduler.RoundRobin } };
                break;
            case "random":
                break;
            case "leastconn":
                service = service with { Definition = service.Definition with { Scheduler = Scheduler.LeastConnections } };
                break;
            case "source":
            case "hash" when balance.Words is [_, _, "src"]:
                service = BySource(service);
                break;
            case "first":
                service = (service with { Servers = ById(servers, back.HasOption("allbackups")) }).InOrder();
                if (service.Servers.Any(server => server.MaxConnections > 0))
                    setup.Block(balance.At, "balance first: clients wait while the first server is full, and do not go to the next one");
                break;
            case not ("hash" or "rdp-cookie" or "uri" or "url_param" or "hdr"):
                setup.Block(balance.At, $"balance {balance.Words[1]}: {ImportText.NotUnderstood}");
                break;
            case string other:
                setup.Note(balance.At, $"balance {other}: GaleLB does not read the data, so each connection of a client can reach another "
                    + "server; hash = \"source\" keeps a client by its address");
                break;
        }

        foreach (HaproxyLine stick in back.Lines.Where(line => line.Words[0] == "stick"))
            service = Stick(stick, back, service);
        if (servers.FirstOrDefault(server => server.Value("on-marked-up") is not null) is not { } returning
            || service.Definition.Scheduler == Scheduler.First || !servers.Any(server => server.Imported.IsBackup))
        {
            return service;
        }

        if (service.Servers.Count(server => !server.IsBackup) == 1 && service.Definition.BackupUse == BackupUse.First)
            return OneAtATime(service, failback: true, returning.Imported.At);
        setup.Note(returning.Imported.At, "on-marked-up: connections to backup servers stay when another server returns");
        return service;
    }

    /// <summary>A server without an id gets the next free one from its position on. A single backup is chosen by its line.</summary>
    private ImportedServer[] ById(IReadOnlyList<HaproxyServer> servers, bool usesAllBackups)
    {
        int?[] ids = [.. servers.Select(server => server.Parse("id", ImportText.Number, setup))];
        HashSet<int?> taken = [.. ids];
        for (int i = 0, next = 1; i < ids.Length; i++, next++)
        {
            while (ids[i] is null && taken.Contains(next))
                next++;
            ids[i] ??= next;
        }

        return [.. servers.Index().OrderBy(server => server.Item.Imported.IsBackup && !usesAllBackups ? 0 : ids[server.Index])
            .Select(server => server.Item.Imported)];
    }

    private ImportedService Stick(HaproxyLine stick, HaproxySection back, ImportedService service)
    {
        switch (stick.Words is [.. var rule, "table", _] ? rule : stick.Words)
        {
            case [_, "on" or "match" or "store-request", var key] when key.Split(',', '(', ')') is ["src"] or ["src", "ipmask", .., ""]:
                HaproxyLine? table = stick.Words is [.., "table", var name] ? _servers.FindTable(name) : back.Last("stick-table");
                string? expire = table?.Words.SkipWhile(word => word != "expire").ElementAtOrDefault(1);
                TimeSpan? time = ImportText.Parse("expire", expire, text => ImportText.Time(text, "ms"), (table ?? stick).At, setup);
                string[] masks = [.. key.Split(',', '(', ')').Skip(2).SkipLast(1)];
                return service.Persist(time is { Ticks: > 0 } given ? given : TimeSpan.MaxValue, masks, stick.At, setup);
            case [_, "on" or "match" or "store-request", var key] when key is "dst" or "dst_port" or "be_id" or "fe_id" or "always_true"
                || key.Split('(')[0] is "int" or "str" or "bool":
                return OneAtATime(service, failback: false, stick.At);
            default:
                setup.Note(stick.At, "stick: GaleLB has no such table, so clients do not return to their server; persistence keeps "
                    + "them by address");
                return service;
        }
    }

    private static ImportedService BySource(ImportedService service) =>
        service with { Definition = service.Definition with { Hash = HashPolicy.Source, Scheduler = Scheduler.Maglev, Failback = null } };

    private ImportedService OneAtATime(ImportedService service, bool failback, SourceLine at)
    {
        if (service.Definition.FlowGraceMs != 0)
            setup.Note(at, "one server at a time: GaleLB also ends the connections to the former server when it changes");
        return new ImportedService(
            service.At, service.Definition with { Scheduler = Scheduler.First, Failback = failback ? true : null, FlowGraceMs = 0 },
            [.. service.Servers.OrderBy(server => server.IsBackup).Select(server => server with { IsBackup = false })]);
    }
}
