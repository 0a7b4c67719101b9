using System.Net.Security;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Executable;

namespace GaleLb.Rpc.Security;

/// <summary>This process's certificate and key, and the authorities that it trusts. Used for both sides of mutual TLS.</summary>
/// <remarks>
/// The system's root certificates are not trusted. Thread-safe. After <see cref="Reload"/>, new connections use the new files.
/// </remarks>
public sealed class TlsIdentity
{
    private static readonly Oid ServerUsage = new("1.3.6.1.5.5.7.3.1");
    private static readonly Oid ClientUsage = new("1.3.6.1.5.5.7.3.2");
    private readonly string _caPath;
    private readonly string _certificatePath;
    private readonly string _keyPath;
    private readonly TimeProvider _time;
    private readonly Lock _reading = new();
    private volatile Material _material;
    private string _seen;

    private TlsIdentity(string caPath, string certificatePath, string keyPath, TimeProvider time)
    {
        _time = time;
        _caPath = caPath;
        _certificatePath = certificatePath;
        _keyPath = keyPath;
        // Computed before reading, so that a change in between is noticed later and the files are read again.
        _seen = Fingerprint();
        _material = Read();
    }

    /// <summary>This process's own certificate, for display.</summary>
    public X509Certificate2 Certificate => _material.Context.TargetCertificate;

    internal SslStreamCertificateContext CertificateContext => _material.Context;

    /// <summary>Reads PEM files: trusted roots, the certificate followed by any intermediates, and the key.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read or used; the message names it.</exception>
    public static TlsIdentity Load(string caPath, string certificatePath, string keyPath, TimeProvider time) =>
        new(caPath, certificatePath, keyPath, time);

    /// <summary>Reads the files again. On failure, the previous ones stay in use.</summary>
    /// <exception cref="InvalidDataException">A file cannot be read or used; the message names it.</exception>
    public void Reload() => _material = Read();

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
        string? fault = errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch)
            ? $"it does not name {host}"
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
        Check(Certificate, CertificateContext.IntermediateCertificates, now, isCalled ? [ServerUsage, ClientUsage] : [ClientUsage]);

    /// <summary>Warns of each file whose permissions give other users access.</summary>
    internal IEnumerable<string> Exposures() =>
        new[] { FileExposure.Find(_caPath, isSecret: false), FileExposure.Find(_certificatePath, isSecret: false), FileExposure.Find(
            _keyPath, isSecret: true) }
            .OfType<string>();

    private static IEnumerable<X509Certificate2> Offered(X509Chain? chain) =>
        chain is null ? [] : chain.ChainElements.Select(element => element.Certificate).Concat(chain.ChainPolicy.ExtraStore);

    private (string? Fault, X509Certificate2 First) Check(
        X509Certificate2 leaf, IEnumerable<X509Certificate2> offered, DateTimeOffset now, params Oid[] usages)
    {
        using X509Chain chain = new() { ChainPolicy = OfflineChainPolicy.Trusting(_material.Roots) };
        chain.ChainPolicy.VerificationTime = now.UtcDateTime;
        foreach (Oid usage in usages)
            chain.ChainPolicy.ApplicationPolicy.Add(usage);
        chain.ChainPolicy.ExtraStore.AddRange(offered.ToArray());
        string? fault = chain.Build(leaf) ? null : CertificateFault.Describe(chain, leaf, now, _caPath);
        return (fault, chain.ChainElements.Select(element => element.Certificate).MinBy(certificate => certificate.NotAfter) ?? leaf);
    }

    // Compares contents: a new file may have an old timestamp, and a symbolic link may have a new target.
    private string Fingerprint() => string.Join(' ', new[] { _caPath, _certificatePath, _keyPath }.Select(path =>
    {
        try
        {
            return Convert.ToHexString(SHA256.HashData(MemoryMarshal.AsBytes(LimitedFile.ReadText(path).AsSpan())));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "unreadable";
        }
    }));

    private Material Read()
    {
        X509Certificate2Collection roots = Use(_caPath, () =>
        {
            X509Certificate2Collection read = [];
            read.ImportFromPem(LimitedFile.ReadText(_caPath));
            return read.Count > 0 ? read : throw new CryptographicException("it holds no certificate");
        });
        X509Certificate2Collection chain = Use(_certificatePath, () =>
        {
            X509Certificate2Collection read = [];
            read.ImportFromPem(LimitedFile.ReadText(_certificatePath));
            return read.Count > 0 ? read : throw new CryptographicException("it holds no certificate");
        });
        X509Certificate2 leaf = Use(
            _keyPath, () => X509Certificate2.CreateFromPem(LimitedFile.ReadText(_certificatePath), LimitedFile.ReadText(_keyPath)));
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

    private sealed record Material(X509Certificate2Collection Roots, SslStreamCertificateContext Context);
}
