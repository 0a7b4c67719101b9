using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Import.Nginx;

/// <summary>Reads the servers of a <c>stream</c> block of nginx.conf. A server inherits what it does not set itself.</summary>
internal sealed class NginxImport(Statement stream, ImportedSetup setup)
{
    private static readonly Vocabulary Top = new Vocabulary()
        .Harmless("""
            daemon debug_points env error_log events load_module lock_file master_process pcre_jit pid ssl_engine stream thread_pool
            timer_resolution user worker_* working_directory
            """)
        .Noted("http mail", "GaleLB converts only stream; keep nginx for this block");

    private static readonly Vocabulary Stream = new Vocabulary()
        .Harmless("""
            access_log allow deny error_log geo geoip_* limit_conn limit_conn_log_level limit_conn_zone listen log_format map map_hash_*
            match open_log_file_cache preread_* proxy_buffer_size proxy_connect_timeout proxy_next_upstream* proxy_pass proxy_protocol
            proxy_protocol_timeout proxy_ssl proxy_ssl_* proxy_timeout resolver resolver_timeout server set split_clients
            ssl_* status_zone tcp_nodelay upstream variables_hash_* proxy_half_close proxy_requests proxy_responses
            """)
        .Noted("proxy_bind", "servers see the address of a replica; see source_addresses and source_nat")
        .Noted("proxy_download_rate proxy_upload_rate", "GaleLB does not limit the speed of a connection")
        .Noted("proxy_socket_keepalive", "GaleLB sends no keepalive packets; clients and servers must send their own")
        .Blocking("health_check", $"this check is not converted, so {ImportedChecks.WrongServers}; write it as check")
        .Blocking(
            "js_* set_real_ip_from server_name limit_conn_dry_run", "GaleLB has nothing like it, so other clients may reach the servers");

    private static readonly Vocabulary Listen = new Vocabulary()
        .Harmless("backlog bind default_server deferred fastopen ipv6only rcvbuf reuseport sndbuf udp")
        .Noted("so_keepalive", "GaleLB sends no keepalive packets; clients and servers must send their own")
        .Blocking("ssl", "GaleLB does not decrypt, so the servers get TLS; install the certificate on them")
        .Blocking("proxy_protocol", "GaleLB passes the client's header on, so the servers must read it, and get no second one");

    private static readonly Vocabulary Upstream = new Vocabulary()
        .Harmless("hash least_conn random resolver resolver_timeout server zone")
        .Noted("least_time", "GaleLB does not measure the servers, so connections are distributed by weight alone");

    private static readonly Vocabulary Server = new Vocabulary()
        .Harmless("backup down fail_timeout max_conns max_fails resolve slow_start weight");

    private readonly ILookup<string,
        Statement> _upstreams = stream.All("upstream").ToLookup(block => block.Words[^1], StringComparer.Ordinal);
    private readonly Statement _inherited = stream.Without("server", "upstream");

    /// <param name="files">The statements of each file that the command names.</param>
    public static void Read(List<Statement> files, ImportedSetup setup)
    {
        // Files that a stream block includes have no block of their own, and share their upstreams.
        Statement parts = new(default, []);
        List<Statement> streams = [parts];
        foreach (Statement file in files)
        {
            if (file.All("server").FirstOrDefault(server => server.Find("location", "root") is not null) is { } site)
            {
                setup.Block(site.At, "these are servers of an http block, and GaleLB converts only stream");
            }
            else if (file.Find("stream", "events", "http", "load_module", "worker_processes") is null)
            {
                parts.Children.AddRange(file.Children);
            }
            else
            {
                file.Account(Top, setup);
                streams.AddRange(file.All("stream"));
            }
        }

        foreach (Statement stream in streams)
        {
            stream.Account(Stream, setup);
            NginxImport import = new(stream, setup);
            foreach (Statement server in stream.All("server"))
                import.AddServices(server);
        }
    }

    private Statement? Find(Statement server, string keyword) => server.Find(keyword) ?? _inherited.Find(keyword);

    private void AddServices(Statement server)
    {
        if (server.Find("proxy_pass") is not { Words: [_, string target] } pass || target.Contains('$', StringComparison.Ordinal))
        {
            setup.Block((server.Find("proxy_pass") ?? server).At, "this server was left out; expected proxy_pass with an upstream or an "
                + "address, because GaleLB does not choose servers by variables");
            return;
        }

        server.Account(Stream, setup);
        ImportedService service = Service(server, pass, target);
        if (server.Find("listen") is null)
            setup.Block(server.At, "this server has no listen, so it was left out");
        var listening = server.All("listen").Select(Listening).Where(at => at.First > 0).ToArray();
        foreach (var same in listening.GroupBy(at => (at.First, at.Last, at.IsUdp, at.Address is null)))
        {
            ImportedService one = same.Key.IsUdp ? ForUdp(service, server) : service;
            one = one with { Listening = same.Select(at => at.Versions).Together() };
            setup.Add(one.On(same.First().At, same.Select(at => at.Address).OfType<IPAddress>(), same.Key.First, same.Key.Last));
        }
    }

