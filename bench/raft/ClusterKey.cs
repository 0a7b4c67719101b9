using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Rpc.Security;

namespace GaleLb.Bench.Raft;

/// <summary>A new cluster key, and what the callers of its replicas need.</summary>
internal sealed class ClusterKey
{
    private readonly Site _site;
    private readonly string _galectl;
    private readonly string _authority;

    /// <param name="programs">The directory with galectl.</param>
    public ClusterKey(Site site, string programs, string file)
    {
        (_site, _galectl) = (site, Path.Combine(programs, "galectl"));
        Site.Run(_galectl, "key", "create", file);
        _authority = Site.Run(_galectl, "key", "show", file);
        Setting = $"cluster_key = \"{file}\"\n";
    }

    /// <summary>The line for [security].</summary>
    public string Setting { get; }

    /// <summary>The options for callers of the REST API.</summary>
    public SslClientAuthenticationOptions Trust => Trusting(_authority);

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

    /// <summary>Creates a token for nodes.</summary>
    public NodeCredentials AdmitNodes(int replica, int apiPort)
    {
        string token = Site.Run(
            Path.Combine(_site.Root, "e2e/topology/token.sh"), $"{_site.Prefix}lb-{replica}", "node", _galectl,
            "--api", $"127.0.0.1:{apiPort}").Trim();
        X509Certificate2 authority = X509Certificate2.CreateFromPem(_authority);
        string id = Convert.ToHexStringLower(SHA256.HashData(authority.PublicKey.ExportSubjectPublicKeyInfo()), 0, 8);
        return new(TlsIdentity.OfKey(id, authority, own: null, TimeProvider.System), new() { { "authorization", $"Bearer {token}" } });
    }
}
