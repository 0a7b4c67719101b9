using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Certificates;

/// <summary>A certificate authority in a directory: ca.pem and ca-key.pem, and NAME.pem with NAME-key.pem for each certificate.</summary>
/// <remarks>
/// For clusters without a certificate authority. It does not support revocation: to replace a leaked key, replace the authority too.
/// </remarks>
internal sealed class SmallAuthority(string directory, X509Certificate2 certificate) : IDisposable
{
    public const string Name = "ca";

    public const UnixFileMode Secret = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode Public = Secret | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    // The clocks of other machines may be slow.
    private static readonly TimeSpan ClockSkew = TimeSpan.FromMinutes(5);

    public static string CertificatePath(string directory, string name) => Path.Combine(directory, $"{name}.pem");

    public static string KeyPath(string directory, string name) => Path.Combine(directory, $"{name}-key.pem");

    /// <summary>Creates an authority. Returns the end of its validity.</summary>
    /// <exception cref="IOException">It already exists, or the files cannot be written.</exception>
    public static DateTimeOffset Create(string directory, string subject, TimeSpan validity, DateTimeOffset now)
    {
        RefuseToOverwrite(directory, Name);
        using ECDsa key = CertificateRequests.NewKey();
        CertificateRequest request = CertificateRequests.ForAuthority(subject, key);
        using X509Certificate2 made = request.CreateSelfSigned(now - ClockSkew, now + validity);
        Directory.CreateDirectory(directory);
        Write(directory, Name, made, key);
        return new DateTimeOffset(made.NotAfter);
    }

    /// <exception cref="CryptographicException">The files do not contain a certificate authority.</exception>
    /// <exception cref="IOException">The files cannot be read.</exception>
    public static SmallAuthority Open(string directory) =>
        new(directory, X509Certificate2.CreateFromPemFile(CertificatePath(directory, Name), KeyPath(directory, Name)));

    /// <summary>Returns the subject alternative names of an existing certificate; null if there is none with this name.</summary>
    /// <exception cref="CryptographicException">The file does not contain a certificate.</exception>
    public static X509Extension? NamesOf(string directory, string name)
    {
        if (!File.Exists(CertificatePath(directory, name)))
        {
            return null;
        }

        using X509Certificate2 issued = X509CertificateLoader.LoadCertificateFromFile(CertificatePath(directory, name));
        return issued.Extensions.FirstOrDefault(e => e is X509SubjectAlternativeNameExtension);
    }

    /// <summary>
    /// Issues a certificate for both clients and servers. Returns the end of its validity, which is never later than that of the authority.
    /// </summary>
    /// <exception cref="IOException">The certificate already exists and <paramref name="renew"/> is false, or the files cannot be
    /// written.</exception>
    public DateTimeOffset Issue(string name, X509Extension names, TimeSpan validity, DateTimeOffset now, bool renew)
    {
        if (!renew)
        {
            RefuseToOverwrite(directory, name);
        }

        using ECDsa key = CertificateRequests.NewKey();
        CertificateRequest request = CertificateRequests.ForMachine(name, key, names, certificate);
        DateTimeOffset begin = now - ClockSkew, end = now + validity;
        DateTimeOffset first = new(certificate.NotBefore), last = new(certificate.NotAfter);
        using X509Certificate2 made = request.Create(
            certificate, begin > first ? begin : first, end < last ? end : last, RandomNumberGenerator.GetBytes(16));
        Write(directory, name, made, key);
        return new DateTimeOffset(made.NotAfter);
    }

    public void Dispose() => certificate.Dispose();

    private static void RefuseToOverwrite(string directory, string name)
    {
        foreach (string path in new[] { CertificatePath(directory, name), KeyPath(directory, name) })
        {
            if (Path.Exists(path))
            {
                throw new IOException($"{path} already exists and is not overwritten");
            }
        }
    }

    private static void Write(string directory, string name, X509Certificate2 certificate, ECDsa key)
    {
        Write(KeyPath(directory, name), key.ExportPkcs8PrivateKeyPem(), Secret);
        Write(CertificatePath(directory, name), certificate.ExportCertificatePem(), Public);
    }

    // Replaces the file atomically, so that a concurrent reader sees either the old or the new content.
    public static void Write(string path, string pem, UnixFileMode mode)
    {
        string made = path + ".new";
        File.Delete(made);
        FileStreamOptions options = new() { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        // Create the file with its final permissions, so that a key is never readable by others. The condition is only for the analyzer,
        // because galectl runs only on Linux.
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = mode;
        }

        using (StreamWriter writer = new(new FileStream(made, options)))
        {
            writer.Write(pem);
            writer.Write('\n');
        }

        File.Move(made, path, overwrite: true);
    }
}
