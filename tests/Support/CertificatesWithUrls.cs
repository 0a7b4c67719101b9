using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace GaleLb;

/// <summary>
/// A root, an intermediate authority and a certificate for 127.0.0.1. Their URLs for the issuer, OCSP and the revocation list lead to a
/// port of this process that counts connections.
/// </summary>
internal sealed class CertificatesWithUrls : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("galelb-urls-").FullName;
    private readonly TcpListener _named = new(IPAddress.Loopback, 0);
    private readonly TcpListener _https = new(IPAddress.Loopback, 0);
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private int _fetches;

    /// <param name="withIntermediate">Whether the intermediate certificate follows the certificate in its file and in handshakes.</param>
    public CertificatesWithUrls(bool withIntermediate)
    {
        _named.Start();
        _ = CountAsync();
        using X509Certificate2 root = Issue("root", issuer: null, isAuthority: true);
        using X509Certificate2 intermediate = Issue("intermediate", root, isAuthority: true);
        using X509Certificate2 leaf = Issue("leaf", intermediate, isAuthority: false);
        using ECDsa key = leaf.GetECDsaPrivateKey()!;
        File.WriteAllText(RootPath, root.ExportCertificatePem());
        File.WriteAllLines(CertificatePath, [leaf.ExportCertificatePem(), withIntermediate ? intermediate.ExportCertificatePem() : ""]);
        File.WriteAllText(KeyPath, key.ExportPkcs8PrivateKeyPem());
    }

    public string RootPath => Path.Combine(_folder, "root.pem");

    public string CertificatePath => Path.Combine(_folder, "leaf.pem");

    public string KeyPath => Path.Combine(_folder, "leaf.key");

    /// <summary>The number of connections to the URLs in the certificates.</summary>
    public int Fetches => Volatile.Read(ref _fetches);

    /// <summary>Starts an HTTPS server with the certificate. It answers each request with status 200 and this body.</summary>
    public IPEndPoint Serve(string body)
    {
        X509Certificate2Collection chain = [];
        chain.ImportFromPemFile(CertificatePath);
        SslStreamCertificateContext context =
            SslStreamCertificateContext.Create(X509Certificate2.CreateFromPemFile(CertificatePath, KeyPath), chain, offline: true);
        _https.Start();
        _ = AnswerAsync(context, Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        return (IPEndPoint)_https.LocalEndpoint;
    }

    public void Dispose()
    {
        _named.Dispose();
        _https.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private async Task CountAsync()
    {
        while (true)
        {
            using Socket caller = await _named.AcceptSocketAsync().ConfigureAwait(false);
            Interlocked.Increment(ref _fetches);
        }
    }

    private async Task AnswerAsync(SslStreamCertificateContext context, byte[] answer)
    {
        while (true)
        {
            using SslStream stream = new(new NetworkStream(await _https.AcceptSocketAsync(), ownsSocket: true));
            try
            {
                await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions { ServerCertificateContext = context });
                if (await stream.ReadAsync(new byte[4096]) > 0)
                    await stream.WriteAsync(answer);
            }
            catch (Exception error) when (error is IOException or AuthenticationException)
            {
                // The client has rejected the certificate.
            }
        }
    }

    private X509Certificate2 Issue(string name, X509Certificate2? issuer, bool isAuthority)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(isAuthority, false, 0, true));
        if (issuer is null)
            return request.CreateSelfSigned(_now.AddDays(-1), _now.AddDays(30));
        string url = $"http://{_named.LocalEndpoint}/{name}";
        request.CertificateExtensions.Add(new X509AuthorityInformationAccessExtension([$"{url}/ocsp"], [$"{url}/issuer.cer"]));
        request.CertificateExtensions.Add(CertificateRevocationListBuilder.BuildCrlDistributionPointExtension([$"{url}/revoked.crl"]));
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 issued = request.Create(issuer, _now.AddDays(-1), _now.AddDays(30), RandomNumberGenerator.GetBytes(8));
        return issued.CopyWithPrivateKey(key);
    }
}
