using System.Net.Security;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Rpc.Security;

/// <summary>This process's certificate and key, and the authorities that it trusts. Used for both sides of mutual TLS.</summary>
/// <remarks>
/// The system's root certificates are not trusted. Thread-safe. After <see cref="Reload"/>, new connections use the new files.
/// </remarks>
public sealed class TlsIdentity
{
    /// <summary>The <see cref="Name"/> of an identity without a cluster key.</summary>
    public const string OwnCertificates = "certificates";

    private static readonly Oid ServerUsage = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ClientUsage = new("1.3.6.1.5.5.7.3.2");

    /// <summary>Where the authorities come from, for messages.</summary>
    private readonly string _source;
    private readonly (string Path, bool IsSecret)[] _files;
    private readonly Func<Material> _read;
    private readonly TimeProvider _time;
    private readonly Lock _reading = new();
    private volatile Material _material;
    private string _seen;

    private TlsIdentity(string source, (string Path, bool IsSecret)[] files, Func<Material> read, TimeProvider time)
    {
        (_source, _files, _read, _time) = (source, files, read, time);
        // Computed before reading, so that a change in between is noticed later and the files are read again.
        _seen = Fingerprint();
        _material = read();
    }

    /// <summary>This process's own certificate, for display.</summary>
    public X509Certificate2 Certificate => _material.Context!.TargetCertificate;

    /// <summary>The id of the cluster key; null for the operator's own certificates.</summary>
    public string? KeyId { get; private init; }

    /// <summary>Names these credentials in the log, and between replicas.</summary>
    public string Name => KeyId ?? OwnCertificates;

    /// <summary>What else is accepted while the cluster changes to this identity; null for nothing. Set before its first use.</summary>
    public TlsChange? Change { get; set; }

    /// <summary>Null for a client that has only a token.</summary>
    internal SslStreamCertificateContext? CertificateContext => _material.Context;

    /// <summary>Reads PEM files: trusted roots, the certificate followed by any intermediates, and the key.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read or used; the message names it.</exception>
    public static TlsIdentity Load(string caPath, string certificatePath, string keyPath, TimeProvider time) =>
        new(caPath, [(caPath, false), (certificatePath, false), (keyPath, true)], () => Read(caPath, certificatePath, keyPath), time);

    /// <summary>Trusts the authority of a cluster key.</summary>
    /// <param name="own">A certificate of that authority, with its private key; null for a client that has only a token.</param>
    public static TlsIdentity OfKey(string id, X509Certificate2 authority, X509Certificate2? own, TimeProvider time)
    {
        Material material = new([authority], own is null ? null : SslStreamCertificateContext.Create(own, null, offline: true));
        return new($"the cluster key {id}", [], () => material, time) { KeyId = id };
    }

    /// <summary>Reads the files again. On failure, the previous ones stay in use.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read or used; the message names it.</exception>
    public void Reload() => _material = _read();

    /// <summary>Reads the files again if their content has changed. Returns true if new ones were loaded.</summary>
    /// <exception cref="InvalidDataException">
    /// A file cannot be read or used. This is reported once for each content, and the previous files stay in use.
    /// </exception>
    public bool ReloadIfChanged()
    {
        lock (_reading)
        {
            string now = Fingerprint();
            if (now == _seen)
                return false;
            _seen = now;
            Reload();
            return true;
        }
    }

