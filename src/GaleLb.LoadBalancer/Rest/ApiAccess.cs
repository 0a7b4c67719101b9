using System.Net;
using GaleLb.LoadBalancer.Access;
using Microsoft.Net.Http.Headers;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>
/// Decides who may call the REST API. With a token file, the token's role counts, and a certificate allows reading. Without a
/// token file, loopback may read and write; others may read, with a certificate if mutual TLS is on.
/// </summary>
/// <remarks>
/// A certificate does not permit write requests, because each node has one (docs/decisions/0010). If a caller is identified only by its
/// address, a web page in its browser could send requests too. Such requests are recognized by their headers.
/// </remarks>
internal sealed class ApiAccess(ApiTokens? tokens, bool mutualTls, Refusals refusals)
{
    private const string BearerChallenge = "Bearer realm=\"GaleLB\"";

    /// <summary>A response 401 must name a scheme (RFC 9110, section 15.5.2), but none is registered for certificates.</summary>
    private const string CertificateChallenge = "ClientCertificate realm=\"GaleLB\"";

    private static readonly object GroupKey = new();

    /// <summary>The group of the caller's token, which limits its changes and the records that it sees; null for none.</summary>
    public static GroupScope? GroupOf(HttpRequest request) => request.HttpContext.Items[GroupKey] as GroupScope;

    /// <summary>Returns null if the request is allowed. Otherwise it counts the refusal and returns the response.</summary>
    public Problem? Refuse(HttpRequest request)
    {
        if (IsProbe(request.Path))
            return null;
        IPAddress? caller = CallerAddress.Normalize(request.HttpContext.Connection.RemoteIpAddress);
        bool reads = HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);
        bool isUnauthenticated = tokens is null && !request.IsHttps;
        if (isUnauthenticated && !reads && OfAPage(request) is { } message)
            return Refuse(caller, RefusalReason.Page, StatusCodes.Status403Forbidden, message);
        GroupScope? group = FindTokenGroup(request);
        if (group is not null)
            request.HttpContext.Items[GroupKey] = group;
        if (!reads && group is not null)
        {
            string own = $"/api/v1/groups/{group.Name}";
            string[] allowed = [own, $"{own}/addresses", $"{own}/controller", $"{own}/binding"];
            return allowed.Contains(request.Path.Value) ? null : Refuse(
                caller, RefusalReason.Role, StatusCodes.Status403Forbidden,
                ("This caller may change only a group",
                    $"{request.Method} {request.Path}: the token is limited to the group {group.Name}."),
                $"{BearerChallenge}, error=\"insufficient_scope\", scope=\"order\"");
        }

        return RoleOf(request, caller) switch
        {
            null => Refuse(
                caller, tokens is null ? RefusalReason.Certificate : RefusalReason.Token, StatusCodes.Status401Unauthorized, Expected(),
                Challenge(request)),
            ApiRole.Read when !reads => tokens is null
                ? Refuse(
                    caller, RefusalReason.Address, StatusCodes.Status403Forbidden,
                    ("Changes from loopback only",
                     $"{request.Method} from {caller}: without [security] api_token_file, write requests are accepted only from loopback."))
                : Refuse(
                    caller, RefusalReason.Role, StatusCodes.Status403Forbidden,
                    ("This caller may only read",
                        $"{request.Method} requires a token with the role order in {tokens.Path}; the caller has the role read."),
                    $"{BearerChallenge}, error=\"insufficient_scope\", scope=\"order\""),
            _ => null,
        };
    }

    /// <summary>Detects write requests without credentials that a web page may have sent. Returns null for other requests.</summary>
    private static (string Title, string Detail)? OfAPage(HttpRequest request)
    {
        // A web page can point its own host name at this replica (DNS rebinding). Requests without a host name do not come from a browser.
        string host = request.Host.Host;
        if (host.Length > 0 && !host.Equals("localhost", StringComparison.OrdinalIgnoreCase) && !IPAddress.TryParse(host, out _))
        {
            return ("Address expected", "Without [security] api_token_file, write requests must address this replica as localhost or by "
                + $"an IP address, not as \"{host}\".");
        }

        string origin = request.Headers.Origin.ToString();
        bool foreign = origin.Length > 0 && !origin.Equals($"{request.Scheme}://{request.Host}", StringComparison.OrdinalIgnoreCase);
        return foreign || request.Headers["Sec-Fetch-Site"] == "cross-site"
            ? ("No write requests from web pages", "Without [security] api_token_file, write requests from pages of other sites are "
            + "rejected.")
            : null;
    }

    private GroupScope? FindTokenGroup(HttpRequest request) =>
        tokens is not null && Bearer(request.Headers.Authorization.ToString()) is { } token ? tokens.GroupOf(token) : null;

    private string Challenge(HttpRequest request)
    {
        if (tokens is null)
            return CertificateChallenge;
        return request.Headers.Authorization.Count == 0 ? BearerChallenge : $"{BearerChallenge}, error=\"invalid_token\"";
    }

    private ApiRole? RoleOf(HttpRequest request, IPAddress? caller)
    {
        bool certified = request.HttpContext.Connection.ClientCertificate is not null;
        if (tokens is not null)
        {
            // A wrong token is an error, even if the caller also has a valid certificate.
            string header = request.Headers.Authorization.ToString();
            if (header.Length == 0)
                return certified ? ApiRole.Read : null;
            return Bearer(header) is { } token ? tokens.RoleOf(token) : null;
        }
        // On loopback the API has no TLS. So a caller with TLS is not local, whatever its address.
        if (!request.IsHttps && CallerAddress.IsLoopback(caller))
            return ApiRole.Write;
        return certified || !mutualTls ? ApiRole.Read : null;
    }

    private (string Title, string Detail) Expected() => (tokens, mutualTls) switch
    {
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
    private static bool IsProbe(PathString path) => path.Value?.TrimEnd('/').ToLowerInvariant() is "/healthz" or "/readyz";

    private static string? Bearer(string header)
    {
        const string scheme = "Bearer ";
        return header.StartsWith(scheme, StringComparison.OrdinalIgnoreCase) ? header[scheme.Length..].Trim() : null;
    }
}
