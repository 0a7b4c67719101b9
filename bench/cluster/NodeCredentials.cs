using GaleLb.Rpc.Security;
using Grpc.Core;

namespace GaleLb.Bench.Cluster;

/// <summary>What simulated nodes need to call a replica.</summary>
internal sealed record NodeCredentials(TlsIdentity? Tls, Metadata Headers)
{
    /// <summary>For a cluster without a key.</summary>
    public static NodeCredentials None { get; } = new(Tls: null, []);

    public static NodeCredentials Of(ClusterKey key, string token) =>
        new(TlsIdentity.OfKey(key.Id, key.Authority, own: null, TimeProvider.System), new() { { "authorization", $"Bearer {token}" } });
}