    /// <summary>Returns why a server's certificate is rejected; null if it names the host and was issued by a trusted root.</summary>
    internal string? CheckServer(string host, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is not X509Certificate2 leaf)
            return "it shows no certificate";
        string otherName = (KeyId, CertificateContext) switch
        {
            (null, _) => $"it does not name {host}",
            (_, null) => $"the token is of the cluster key {KeyId}; create a new one",
            _ => $"the cluster key here is {KeyId}",
        };
        string? fault = errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
            ? otherName
            : Check(leaf, Offered(chain), _time.GetUtcNow(), ServerUsage).Fault;
        return fault is null ? null : CertificateFault.Rejection(leaf, fault);
    }

    /// <summary>Returns why a client's certificate is rejected; null if it is accepted.</summary>
    internal string? CheckClient(X509Certificate certificate, X509Chain? chain) =>
        Check((X509Certificate2)certificate, Offered(chain), _time.GetUtcNow(), ClientUsage).Fault;

    /// <summary>
    /// Checks this process's own certificate as others would. Returns the fault, or null, and the certificate of the chain that expires
    /// first.
    /// </summary>
    /// <param name="now">The time for which validity is checked.</param>
    /// <param name="isCalled">Whether other processes connect to this one, so that it also needs a server certificate.</param>
    internal (string? Fault, X509Certificate2 First) CheckOwn(DateTimeOffset now, bool isCalled) =>
        Check(Certificate, CertificateContext!.IntermediateCertificates, now, isCalled ? [ServerUsage, ClientUsage] : [ClientUsage]);

    /// <summary>Warns of each file whose permissions give other users access.</summary>
    internal IEnumerable<string> Exposures() => _files.Select(file => FileExposure.Find(file.Path, file.IsSecret)).OfType<string>();

    private static IEnumerable<X509Certificate2> Offered(X509Chain? chain) =>
        chain is null ? [] : chain.ChainElements.Select(element => element.Certificate).Concat(chain.ChainPolicy.ExtraStore);

    private (string? Fault, X509Certificate2 First) Check(
        X509Certificate2 leaf, IEnumerable<X509Certificate2> offered, DateTimeOffset now, params Oid[] usages)
    {
        using X509Chain chain = new() { ChainPolicy = OfflineChainPolicy.Trusting(_material.Roots) };
        chain.ChainPolicy.VerificationTime = now.UtcDateTime;
        // .NET passes the time on as local time. If the C library has another zone, a clock at 1970 seems to be in 1969.
        if (KeyId is not null)
            chain.ChainPolicy.VerificationFlags |= X509VerificationFlags.IgnoreNotTimeValid;
        foreach (Oid usage in usages)
            chain.ChainPolicy.ApplicationPolicy.Add(usage);
        chain.ChainPolicy.ExtraStore.AddRange(offered.ToArray());
        string? fault = chain.Build(leaf) ? null : CertificateFault.Describe(chain, leaf, now, _source);
        return (fault, chain.ChainElements.Select(element => element.Certificate).MinBy(certificate => certificate.NotAfter) ?? leaf);
    }

    // Compares contents: a new file may have an old timestamp, and a symbolic link may have a new target.
    private string Fingerprint() => string.Join(' ', _files.Select(file =>
    {
        try
        {
            return Convert.ToHexString(SHA256.HashData(MemoryMarshal.AsBytes(LimitedFile.ReadText(file.Path).AsSpan())));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "unreadable";
        }
    }));

    private static Material Read(string caPath, string certificatePath, string keyPath)
    {
        X509Certificate2Collection roots = Use(caPath, () =>
        {
            X509Certificate2Collection read = [];
            read.ImportFromPem(LimitedFile.ReadText(caPath));
            return read.Count > 0 ? read : throw new CryptographicException("it holds no certificate");
        });
        X509Certificate2Collection chain = Use(certificatePath, () =>
        {
            X509Certificate2Collection read = [];
            read.ImportFromPem(LimitedFile.ReadText(certificatePath));
            return read.Count > 0 ? read : throw new CryptographicException("it holds no certificate");
        });
        X509Certificate2 leaf = Use(
            keyPath, () => X509Certificate2.CreateFromPem(LimitedFile.ReadText(certificatePath), LimitedFile.ReadText(keyPath)));
        chain.RemoveAt(0);
        // Unless it is offline, the context downloads missing issuers, and OCSP responses for stapling.
        return new Material(roots, SslStreamCertificateContext.Create(leaf, chain, offline: true));
    }

    private static T Use<T>(string path, Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InvalidDataException($"{path}: {e.Message}", e);
        }
    }

    private sealed record Material(X509Certificate2Collection Roots, SslStreamCertificateContext? Context);
}
