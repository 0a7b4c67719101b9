using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Kube.Connecting;

/// <summary>Reads the address of an API server and the credentials for it from a kubeconfig.</summary>
internal static class Kubeconfig
{
    private const string Expected = "expected token, tokenFile, or client-certificate with client-key";
    private const string Authority = "certificate-authority", Certificate = "client-certificate", Key = "client-key";
    private const string Insecure = "insecure-skip-tls-verify";

    /// <param name="context">Null for the current context.</param>
    /// <exception cref="InvalidDataException">The file, or a file that it names, cannot be used.</exception>
    public static ServerAccess Load(string path, string? context)
    {
        ServerAccess access = Read(path, context);
        return access with { Reload = () => Read(path, context) };
    }

    private static ServerAccess Read(string path, string? context)
    {
        KubeconfigSection root = KubeconfigSection.Load(path);
        context ??= root.Text("current-context")
            ?? throw root.Error("current-context", "is missing; expected the name of a context here, or in gale-kube's key context");
        KubeconfigSection chosen = root.Named("context", context);
        KubeconfigSection cluster = root.Named("cluster", Required(chosen, "cluster"));
        ServerAccess access = new(Address(cluster, "server", "https://192.168.1.10:6443", "https", "http"), new())
        {
            Proxy = cluster.Has("proxy-url") ? Address(cluster, "proxy-url", "http://proxy:3128", "http", "https", "socks5") : null,
        };
        // Like kubectl, send no credentials without TLS. Such a server is "kubectl proxy", which has its own.
        if (access.Address.Scheme == Uri.UriSchemeHttp)
            return access;

        KubeconfigSection user = root.Named("user", Required(chosen, "user"));
        access = access with
        {
            Tls = Trust(cluster, path),
            TlsName = cluster.Text("tls-server-name"),
            IsUnverified = cluster.Flag(Insecure),
            Token = Token(user),
            Files = [.. new[] { path, FileOf(cluster, Authority), FileOf(user, Certificate), FileOf(user, Key) }.OfType<string>()],
        };
        if (access.TlsName is { } name && Uri.CheckHostName(name) == UriHostNameType.Unknown)
            throw cluster.Error("tls-server-name", "expected a host name or an IP address");
        access.Tls.ClientCertificateContext = Identity(user);
        RefuseUnsupported(user, hasCredentials: access.Token is not null || access.Tls.ClientCertificateContext is not null);
        return access;
    }

    private static string? FileOf(KubeconfigSection section, string key) => section.Has($"{key}-data") ? null : section.FilePath(key);

    private static string Required(KubeconfigSection context, string key) =>
        context.Text(key) ?? throw context.Error(key, $"is missing; expected the name of a {key}");

    private static Uri Address(KubeconfigSection cluster, string key, string example, params string[] schemes)
    {
        if (Uri.TryCreate(cluster.Text(key)?.TrimEnd('/') + "/", UriKind.Absolute, out Uri? address) && schemes.Contains(address.Scheme))
            return address;
        string problem = cluster.Has(key) ? "is no URL" : "is missing";
        throw cluster.Error(key, $"{problem}; expected an address such as {example}");
    }

    private static SslClientAuthenticationOptions Trust(KubeconfigSection cluster, string path)
    {
        X509Certificate2Collection? authorities = Pem(cluster, Authority, ClientTls.ReadCertificates);
        if (!cluster.Flag(Insecure))
            return ClientTls.Trusting(authorities, authorities is null ? $"{Authority} in {path}" : path);
        if (authorities is not null)
            throw cluster.Error(Insecure, $"cannot be combined with {Authority}; expected one of them");
#pragma warning disable CA5359, MA0039 // The kubeconfig asks for it, and gale-kube warns.
        return new()
        {
            CertificateChainPolicy = OfflineChainPolicy.TrustingNobody(),
            RemoteCertificateValidationCallback = (_, _, _, _) => true,
        };
#pragma warning restore CA5359, MA0039
    }

    private static Func<string>? Token(KubeconfigSection user)
    {
        if (user.FilePath("tokenFile") is { } file)
        {
            try
            {
                ClientToken.Read(file);
            }
            catch (InvalidDataException e)
            {
                throw user.Error("tokenFile", e.Message);
            }

            return () => ClientToken.Read(file);
        }

        if (user.Text("token")?.Trim() is not { } token)
            return null;
        return ClientToken.IsValid(token) ? () => token : throw user.Error("token", "contains characters other than printable ASCII");
    }

    private static SslStreamCertificateContext? Identity(KubeconfigSection user)
    {
        if (Pem(user, Certificate, ClientTls.ReadCertificates) is not { } certificates)
            return null;
        return Pem(user, Key, key => ClientTls.Identity(certificates, key))
            ?? throw user.Error(Key, $"is missing; expected the key of {Certificate}");
    }

    private static void RefuseUnsupported(KubeconfigSection user, bool hasCredentials)
    {
        if (user.Has("as"))
            throw user.Error("as", "is not supported; expected the credentials of the account itself");
        if (hasCredentials)
            return;
        throw Array.Find(["exec", "auth-provider", "username"], user.Has) is { } key
            ? user.Error(key, $"is not supported; {Expected}. gale-kube(8) shows how to get a token")
            : user.Error("user", $"has no credentials; {Expected}");
    }

    /// <summary>Reads PEM text that is in the kubeconfig as KEY-data, or in the file that KEY names. Returns null without both.</summary>
    private static T? Pem<T>(KubeconfigSection section, string key, Func<string, T> read)
        where T : class
    {
        string? data = section.Text($"{key}-data"), file = section.FilePath(key);
        try
        {
            if (data is not null)
                return read(Encoding.UTF8.GetString(Convert.FromBase64String(data)));
            return file is null ? null : read(LimitedFile.ReadText(file));
        }
        catch (FormatException)
        {
            throw section.Error($"{key}-data", "is not Base64; expected what \"kubectl config view --raw\" prints");
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw data is null
                ? section.Error(key, $"{file} cannot be used: {e.Message}")
                : section.Error($"{key}-data", $"cannot be used: {e.Message}");
        }
    }
}