    /// <summary>The first port is 0 if the statement is left out.</summary>
    private (SourceLine At, IPAddress? Address, ushort First, ushort Last, bool IsUdp, IpVersions Versions) Listening(Statement listen)
    {
        string given = listen.Words.ElementAtOrDefault(1) ?? "";
        foreach (string option in listen.Words.Skip(2))
            Listen.Account(option.Split('=')[0], listen.At, setup);
        (string host, string ports) = given.Contains(':', StringComparison.Ordinal) ? ImportText.SplitPort(given) : ("", given);
        bool isV6 = host.Contains(':', StringComparison.Ordinal), isV6Only = !listen.Words.Contains("ipv6only=off");
        if (!ImportText.TryPorts(ports, out ushort first, out ushort last))
            setup.Block(listen.At, $"listen {given}: expected a port, or an address and a port; it was left out");
        else if (ImportText.TryListening(host, listen.At, setup, out IPAddress? address))
            return (listen.At, address, first, last, listen.Words.Contains("udp"), ImportedVersions.OfSocket(address, isV6, isV6Only));
        return default;
    }

    private ImportedService Service(Statement server, Statement pass, string target)
    {
        Statement? upstream = _upstreams[target].FirstOrDefault(), timeout = Find(server, "proxy_timeout");
        upstream?.Account(Upstream, setup);
        TimeSpan? idle = timeout is null ? TimeSpan.FromMinutes(10) : ImportText.Time(timeout.Words[^1], "s");
        if (idle is null)
            setup.Note(timeout!.At, "proxy_timeout: this time was not understood, so connections can be idle for 7 days");
        if (Find(server, "proxy_ssl") is { Words: [_, "on"] } tls)
            setup.Block(tls.At, "proxy_ssl: GaleLB does not encrypt, so the clients must speak TLS themselves");
        Statement? header = Find(server, "proxy_protocol") is { Words: [_, "on"] } on ? on : null;
        if (header is not null)
            setup.Note(header.At, "proxy_protocol: GaleLB sends version 2 of the header; the servers must accept that");
        ServiceDefinition definition = ImportedService.Named(upstream is null ? "" : target) with
        {
            Scheduler = upstream?.Find("least_conn", "random", "hash")?.Words switch
            {
                null => Scheduler.RoundRobin,
                ["least_conn", ..] or ["random", "two", ..] => Scheduler.LeastConnections,
                _ => Scheduler.Maglev,
            },
            ProxyProtocol = header is not null,
            FlowGraceMs = ServiceDefinition.Forever,
            IdleTimeoutMs = ImportText.IdleTimeout(idle, (timeout ?? server).At, setup),
            LogConnections = Logs(server),
            Allow = [.. Allowed(server)],
            ClientLimits = Limits(server),
        };
        if (upstream?.Find("hash") is { Words: [_, "$remote_addr" or "$binary_remote_addr", ..] })
            definition = definition with { Hash = HashPolicy.Source, Scheduler = Scheduler.Maglev };
        else if (upstream?.Find("hash") is { } hash)
            setup.Note(hash.At, "hash: GaleLB does not have this key, so each connection of a client can reach another server");
        ImportedServer[] servers = [.. (upstream?.All("server") ?? [pass]).Select(line => Of(line, upstream, server))];
        return new ImportedService(server.At, definition, servers) { HasLostWriterCheck = ChecksWriter(server) };
    }

    private bool ChecksWriter(Statement server)
    {
        HashSet<string> options = [.. server.All("health_check").SelectMany(check => check.Words)];
        IEnumerable<Statement> matches = _inherited.All("match").Where(match => options.Contains($"match={match.Words[^1]}"));
        return matches.SelectMany(match => match.All("expect")).Any(expect => WriterChecks.IsPatternOfWriter(expect.Words[^1]));
    }

    private bool Logs(Statement server)
    {
        Statement[] logs = [.. (server.Find("access_log") is null ? _inherited : server).All("access_log")];
        if (logs.Length == 0 || logs.Any(log => log.Words is [_, "off", ..]))
            return false;
        if (logs.All(log => log.Words.Any(word => word.StartsWith("if=", StringComparison.Ordinal))))
            setup.Note(logs[0].At, $"access_log: {ImportText.LogsAll}");
        foreach (Statement log in logs.Where(log => log.Words.Any(word => word.StartsWith("syslog:", StringComparison.Ordinal))))
            setup.Note(log.At, $"access_log: {ImportText.LogsLocally}");
        return true;
    }

