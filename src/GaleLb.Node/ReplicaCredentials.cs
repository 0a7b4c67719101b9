using GaleLb.Configuration.Options;
using GaleLb.Executable;
using GaleLb.Node.Hosting;
using GaleLb.Rpc.Security;
using Grpc.Core;

namespace GaleLb.Node;

/// <summary>The certificate and token with which this node authenticates to replicas. Both are optional.</summary>
internal sealed class ReplicaCredentials(TlsIdentity? tls, string? tokenFile)
{
    public TlsIdentity? Tls { get; } = tls;

    /// <exception cref="InvalidDataException">A file cannot be read or used; the message names it.</exception>
    public static ReplicaCredentials Load(NodeSecurityOptions options, TimeProvider time)
    {
        TlsIdentity? tls = options is { CaFile: { } ca, CertificateFile: { } certificate, KeyFile: { } key }
            ? TlsIdentity.Load(ca, certificate, key, time)
            : null;
        ReplicaCredentials credentials = new(tls, options.NodeTokenFile);
        credentials.Read(time);
        return credentials;
    }

    /// <summary>
    /// Logs warnings about the credentials. The result, once started, reloads renewed certificates for new connections; it is null if
    /// there are no certificates.
    /// </summary>
    public CertificateWatch? Watch(TimeProvider time, NodeLog log)
    {
        if (tokenFile is not null && FileExposure.Find(tokenFile, isSecret: true) is { } exposure)
            log.Write($"warning: {exposure}");
        if (Tls is null)
            return null;
        log.Write(CertificateWatch.Describe(Tls));
        return new CertificateWatch(
            Tls, time, log.Write, failed => log.Warn($"the new certificates cannot be used: {failed}"),
            warning => log.Write($"warning: {warning}"));
    }

    /// <summary>Returns what a connection needs. Reads the token again each time, so that it can be renewed while the node runs.</summary>
    /// <exception cref="InvalidDataException">The token file cannot be read, or does not contain exactly one token.</exception>
    public (TlsIdentity? Tls, Metadata Headers) Read(TimeProvider time)
    {
        if (tokenFile is null)
            return (Tls, []);
        string token = ReadToken(tokenFile);
        TlsIdentity? identity = ClusterToken.AuthorityOf(token, tokenFile) is { } authority
            ? TlsIdentity.OfKey(KeyNames.IdOf(authority.PublicKey), authority, own: null, time)
            : Tls;
        return (identity, new Metadata { { "authorization", $"Bearer {token}" } });
    }

    private static string ReadToken(string tokenFile)
    {
        try
        {
            (int, string Text)[] tokens = [.. TokenLines.Of(LimitedFile.ReadText(tokenFile))];
            if (tokens.Length != 1)
            {
                throw new InvalidDataException(
                    $"{tokenFile}: contains {(tokens.Length == 0 ? "no token" : "several tokens")}; expected one");
            }

            return tokens[0].Text.AsSpan().ContainsAnyExceptInRange(' ', '~')
                ? throw new InvalidDataException($"{tokenFile}: is not one line of printable ASCII; expected a token")
                : tokens[0].Text;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"{tokenFile}: {e.Message}", e);
        }
    }
}
