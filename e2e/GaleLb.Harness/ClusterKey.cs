using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace GaleLb.Harness;

/// <summary>The key of a cluster and its tokens, made with the commands of the README.</summary>
public sealed class ClusterKey
{
    private readonly string _galectl;
    private readonly Lazy<string> _authority;

    private ClusterKey(string file, string galectl)
    {
        (KeyFile, _galectl) = (file, galectl);
        _authority = new(() => Command.Succeed(galectl, "key", "show", file));
    }

    public string KeyFile { get; }

    /// <summary>The variable with which topology.sh gives a replica this key.</summary>
    public string Setting => $"GALE_CLUSTER_KEY={KeyFile}";

    /// <summary>The authority that signs the certificates of the replicas.</summary>
    public X509Certificate2 Authority => X509Certificate2.CreateFromPem(_authority.Value);

    public string Id => Convert.ToHexStringLower(SHA256.HashData(Authority.PublicKey.ExportSubjectPublicKeyInfo()), 0, 8);

    /// <summary>The options for callers of the REST API.</summary>
    public SslClientAuthenticationOptions Trust => Trusting(_authority.Value);

    /// <param name="galectl">The path of another galectl than that in bin/.</param>
    public static async Task<ClusterKey> CreateAsync(string directory, string? galectl = null)
    {
        ClusterKey key = new(Path.Combine(directory, "test.key"), galectl ?? Repository.Binary("galectl"));
        await Command.SucceedAsync(key._galectl, "key", "create", key.KeyFile);
        return key;
    }

    /// <param name="authority">A certificate in PEM.</param>
    public static SslClientAuthenticationOptions Trusting(string authority) => new()
    {
        CertificateChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { X509Certificate2.CreateFromPem(authority) },
            RevocationMode = X509RevocationMode.NoCheck,
        },
    };

    /// <summary>Creates a token of this role on a replica. The cluster must have a quorum.</summary>
    /// <param name="options">Further options of galectl.</param>
    public async Task<string> CreateTokenAsync(NetworkNamespace replica, string role, params IEnumerable<string> options) =>
        (await Command.SucceedAsync(Repository.Script("topology/token.sh"), [replica.Name, role, _galectl, .. options])).Trim();
}
