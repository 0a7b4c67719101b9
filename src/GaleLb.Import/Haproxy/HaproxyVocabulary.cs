namespace GaleLb.Import.Haproxy;

/// <summary>The words of haproxy.cfg that are not converted, by HAProxy's configuration manual.</summary>
internal static class HaproxyVocabulary
{
    public const string TlsOptions = """
        alpn npn allow-0rtt ca-* crt crt-* ciphers ciphersuites curves ecdhe force-* generate-certificates no-ca-names no-sslv3
        no-tls* prefer-client-ciphers ssl-max-ver ssl-min-ver strict-sni tls-* verify
        """;

    private const string NoLimit = "GaleLB has no such limit, so more clients can connect; see max_connections of nodes and client_limits";
    private const string NoKeepalive = "GaleLB sends no keepalive packets; clients and servers must send their own";

    /// <summary>Options of <c>server</c> and <c>bind</c> that are followed by a value.</summary>
    public static readonly HashSet<string> WithValue =
    [
        .. """
        accept-netscaler-cip addr agent-addr agent-inter agent-port agent-send alpn backlog ca-file ca-ignore-err ca-sign-file ca-sign-pass
        ca-verify-file check-alpn check-proto check-sni ciphers ciphersuites cookie crl-file crt crt-ignore-err crt-list curves downinter
        ecdhe error-limit expose-fd fall fastinter gid group guid id init-addr init-state inter interface level log-proto max-reuse maxconn
        maxqueue minconn mode mss name namespace nice npn observe on-error on-marked-down on-marked-up pool-low-conn pool-max-conn
        pool-purge-delay port process proto proxy-v2-options redir resolve-net resolve-opts resolve-prefer resolvers rise severity-output
        shards slowstart sni socks4 source ssl-max-ver ssl-min-ver tcp-ut thread tls-ticket-keys track uid user usesrc verify verifyhost
        weight ws
        """.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries),
    ];

    public static readonly Vocabulary Global = new Vocabulary()
        .Harmless("""
            ca-base chroot cpu-* crt-base daemon debug description external-check gid group h1-* hard-stop-after httpclient.*
            insecure-* localpeer log log-* lua-* master-worker maxcomp* maxpipes maxzlibmem mworker-* nbproc nbthread no node noepoll
            nokqueue nopoll nosplice numa-* pidfile quiet server-state-* set-dumpable spread-checks max-spread-checks ssl-* stats
            strict-limits thread-* tune.* uid ulimit-n unix-bind user zero-warning expose-* issuers-chain-path
            busy-polling close-spread-time cluster-secret default-path grace h2-* harden.* limited-quic no-quic noevports nogetaddrinfo
            noreuseport ocsp-update.* presetenv profiling.* resetenv set-var set-var-fmt setcap setenv stats-file trace unsetenv
            51degrees-* deviceatlas-* wurfl-* no-memory-trimming pp2-never-send-local
            anonkey debug.* jwt.* key-base max-threads-per-group noktls prealloc-fd warn-blocked-traffic-after
            """)
        .Noted("maxconn maxconnrate maxsessrate maxsslconn maxsslrate fd-hard-limit", NoLimit);

    /// <summary>
    /// The words of a proxy with mode tcp, in which those for HTTP do nothing. An option or a timeout is one word with its name.
    /// </summary>
    public static readonly Vocabulary Proxy = new Vocabulary()
        .Harmless("""
            backlog bind-process capture compression cookie declare description dynamic-cookie-key error-log-format errorfile* errorloc*
            external-check fullconn guid hash-type http-after-response http-error http-request http-response http-reuse
            http-send-name-header id log log-* max-keep-alive-queue monitor monitor-uri redirect req* retries retry-on rsp*
            stats stick-table unique-id-* use-fcgi-app contimeout grace timeout:client-hs max-session-srv-conns
            option:abortonclose option:accept-* option:checkcache option:contstats option:disable-h2-upgrade option:dontlog*
            option:forceclose option:forwardfor option:forwarded option:h1-* option:http-* option:httpclose option:httplog option:httpslog
            option:idle-close-on-response option:independent-streams option:log* option:originalto
            option:prefer-last-server option:redispatch option:socket-stats option:splice-* option:tcp-smart-* option:tcplog redispatch
            timeout:connect timeout:http-* timeout:queue timeout:tarpit
            """)
        .Noted("maxconn rate-limit", NoLimit)
        .Noted("option:tcpka option:clitcpka option:srvtcpka clitcpka-* srvtcpka-*", NoKeepalive)
        .Noted("email-alert", "GaleLB sends no mail; use its alert rules for Prometheus")
        .Noted("load-server-state-from-file server-state-file-name", "the saved states of servers are not read; drain those servers again")
        .Noted("source", "servers see the address of a replica; see source_addresses and source_nat")
        .Noted("option:persist force-persist", "GaleLB sends no connection to a server that is down")
        .Noted("ignore-persist", "GaleLB makes no exception, so these clients stay with their server too")
        .Noted("hash-balance-factor", "GaleLB keeps a client with its server however busy that is")
        .Noted("option:nolinger", "GaleLB resets no connection that one side closes")
        .Noted("timeout:client-fin timeout:server-fin", "GaleLB keeps a half-closed connection as long as an open one")
        .Noted("filter tcp-response", "GaleLB does not read the data of connections, so this is not applied")
        .Noted("persist", "GaleLB does not read RDP, so clients do not return to their server; hash = \"source\" keeps them by address")
        .Blocking("use-server", "GaleLB does not choose servers by rules, so clients reach other servers; add a service for each server")
        .Blocking("dispatch transparent option:transparent", "GaleLB sends connections only to nodes; add server lines");

    public static readonly Vocabulary Bind = new Vocabulary()
        .Harmless($"backlog defer-accept guid id name nice process shards tfo thread transparent v4v6 v6only crl-file {TlsOptions}")
        .Noted("maxconn", NoLimit)
        .Noted("interface", "GaleLB serves on all interfaces of net_interface_public; list this one there, and see allow")
        .Noted("namespace", "GaleLB uses the namespace in which it is started")
        .Noted("mss tcp-ut", "GaleLB does not end TCP itself; set this on the servers")
        .Blocking("accept-netscaler-cip", "GaleLB does not remove this header, so the servers get it");

    public static readonly Vocabulary Server = new Vocabulary()
        .Harmless($"""
            agent-addr agent-inter agent-port agent-send no-agent-check cookie guid id init-addr init-state log-proto max-reuse maxqueue
            no-ssl-reuse ssl-reuse no-tfo tfo no-verifyhost pool-* proto redir resolve-opts sni stick ws error-limit on-error {TlsOptions}
            """)
        .Noted("fastinter downinter", "GaleLB checks at one interval, so a server goes or returns at another pace")
        .Noted("observe", "GaleLB judges a server by its check, and by handshakes that it does not answer")
        .Noted("crl-file", "the check does not ask whether a certificate is revoked")
        .Noted("minconn", "the limit of connections does not follow the load; it is maxconn at all times")
        .Noted("non-stick", "clients can stay with this server as with the others")
        .Noted("resolve-net", "all addresses of the name count; allowed_nodes in [security] limits them")
        .Noted("source usesrc interface", "servers see the address of a replica; see source_addresses and source_nat")
        .Noted("proxy-v2-options", "the PROXY protocol header has only addresses and ports")
        .Noted("tcp-ut", "GaleLB does not end TCP itself, so the timeouts of the clients apply")
        .Noted("check-alpn check-proto", "the check offers no protocol by ALPN and speaks HTTP/1.1; a server that needs another fails")
        .Blocking("agent-check", "GaleLB asks no agent, so servers that it reports as down get connections; use a check of that port")
        .Blocking("namespace socks4 check-via-socks4", "GaleLB reaches servers only directly, by its private interface");
}