    /// <summary>nginx takes a server out when its port is closed. For TCP, GaleLB's default check does that.</summary>
    private ImportedService ForUdp(ImportedService service, Statement server)
    {
        if (service.Definition is { ProxyProtocol: true } or { ClientLimits: not null })
            setup.Block(server.At, "proxy_protocol and limit_conn were left out for UDP, because GaleLB has them only for TCP");
        Statement? requests = Find(server, "proxy_requests");
        if (requests is { Words: [_, "1"] })
            service = service with { Definition = service.Definition with { PerDatagram = true } };
        else if ((requests is { Words: not [_, "0"] } ? requests : Find(server, "proxy_responses")) is { } limit)
            setup.Note(limit.At, $"{limit.Words[0]}: a UDP flow stays with its node; per_datagram = true gives each datagram its own");
        return new(
            service.At, service.Definition with { Protocol = Protocol.Udp, FlowGraceMs = 0, ProxyProtocol = false, ClientLimits = null },
            service.Servers.Count == 1 ? service.Servers
                : [.. service.Servers.Select(s => s with { Check = new() { Type = CheckType.Udp } })]);
    }

    private ImportedServer Of(Statement line, Statement? upstream, Statement server)
    {
        Dictionary<string, string> options = new(StringComparer.Ordinal);
        foreach (string[] option in line.Words.Skip(2).Select(word => word.Split('=', 2)))
        {
            Server.Account(option[0], line.At, setup);
            options[option[0]] = option[^1];
        }

        (string host, string port) = ImportText.SplitPort(line.Words.ElementAtOrDefault(1) ?? "");
        if (!ImportText.TryPort(port, out ushort number))
            setup.Block(line.At, $"{line.Keyword}: expected an address and a port; the server gets the port of the service");
        int weight = options.ContainsKey("down") ? 0 : Parse("weight", ImportText.Number) ?? 1;
        Statement? resolver = options.ContainsKey("resolve") ? upstream?.Find("resolver") ?? Find(server, "resolver") : null;
        return new ImportedServer(line.At, ImportText.Host(host), number, weight)
        {
            IsBackup = options.ContainsKey("backup"),
            MaxConnections = Parse("max_conns", ImportText.Number) ?? 0,
            SlowStart = Parse("slow_start", text => ImportText.Time(text, "s")) ?? TimeSpan.Zero,
            AsksDns = options.ContainsKey("resolve"),
            NameServers = resolver is null ? [] : [.. NameServers(resolver)],
        };

        T? Parse<T>(string name, Func<string, T?> parse)
            where T : struct => ImportText.Parse(name, options.GetValueOrDefault(name), parse, line.At, setup);
    }

    private IEnumerable<IPEndPoint> NameServers(Statement resolver)
    {
        foreach (string word in resolver.Words.Skip(1).Where(word => !word.Contains('=', StringComparison.Ordinal)))
        {
            if (IPEndPoint.TryParse(word, out IPEndPoint? at))
                yield return at.Port == 0 ? new IPEndPoint(at.Address, 53) : at;
            else
                setup.Block(resolver.At, $"{word} {ImportText.NoAddress}");
        }
    }

    /// <summary>The first rule that fits a client decides. GaleLB has only a list of networks that "deny all" follows.</summary>
    private List<ClientPrefix> Allowed(Statement server)
    {
        List<ClientPrefix> allowed = [];
        foreach (Statement rule in (server.Find("allow", "deny") is null ? _inherited : server).Children)
        {
            if (rule.Words is ["allow", "all"] or ["deny", "all"] && (rule.Keyword == "allow" || allowed.Count > 0))
                return rule.Keyword == "allow" ? [] : [.. allowed.Distinct()];
            if (rule.Words is ["allow", string text] && ImportText.Network(text) is { } network)
                allowed.Add(network);
            else if (rule.Keyword is "allow" or "deny")
                setup.Block(rule.At, $"{string.Join(' ', rule.Words)}: GaleLB cannot express this rule; see allow and galectl block");
        }

        return [];
    }

    private ClientLimits? Limits(Statement server)
    {
        ClientLimits? limits = null;
        foreach (Statement limit in (server.Find("limit_conn") is null ? _inherited : server).All("limit_conn"))
        {
            bool isByClient = limit.Words.Length == 3 && _inherited.All("limit_conn_zone").Any(zone =>
                zone.Words is [_, "$binary_remote_addr" or "$remote_addr", string name] && name.Split('=', ':') is [_, var n, _]
                && n == limit.Words[1]);
            if (isByClient && limits is null && ImportText.Number(limit.Words[2]) is > 0 and int connections)
                limits = new ClientLimits((uint)connections, 0);
            else
                setup.Note(limit.At, "limit_conn: GaleLB has one limit for each client and service, so this one does not apply");
        }

        return limits;
    }
}
