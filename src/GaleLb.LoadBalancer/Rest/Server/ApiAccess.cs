using System.Net;
using System.Security.Cryptography;
using System.Text;
using GaleLb.Api;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Facts;
using GaleLb.Platform.Credentials;
using GaleLb.State.Access;
using Microsoft.Net.Http.Headers;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>
/// Decides who may call the REST API. Writes, backups, connection records and the texts that checks send need a token. Without a token
/// file, loopback may read the rest; so may others, with a certificate if mutual TLS is on. docs/operations/security.md has the table.
/// </summary>
/// <remarks>
/// A certificate does not permit write requests, because each node has one (docs/decisions/0010). If a caller is identified only by its
/// address, a web page in its browser could send requests too. Such requests are recognized by their headers.
/// </remarks>
internal sealed class ApiAccess(ApiTokens? tokens, bool mutualTls, Refusals refusals)
{
    /// <summary>The dashboard sends its token in this header, because a proxy may need Authorization for its password.</summary>
    private const string TokenHeader = "Gale-Token";
    private const string BearerChallenge = "Bearer realm=\"GaleLB\"";

    /// <summary>A response 401 must name a scheme (RFC 9110, section 15.5.2), but none is registered for certificates.</summary>
    private const string CertificateChallenge = "ClientCertificate realm=\"GaleLB\"";

    private const string NotCaughtUp = "Until this replica has caught up with a leader, it takes only the tokens in its own log, and only "
        + "for metrics, health and status; sudo galectl works on it.";

    private const string ScopeChallenge = $"{BearerChallenge}, error=\"insufficient_scope\", scope=\"order\"";

    private const string TextsRule = "the texts that checks send need a token";

    private static readonly object GroupKey = new(), TokenKey = new(), JoinKey = new();

    /// <summary>Null without a cluster key.</summary>
    public required ClusterTokens? Tokens { get; init; }

    /// <summary>Null without a cluster key.</summary>
    public required LoggedTokens? Logged { get; init; }

    /// <summary>Null without TLS.</summary>
    public required OpenCallers? Callers { get; init; }

    /// <summary>The <see cref="LocalToken"/>; null if a token file alone says who may call.</summary>
    public required string? Local { get; init; }

    public required FormerAccesses Former { get; init; }

    public required ReplicaHosts Hosts { get; init; }

    public required IStateSource Store { get; init; }

    private bool KnowsTokens => tokens is not null || Tokens is not null;

    /// <summary>The group of the caller's token, which limits its changes and the records that it sees; null for none.</summary>
    public static GroupScope? GroupOf(HttpRequest request) => request.HttpContext.Items[GroupKey] as GroupScope;

    /// <summary>The name of the caller's token; null without one. The local token and those of api_token_file have no names.</summary>
    public static string? TokenNameOf(HttpRequest request) => request.HttpContext.Items[TokenKey] as string;

    /// <summary>The token of a request to join; null for other requests.</summary>
    public static TokenRecord? JoinTokenOf(HttpRequest request) => request.HttpContext.Items[JoinKey] as TokenRecord;

    /// <summary>Returns the response to a reader without a token who asks for something that needs one.</summary>
    public static Problem TokenExpected(string rule) => new(
        StatusCodes.Status403Forbidden, "Token expected",
        $"{char.ToUpperInvariant(rule[0])}{rule[1..]}. Run galectl on a replica, as root or in the group gale-admin. For curl on loopback, "
        + "this prints a token: `sudo galectl tokens local`")
    {
        Header = (HeaderNames.WWWAuthenticate, BearerChallenge),
    };

    /// <summary>Whether <see cref="Refuse(HttpRequest)"/> may have to replay the log, which is too slow for the thread pool.</summary>
    public bool NeedsLog(HttpRequest request) => Tokens is { HasCaughtUp: false } && IsMonitoring(request) && HasClusterToken(request);

