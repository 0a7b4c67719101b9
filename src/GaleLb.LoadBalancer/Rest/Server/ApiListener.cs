using System.Net;
using GaleLb.Rpc.Security;

namespace GaleLb.LoadBalancer.Rest.Server;

/// <summary>One address of the REST port.</summary>
/// <param name="EndPoint">The address and port.</param>
/// <param name="Tls">Null for plain HTTP.</param>
internal sealed record ApiListener(IPEndPoint EndPoint, TlsIdentity? Tls)
{
    /// <summary>With certificates, all addresses except loopback use TLS (docs/decisions/0010).</summary>
    public static ApiListener Of(IPEndPoint endpoint, TlsIdentity? tls) =>
        new(endpoint, IPAddress.IsLoopback(endpoint.Address) ? null : tls);
}
