using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Checks;

/// <summary>A file that a check names cannot be used. The message contains nothing of its content.</summary>
public sealed class CheckSecretException(string message) : Exception(message);

/// <summary>
/// The passwords and certificates of checks. They all come from one directory, because whoever can define a check can have them sent to a
/// node. A file is read again when it changes. Thread-safe.
/// </summary>
public sealed class CheckSecrets(string directory)
{
    private const int FileBytesMax = 1024 * 1024;
    private const int PasswordBytesMax = 8 * 1024;

    private readonly ConcurrentDictionary<(string Field, string Name, string Other), (Stamp File, Stamp Other, object Value)> _read = [];

    /// <summary>Returns why the files of a check cannot be used; null if they can.</summary>
    public string? FindFault(ServiceCheck check)
    {
        try
        {
            For(check);
            return null;
        }
        catch (CheckSecretException error)
        {
            return error.Message;
        }
    }

    /// <exception cref="CheckSecretException">A file cannot be used.</exception>
    internal Credentials For(ServiceCheck check) => new(
        check.PasswordFile.Length == 0 ? "" : Get("password_file", check.PasswordFile, "", ParsePassword),
        check.CaFile.Length == 0 ? null : Get("ca_file", check.CaFile, "", ParseAuthorities),
        check.CertFile.Length == 0 ? null : Get("cert_file", check.CertFile, check.KeyFile, ParseIdentity));

    /// <param name="key">The name of the file with the private key; empty for none.</param>
    /// <param name="parse">Gets the texts of both files.</param>
    private T Get<T>(string field, string name, string key, Func<string, string, T> parse)
        where T : class
    {
        try
        {
            (Stamp file, Stamp other) = (Find(field, name), key.Length == 0 ? default : Find("key_file", key));
            if (_read.TryGetValue((field, name, key), out (Stamp File, Stamp Other, object Value) known)
                && (known.File, known.Other) == (file, other))
            {
                return (T)known.Value;
            }

            T value = parse(File.ReadAllText(file.Path), key.Length == 0 ? "" : File.ReadAllText(other.Path));
            _read[(field, name, key)] = (file, other, value);
            return value;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw Fault(field, name, $"cannot be used: {error.Message}");
        }
        catch (Exception error) when (error is CryptographicException or ArgumentException or NotSupportedException)
        {
            string expected = key.Length == 0 ? "certificates" : $"a certificate, and in {key} its key without a passphrase,";
            throw Fault(field, name, $"cannot be used: {expected} in PEM format expected");
        }
    }

    private Stamp Find(string field, string name)
    {
        if (!TextKind.IsFileName(name))
            throw new CheckSecretException($"{field}: {TextKind.SecretFileExpected}, expected");
        FileInfo file = new(Path.Combine(directory, name));
        if (file.LinkTarget is not null)
            file = (FileInfo)file.ResolveLinkTarget(returnFinalTarget: true)!;
        // The name of a missing password file may be the password itself.
        string shown = field == CheckKeys.PasswordFile.Name ? "…" : name;
        if (!file.Exists)
            throw Fault(field, shown, "is missing, or this process may not enter its directory");
        // Pipes and devices have no length. Opening them could block.
        return file.Length is > 0 and <= FileBytesMax
            ? new Stamp(file.FullName, file.Length, file.LastWriteTimeUtc)
            : throw Fault(field, name, "cannot be used: a regular file of 1 byte to 1 MiB expected");
    }

    private CheckSecretException Fault(string field, string name, string what) => new($"{field} {Path.Combine(directory, name)} {what}");

    /// <summary>Accepts only one line. So a private key is never sent as a password, and a password cannot add a command.</summary>
    private static string ParsePassword(string text, string _)
    {
        string line = text.TrimEnd('\r', '\n');
        bool hasValidLength = line.Length > 0 && Encoding.UTF8.GetByteCount(line) <= PasswordBytesMax;
        bool isPrintable = !line.Any(char.IsControl) && !line.Contains('\uFFFD', StringComparison.Ordinal);
        bool isPrivateKey = line.Contains("PRIVATE KEY-----", StringComparison.Ordinal);
        if (!hasValidLength || !isPrintable || isPrivateKey)
            throw new InvalidDataException("a password of at most 8 KiB on one line, in UTF-8, expected");
        return line;
    }

    private static X509Certificate2Collection ParseAuthorities(string text, string _)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(text);
        return all.Count > 0 ? all : throw new CryptographicException();
    }

    private static SslStreamCertificateContext ParseIdentity(string certificates, string key)
    {
        X509Certificate2Collection intermediates = ParseAuthorities(certificates, "");
        intermediates.RemoveAt(0);
        return SslStreamCertificateContext.Create(X509Certificate2.CreateFromPem(certificates, key), intermediates, offline: true);
    }

    private readonly record struct Stamp(string Path, long Length, DateTime WrittenAt);
}

/// <summary>What the files of one check contain. It is no record, so that it never prints the password.</summary>
internal sealed class Credentials(string password, X509Certificate2Collection? authorities, SslStreamCertificateContext? identity)
{
    /// <summary>Empty for none.</summary>
    public string Password { get; } = password;

    /// <summary>Null for those of this machine.</summary>
    public X509Certificate2Collection? Authorities { get; } = authorities;

    public SslStreamCertificateContext? Identity { get; } = identity;

    /// <summary>Returns a text to send, with the password in place of its mark.</summary>
    public string Fill(string text) =>
        Password.Length == 0 ? text : text.Replace(ServiceCheck.PasswordMark, Password, StringComparison.Ordinal);
}