    /// <summary>Returns null if the request is allowed. Otherwise it counts the refusal and returns the response.</summary>
    public Problem? Refuse(HttpRequest request)
    {
        IPAddress? caller = CallerAddress.Normalize(request.HttpContext.Connection.RemoteIpAddress);
        if (IsProbe(request.Path))
        {
            HideTexts(request, caller);
            return null;
        }

        bool reads = Reads(request);
        if (Callers?.IsOutdated(request.HttpContext, ListenerKind.Api) == true)
            return Refuse(caller, RefusalReason.Certificate, StatusCodes.Status403Forbidden, ("Connect again", OpenCallers.Outdated));
        string? token = TokenOf(request);
        if (Is(request.Path, ApiEndpoints.Join))
            return RefuseJoin(request, caller, token);
        TokenRecord? record;
        if (Tokens is { HasCaughtUp: false } && HasClusterToken(request))
        {
            // The replica may have missed the creation of this token, or its revocation.
            record = IsMonitoring(request) ? Tokens.Find(token, Logged!.Read()) : null;
            if (record is null)
                return Problem.NoLeader(NotCaughtUp);
        }
        else
        {
            record = Tokens?.Find(token);
        }

        ApiRole? role = record is null ? RoleOf(request, caller, token) : TokenRoles.OfApi(record.Role);
        GroupScope? group = record is null ? tokens?.GroupOf(token ?? "") : TokenRoles.GroupOf(record.Role);
        if (role is not null)
            Callers?.Admit(request.HttpContext, ListenerKind.Api, record);
        if (record is not null)
            request.HttpContext.Items[TokenKey] = record.Name;
        if (group is not null)
            request.HttpContext.Items[GroupKey] = group;
        bool hasToken = record is not null || IsLocal(request, caller, token) || tokens?.RoleOf(token ?? "") is not null;
        if (role is not null && !hasToken)
            return reads ? RefuseRead(request, caller) : RefuseWrite(request, caller);
        if (!reads && group is not null)
        {
            string own = $"/api/v1/groups/{group.Name}";
            string[] allowed = [own, $"{own}/addresses", $"{own}/controller", $"{own}/binding"];
            return allowed.Contains(request.Path.Value) ? null : Refuse(
                caller, RefusalReason.Role, StatusCodes.Status403Forbidden,
                ("This caller may change only a group",
                    $"{request.Method} {request.Path}: the token is limited to the group {group.Name}."),
                ScopeChallenge);
        }

        return role switch
        {
            null => Refuse(
                caller, KnowsTokens ? RefusalReason.Token : RefusalReason.Certificate, StatusCodes.Status401Unauthorized, Expected(),
                Challenge(token)),
            ApiRole.Read when !reads => RefuseReader(request, caller),
            _ => null,
        };
    }

    /// <summary>The answer has the cluster key, so no other token and no local account may ask for it.</summary>
    private Problem? RefuseJoin(HttpRequest request, IPAddress? caller, string? token)
    {
        if (Tokens is { HasCaughtUp: false })
            return Problem.NoLeader("This replica has not caught up with a leader; ask another member, or start a majority of them.");
        if (request.IsHttps && Tokens?.FindJoin(token) is { } record)
        {
            (request.HttpContext.Items[JoinKey], request.HttpContext.Items[TokenKey]) = (record, record.Name);
            return null;
        }

        return Refuse(
            caller, RefusalReason.Token, StatusCodes.Status401Unauthorized,
            ("Token expected", "Joining needs TLS, and a token that has not expired and was neither used nor revoked. On a member, "
                + "`galectl invite` makes a new one."),
            Challenge(token));
    }

