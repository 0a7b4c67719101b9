using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Configuration.Options;
using GaleLb.Platform;
using GaleLb.Platform.Credentials;

namespace GaleLb.Kube.Connecting;

/// <summary>The address of an API server or of a replica, and the credentials for it.</summary>
/// <param name="Address">The start of all paths. It ends with a slash.</param>
internal sealed record ServerAccess(Uri Address, SslClientAuthenticationOptions Tls)
{
    /// <summary>A connection that is silent for this long is probed, and closed if it stays silent as long again.</summary>
    private const int SilenceSeconds = 4;

    /// <summary>Returns the bearer token for the next request, or throws an <see cref="InvalidDataException"/>.</summary>
    public Func<string>? Token { get; init; }

    /// <summary>The name that the server's certificate must have; null for that of the address.</summary>
    public string? TlsName { get; init; }

    public bool IsUnverified { get; init; }
    public Uri? Proxy { get; init; }

    /// <summary>A client calls <see cref="Reload"/> when one of these files has changed.</summary>
    public IReadOnlyList<string> Files { get; init; } = [];

    /// <summary>The directory of <see cref="LocalToken"/>; null if the server is no replica.</summary>
    public string? LocalTokens { get; init; }

    /// <summary>Returns what the files say now, or throws an <see cref="InvalidDataException"/>.</summary>
    public Func<ServerAccess>? Reload { get; init; }

    /// <exception cref="InvalidDataException">A file that the options name cannot be used.</exception>
    public static ServerAccess OfReplica(KubeOptions options)
    {
        string? tokenFile = options.TokenFile, caFile = options.Api.Scheme == Uri.UriSchemeHttps ? options.CaFile : null;
        try
        {
            bool isOfKey = tokenFile is not null && ClusterToken.AuthorityOf(ClientToken.Read(tokenFile), tokenFile) is not null;
            if (isOfKey && options.Api is { Scheme: "http", IsLoopback: false })
                throw new InvalidDataException("the token of a cluster key is not sent without TLS; expected https in api, and a ca_file");
            X509Certificate2Collection? authorities = caFile is null ? null : ClientTls.ReadCertificates(LimitedFile.ReadText(caFile));
            return new(new Uri(options.Api, "/api/v1/"), ClientTls.Trusting(authorities, caFile ?? "ca_file"))
            {
                Token = tokenFile is null ? null : () => ClientToken.Read(tokenFile),
                LocalTokens = LocalToken.DirectoryOf(Environment.GetEnvironmentVariable),
            };
        }
        catch (InvalidDataException e)
        {
            throw new InvalidDataException($"token_file: {e.Message}", e);
        }
        catch (Exception e) when (e is CryptographicException or IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"ca_file: {caFile} cannot be used: {e.Message}", e);
        }
    }

    /// <summary>Creates a client without a time limit for requests. The message of its exceptions names the cause.</summary>
    public HttpClient CreateClient()
    {
        HttpMessageHandler handler = Reload is null || Files.Count == 0 ? CreateHandler() : new RenewingHandler(this, Reload);
        HttpClient client = new(handler) { BaseAddress = Address, Timeout = Timeout.InfiniteTimeSpan };
        client.DefaultRequestHeaders.UserAgent.Add(new ProductInfoHeaderValue("gale-kube", ProgramInfo.Of(typeof(ServerAccess)).Version));
        // .NET takes the name for TLS from this header.
        if (TlsName is not null)
            client.DefaultRequestHeaders.Host = TlsName.Contains(':', StringComparison.Ordinal) ? $"[{TlsName}]" : TlsName;
        return client;
    }

    /// <summary>Creates a handler with connections of its own.</summary>
    public HttpMessageHandler CreateHandler()
    {
        SocketsHttpHandler sockets = new()
        {
            // The environment's proxy is usually for the internet, and cannot reach these servers.
            UseProxy = Proxy is not null,
            Proxy = Proxy is null ? null : new WebProxy(Proxy) { Credentials = CredentialsOf(Proxy) },
            AllowAutoRedirect = false,
            UseCookies = false,
            SslOptions = Tls,
            ConnectCallback = ConnectAsync,
            ConnectTimeout = TimeSpan.FromSeconds(2 * SilenceSeconds),
            KeepAlivePingDelay = TimeSpan.FromSeconds(SilenceSeconds),
            KeepAlivePingTimeout = TimeSpan.FromSeconds(SilenceSeconds),
        };
        return new AccessHandler(this, sockets);
    }

    /// <summary>Describes why a connection failed or broke.</summary>
    public static string Cause(Exception error) => error switch
    {
        HttpRequestException { HttpRequestError: HttpRequestError.SecureConnectionError } =>
            $"TLS failed: {error.GetBaseException().Message}",
        InvalidDataException => error.Message,
        OperationCanceledException => "no answer to the attempt to connect",
        _ => error.GetBaseException().Message,
    };

    private static NetworkCredential? CredentialsOf(Uri proxy) =>
        proxy.UserInfo.Split(':', 2) is [var name, var password]
            ? new(Uri.UnescapeDataString(name), Uri.UnescapeDataString(password))
            : null;

    /// <summary>Turns on TCP's probes. They find a dead connection if a proxy offers only HTTP/1.1, which has no pings.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellation)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, SilenceSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, SilenceSeconds);
            await socket.ConnectAsync(context.DnsEndPoint, cancellation);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private sealed class AccessHandler(ServerAccess access, HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            try
            {
                if (access.Token is not null)
                    request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", access.Token());
                else if (access.LocalTokens is { } directory)
                    LocalToken.AddTo(request, directory);
                return await base.SendAsync(request, cancellationToken);
            }
            catch (Exception e) when (e is HttpRequestException or InvalidDataException or OperationCanceledException
                && !cancellationToken.IsCancellationRequested)
            {
                throw new HttpRequestException($"{access.Address.Authority}: {Cause(e)}", e);
            }
        }
    }
}
