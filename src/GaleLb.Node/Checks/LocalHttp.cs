using GaleLb.Platform.Credentials;

namespace GaleLb.Node.Checks;

/// <summary>Sends GET requests to the node's own service, each over a new connection and without following redirects.</summary>
internal sealed class LocalHttp(Uri target) : IDisposable
{
    private readonly HttpMessageInvoker _invoker = new(new SocketsHttpHandler
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null,
        // An old connection may work where a new one would not be accepted.
        PooledConnectionLifetime = TimeSpan.Zero,
#pragma warning disable CA5359 // The node checks whether its own service answers. The certificate is for the service's public names.
        SslOptions =
        {
            CertificateChainPolicy = OfflineChainPolicy.TrustingNobody(),
            RemoteCertificateValidationCallback = static (_, _, _, _) => true,
        },
#pragma warning restore CA5359
    });

    /// <summary>The URL for messages. It lacks user and query, which can contain secrets.</summary>
    public string Name { get; } = target.GetComponents(UriComponents.SchemeAndServer | UriComponents.Path, UriFormat.UriEscaped);

    /// <exception cref="HttpRequestException">The service cannot be reached.</exception>
    public async Task<HttpResponseMessage> GetAsync(CancellationToken cancellationToken)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, target);
        request.Headers.TryAddWithoutValidation("User-Agent", "gale-node");
        return await _invoker.SendAsync(request, cancellationToken);
    }

    public void Dispose() => _invoker.Dispose();
}