    private Problem? RefuseRead(HttpRequest request, IPAddress? caller)
    {
        // Prometheus and scripts call replicas by any of their names. With TLS, the caller has compared the name with the certificate.
        bool needsOwnHost = !request.IsHttps && !IsMonitoring(request);
        const string HostRule = "a request without a token must name the replica by an address, by its host name or as localhost";
        if (needsOwnHost && !Hosts.Contains(request.Host.Host) && !Former.Admit(HostRule, caller))
            return RefuseHost(request, caller);
        string? rule = Is(request.Path, ApiEndpoints.Backup) ? "a backup needs a token" : null;
        rule = Is(request.Path, ApiEndpoints.ConnectionLog) ? "connection records need a token" : rule;
        if (rule is not null && !Former.Admit(rule, caller))
        {
            Problem problem = TokenExpected(rule);
            refusals.Add(ListenerKind.Api, RefusalReason.Token, caller, problem.Message);
            return problem;
        }

        // The metrics have no sentences, and the description of the API has no data.
        if (!Is(request.Path, ApiEndpoints.Metrics) && !Is(request.Path, ApiEndpoints.Description))
            HideTexts(request, caller);
        return null;
    }

    private void HideTexts(HttpRequest request, IPAddress? caller) =>
        request.HttpContext.Features.Set(new CheckTextFilter(() => Store.State, () => Former.Admit(TextsRule, caller)));

    /// <summary>Before an upgrade is finished, loopback may write without a token, unless a web page may have sent the request.</summary>
    private Problem? RefuseWrite(HttpRequest request, IPAddress? caller)
    {
        if (KnowsTokens || !IsOnLoopback(request, caller) || !Former.AreOpen)
            return RefuseReader(request, caller);
        if (!Hosts.Contains(request.Host.Host))
            return RefuseHost(request, caller);
        string origin = request.Headers.Origin.ToString();
        bool isForeign = origin.Length > 0 && !origin.Equals($"{request.Scheme}://{request.Host}", StringComparison.OrdinalIgnoreCase);
        if (isForeign || request.Headers["Sec-Fetch-Site"] == "cross-site")
        {
            return Refuse(
                caller, RefusalReason.Page, StatusCodes.Status403Forbidden,
                ("No write requests from web pages", "Without a token, write requests from pages of other sites are rejected."));
        }

        return Former.Admit("changes need sudo galectl or a token", caller) ? null : RefuseReader(request, caller);
    }

    private Problem RefuseHost(HttpRequest request, IPAddress? caller) => Refuse(
        caller, RefusalReason.Page, StatusCodes.Status403Forbidden,
        ("Address expected", "A request without a token must name this replica by an IP address, by its host name or as localhost, not as "
            + $"\"{request.Host.Host}\"."),
        KnowsTokens || IsOnLoopback(request, caller) ? BearerChallenge : null);

    /// <summary>Refuses the write request of a caller that may read.</summary>
    private Problem RefuseReader(HttpRequest request, IPAddress? caller)
    {
        if (!KnowsTokens && !IsOnLoopback(request, caller))
        {
            return Refuse(
                caller, RefusalReason.Address, StatusCodes.Status403Forbidden,
                ("Changes from loopback only",
                 $"{request.Method} from {caller}: without [security] api_token_file, write requests are accepted only from loopback."));
        }

        string others = Tokens is null ? "" : ", or the token of an operator";
        string detail = tokens is not null && Tokens is null
            ? $"{request.Method} requires a token with the role order in {tokens.Path}; the caller has the role read."
            : $"Changes need galectl on a replica, as root or in the group gale-admin{others}. For curl and the dashboard on loopback, "
                + "this prints a token: `sudo galectl tokens local`";
        return Refuse(caller, RefusalReason.Role, StatusCodes.Status403Forbidden, ("This caller may only read", detail), ScopeChallenge);
    }

    // On loopback the API has no TLS. So a caller with TLS is not local, whatever its address.
    private static bool IsOnLoopback(HttpRequest request, IPAddress? caller) => !request.IsHttps && CallerAddress.IsLoopback(caller);

