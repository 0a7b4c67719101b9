using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace GaleLb.Platform.Credentials;

/// <summary>The one secret of a cluster: a certificate authority with its private key, as PEM (docs/internals/cluster-key.md).</summary>
public sealed class ClusterKey
{
    private const string NameConstraintsOid = "2.5.29.30";

    // No clock of a machine is outside this period. Firefox and rustls cannot read an earlier date.
    private static readonly DateTimeOffset Begin = DateTimeOffset.UnixEpoch, End = new(9999, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly string _pem;
    private readonly byte[] _tokenKey;

    public ClusterKey(string pem)
    {
        _pem = pem;
        Authority = X509Certificate2.CreateFromPem(pem, pem);
        Id = KeyNames.IdOf(Authority.PublicKey);
        using ECDsa? key = Authority.GetECDsaPrivateKey();
        if (key is null || Authority.Subject != $"CN={NameOf(Id)}")
            throw new CryptographicException("It is another certificate.");
        _tokenKey = HKDF.DeriveKey(
            HashAlgorithmName.SHA256, key.ExportParameters(includePrivateParameters: true).D!, 32, info: [.. "GaleLB tokens"u8]);
    }

    public string Id { get; }

    public X509Certificate2 Authority { get; }

    /// <summary>Returns the content of a new file.</summary>
    public static string Create()
    {
        using ECDsa key = CertificateRequests.NewKey();
        // The key comes last, so that a file which was cut short is refused.
        return $"{IssueAuthority(key, LimitNames())}\n{key.ExportPkcs8PrivateKeyPem()}";
    }

    /// <exception cref="InvalidDataException">The file cannot be used. The message has its name and the remedy.</exception>
    public static ClusterKey Read(string path)
    {
        try
        {
            return new(LimitedFile.ReadText(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException)
        {
            string cause = e switch
            {
                FileNotFoundException or DirectoryNotFoundException =>
                    $"does not exist; copy it from another replica or, for the first one, run: `galectl key create {path}`",
                UnauthorizedAccessException when Directory.Exists(path) => "is a directory; expected a file",
                UnauthorizedAccessException => $"cannot be read by this account; gale-lb needs: chgrp gale-lb {path}; chmod 640 {path}",
                IOException => $"cannot be read: {e.Message}",
                _ => "is damaged, or another kind of file; expected all that `galectl key create` has written",
            };
            throw new InvalidDataException($"the cluster key {path} {cause}", e);
        }
    }

    /// <summary>Issues the certificate of a replica, with a new private key.</summary>
    public X509Certificate2 Issue(IEnumerable<IPAddress> addresses)
    {
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName(KeyNames.ServerName(Id));
        names.AddDnsName(KeyNames.Common);
        foreach (IPAddress address in addresses)
            names.AddIpAddress(address);
        using ECDsa key = CertificateRequests.NewKey();
        using X509Certificate2 made = CertificateRequests.ForMachine($"replica with cluster key {Id}", key, names.Build(), Authority)
            .Create(Authority, Begin, End.AddDays(-2), RandomNumberGenerator.GetBytes(16));
        return made.CopyWithPrivateKey(key);
    }

    /// <summary>Returns the file's certificate for other programs as PEM; null in a file of 0.3.0 or 0.4.0.</summary>
    /// <exception cref="CryptographicException">A certificate of the file is damaged.</exception>
    public string? FindPublicAuthority()
    {
        // Replicas do not call this, so such damage stops none.
        X509Certificate2Collection all = [];
        all.ImportFromPem(_pem);
        return all.FirstOrDefault(one => KeyNames.IdOf(one.PublicKey) == Id && one.NotBefore.ToUniversalTime() >= Begin.UtcDateTime)
            ?.ExportCertificatePem();
    }

    /// <summary>Issues what <see cref="FindPublicAuthority"/> looks for. Each result has another serial number and signature.</summary>
    public string IssuePublicAuthority()
    {
        using ECDsa key = Authority.GetECDsaPrivateKey()!;
        return IssueAuthority(key, Authority.Extensions[NameConstraintsOid]);
    }

    /// <summary>Returns the content of the file, with the private key.</summary>
    public string Export() => _pem;

    /// <summary>Returns what the log keeps of a token.</summary>
    public string DigestOf(string role, string token) =>
        Convert.ToHexStringLower(HMACSHA256.HashData(_tokenKey, Encoding.UTF8.GetBytes($"{token}\n{role}")));

    private static string IssueAuthority(ECDsa key, X509Extension? limits)
    {
        CertificateRequest request = CertificateRequests.ForAuthority(NameOf(KeyNames.IdOf(new(key))), key);
        if (limits is not null)
            request.CertificateExtensions.Add(limits);
        using X509Certificate2 made = request.CreateSelfSigned(Begin, End);
        return made.ExportCertificatePem();
    }

    /// <summary>
    /// Returns name constraints (RFC 5280, section 4.2.1.10), so that a browser which trusts the authority accepts no other site from it.
    /// Addresses have no limit, because those of later replicas are unknown.
    /// </summary>
    private static X509Extension LimitNames()
    {
        Asn1Tag permittedSubtrees = new(TagClass.ContextSpecific, 0), dnsName = new(TagClass.ContextSpecific, 2);
        AsnWriter writer = new(AsnEncodingRules.DER);
        using (writer.PushSequence())
        using (writer.PushSequence(permittedSubtrees))
        {
            foreach (string name in KeyNames.Permitted)
            {
                using (writer.PushSequence())
                    writer.WriteCharacterString(UniversalTagNumber.IA5String, name, dnsName);
            }
        }

        return new(NameConstraintsOid, writer.Encode(), critical: true);
    }

    private static string NameOf(string id) => $"GaleLB {id}";
}
