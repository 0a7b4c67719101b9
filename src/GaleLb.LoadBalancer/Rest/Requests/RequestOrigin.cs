using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Rest.Server;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Names the caller of a write request as an <see cref="EventOrigin"/>.</summary>
internal static class RequestOrigin
{
    public static string Of(HttpRequest request) =>
        EventOrigin.OfRequest(CallerAddress.Normalize(request.HttpContext.Connection.RemoteIpAddress), ApiAccess.TokenNameOf(request));
}