    private bool IsLocal(HttpRequest request, IPAddress? caller, string? token) => Local is not null && IsOnLoopback(request, caller)
        && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(token ?? ""), Encoding.UTF8.GetBytes(Local));

    private string Challenge(string? token)
    {
        if (!KnowsTokens)
            return CertificateChallenge;
        return token is null ? BearerChallenge : $"{BearerChallenge}, error=\"invalid_token\"";
    }

    /// <summary>Returns the role of a caller without a valid token of the log.</summary>
    private ApiRole? RoleOf(HttpRequest request, IPAddress? caller, string? token)
    {
        bool certified = request.HttpContext.Connection.ClientCertificate is not null;
        if (IsLocal(request, caller, token))
            return ApiRole.Write;
        // A wrong token is an error, even if the caller also has a valid certificate. That of an earlier process is as good as none.
        bool isOutdated = token?.StartsWith(LocalToken.Prefix, StringComparison.Ordinal) == true;
        if (KnowsTokens && !isOutdated && token is not null)
            return tokens?.RoleOf(token);
        if (tokens is not null)
            return certified ? ApiRole.Read : null;
        if (IsOnLoopback(request, caller))
            return ApiRole.Read;
        return certified || !mutualTls || Callers?.IsStillPlain(request.HttpContext) == true ? ApiRole.Read : null;
    }

    private (string Title, string Detail) Expected() => (tokens, mutualTls) switch
    {
        _ when Tokens is not null => ("Token expected",
            "This API expects the header \"Authorization: Bearer TOKEN\" with a token of a reader, an operator or a group that was not "
            + "revoked. On a replica, `galectl tokens create` makes one."),
        (null, _) => ("Certificate expected", "This API expects a client certificate that is signed by the authority in [security] ca."),
        (_, true) => ("Token expected",
            $"This API expects the header \"Authorization: Bearer TOKEN\" with a token from {tokens.Path}; for reading, a client "
            + "certificate is sufficient."),
        _ => ("Token expected", $"This API expects the header \"Authorization: Bearer TOKEN\" with a token from {tokens.Path}."),
    };

    /// <param name="challenge">The expected credentials for WWW-Authenticate (RFC 6750, section 3); null if credentials would not
    /// help.</param>
    private Problem Refuse(
        IPAddress? caller, RefusalReason reason, int status, (string Title, string Detail) message, string? challenge = null)
    {
        refusals.Add(ListenerKind.Api, reason, caller, message.Detail);
        return new Problem(status, message.Title, message.Detail)
        {
            Header = challenge is null ? null : (HeaderNames.WWWAuthenticate, challenge),
        };
    }

    // Health probes need no token, since their responses contain no data.
    private static bool IsProbe(PathString path) => Is(path, ApiEndpoints.Live) || Is(path, ApiEndpoints.Ready);

    // The status has the findings, which galectl health shows.
    private static bool IsMonitoring(HttpRequest request) =>
        Reads(request) && (Is(request.Path, ApiEndpoints.Metrics) || Is(request.Path, ApiEndpoints.Status));

    private static bool Is(PathString path, ApiEndpoint endpoint) =>
        path.Value.AsSpan().TrimEnd('/').Equals(endpoint.Path, StringComparison.OrdinalIgnoreCase);

    private static bool Reads(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    private static bool HasClusterToken(HttpRequest request) => ClusterToken.NameOf(TokenOf(request) ?? "") is not null;

    /// <summary>Returns null without a token. Other schemes than Bearer are meant for a proxy, which has passed them on.</summary>
    private static string? TokenOf(HttpRequest request)
    {
        // A bearer token comes first, because a proxy may have set it to limit its clients.
        string[] words = request.Headers.Authorization.ToString().Split(' ', 2, StringSplitOptions.TrimEntries);
        if (words[0].Equals("Bearer", StringComparison.OrdinalIgnoreCase))
            return words.ElementAtOrDefault(1) ?? "";
        return request.Headers[TokenHeader].ToString() is [_, ..] token ? token : null;
    }
}
