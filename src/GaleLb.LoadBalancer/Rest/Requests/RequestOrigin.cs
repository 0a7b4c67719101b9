using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Rest.Server;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>
/// The caller of a write request as the log has it: "rest 10.0.0.1", or "rest 10.0.0.1 token deploy". It is one text, which replicas of
/// every release store, so the name of the token needs no state version.
/// </summary>
internal static class RequestOrigin
{
    private const string Rest = "rest", Token = "token";

    public static string Of(HttpRequest request)
    {
        string origin = $"{Rest} {CallerAddress.Normalize(request.HttpContext.Connection.RemoteIpAddress)}";
        return ApiAccess.TokenNameOf(request) is { } name ? $"{origin} {Token} {name}" : origin;
    }

    /// <summary>Takes the name of the token out of the origin of any event; null if it has none.</summary>
    public static (string Origin, string? Token) Split(string origin) =>
        origin.Split(' ') is [Rest, var address, Token, var name] ? ($"{Rest} {address}", name) : (origin, null);
}
