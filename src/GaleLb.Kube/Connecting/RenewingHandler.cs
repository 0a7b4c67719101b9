using System.Net;
using GaleLb.Platform;

namespace GaleLb.Kube.Connecting;

/// <summary>
/// Sends each request with the credentials that the files have now. New ones get new connections, because a connection keeps its
/// certificate. While the files cannot be used, such as between a new certificate and its key, the last good ones apply.
/// </summary>
internal sealed class RenewingHandler(ServerAccess access, Func<ServerAccess> reload) : HttpMessageHandler
{
    private readonly Lock _lock = new();
    private HttpMessageInvoker _current = new(access.CreateHandler());

    /// <summary>Its watches go on until they end.</summary>
    private HttpMessageInvoker? _former;
    private IReadOnlyList<string> _files = access.Files;

    /// <summary>What the files had when they were last taken.</summary>
    private string?[] _contents = [];

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        string? fault;
        HttpMessageInvoker invoker;
        lock (_lock)
            (fault, invoker) = (Renew(), _current);
        try
        {
            HttpResponseMessage response = await invoker.SendAsync(request, cancellationToken);
            if (fault is null || response.StatusCode != HttpStatusCode.Unauthorized)
                return response;
            response.Dispose();
            throw new HttpRequestException("the API server does not accept the former credentials (401)");
        }
        catch (HttpRequestException e) when (fault is not null)
        {
            throw new HttpRequestException($"{e.Message}; the present kubeconfig is not in use: {fault}", e);
        }
    }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _current.Dispose();
            _former?.Dispose();
        }

        base.Dispose(disposing);
    }

    private static (Uri Address, string? TlsName, Uri? Proxy, bool IsUnverified) ServerOf(ServerAccess one) =>
        (one.Address, one.TlsName, one.Proxy, one.IsUnverified);

    private static string? Read(string file)
    {
        try
        {
            return LimitedFile.ReadText(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The reload names the error if it still needs this file.
            return null;
        }
    }

    /// <summary>Returns why the present files cannot be used; null if they are in use.</summary>
    private string? Renew()
    {
        string?[] contents = [.. _files.Select(Read)];
        if (contents.SequenceEqual(_contents))
            return null;
        try
        {
            ServerAccess now = reload();
            // Credentials for one server must not go to another one.
            if (ServerOf(now) != ServerOf(access))
                return "it names another server, which needs a restart of gale-kube";
            _former?.Dispose();
            (_former, _current, _files, _contents) = (_current, new(now.CreateHandler()), now.Files, contents);
            return null;
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }
}
