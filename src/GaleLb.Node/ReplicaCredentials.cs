using GaleLb.Configuration.Options;
using GaleLb.Node.Hosting;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;
using Grpc.Core;

namespace GaleLb.Node;

/// <summary>The certificate and token with which this node authenticates to replicas. Both are optional. Thread-safe.</summary>
internal sealed class ReplicaCredentials(TlsIdentity? tls, string? tokenFile)
{
    private readonly Lock _gate = new();

    /// <summary>The last usable token, with the TLS that belongs to it.</summary>
    private (string? Token, TlsIdentity? Tls) _usable;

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
            log.Warn($"warning: {exposure}");
        if (Tls is null)
            return null;
        log.Write(CertificateWatch.Describe(Tls));
        return new CertificateWatch(
            Tls, time, log.Write, failed => log.Warn($"the new certificates cannot be used: {failed}"),
            warning => log.Warn($"warning: {warning}"));
    }

    /// <summary>Warns when the token file becomes unusable, until the result is disposed. Returns null without such a file.</summary>
    public ITimer? WatchToken(TimeProvider time, NodeLog log)
    {
        string? known = null;
        TimeSpan interval = CertificateWatch.Interval;
        return tokenFile is null ? null : time.CreateTimer(_ => Poll(tokenFile), null, interval, interval);

        void Poll(string file)
        {
            string? fault = Renew(file, time);
            if (Interlocked.Exchange(ref known, fault) == fault)
                return;
            if (fault is null)
                log.Write($"{file} has a token again");
            else
                log.Warn($"warning: the last token stays in use, but gale-node would not start again: {fault}");
        }
    }

    /// <summary>
    /// Returns what a connection needs. Reads the token again each time, so that it can be renewed while the node runs. While its file is
    /// unusable, the last token stays.
    /// </summary>
    /// <exception cref="InvalidDataException">The token file has never been usable.</exception>
    public (TlsIdentity? Tls, Metadata Headers) Read(TimeProvider time)
    {
        if (tokenFile is null)
            return (Tls, []);
        Renew(tokenFile, time);
        lock (_gate)
            return (_usable.Tls, new Metadata { { "authorization", $"Bearer {_usable.Token}" } });
    }

    /// <summary>Takes the token of the file. Returns why the last one stays; null if it does not.</summary>
    private string? Renew(string file, TimeProvider time)
    {
        lock (_gate)
        {
            try
            {
                string token = ReadToken(file);
                if (ClusterToken.NameOf(_usable.Token ?? "") is not null && token.Contains(' ', StringComparison.Ordinal))
                    return $"{file}: contains several words, such as an error message; expected a token";
                if (token != _usable.Token)
                    _usable = (token, IdentityOf(token, file, time));
                return null;
            }
            catch (InvalidDataException e) when (_usable.Token is not null)
            {
                return e.Message;
            }
        }
    }

    private TlsIdentity? IdentityOf(string token, string file, TimeProvider time) => ClusterToken.AuthorityOf(token, file) is { } authority
        ? TlsIdentity.OfKey(KeyNames.IdOf(authority.PublicKey), authority, own: null, time)
        : Tls;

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
            throw new InvalidDataException(SecretText.FindTokenAsPath(tokenFile) ?? $"{tokenFile}: {e.Message}", e);
        }
    }
}
