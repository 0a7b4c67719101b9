using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Names the caller of a write request as an <see cref="EventOrigin"/>.</summary>
internal static class RequestOrigin
{
    public static EventOrigin Of(HttpRequest request) =>
        EventOrigin.OfRequest(CallerAddress.Normalize(request.HttpContext.Connection.RemoteIpAddress), ApiAccess.TokenNameOf(request));
}
