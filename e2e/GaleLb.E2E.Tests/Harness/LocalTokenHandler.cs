using System.Diagnostics;
using System.Net;

namespace GaleLb.E2E.Tests.Harness;

/// <summary>Adds the local token of a replica to requests that have no other, as galectl does for root.</summary>
public sealed class LocalTokenHandler(NetworkNamespace replica) : DelegatingHandler(replica.CreateHttpHandler())
{
    /// <summary>A starting replica opens its port before it writes its new token.</summary>
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns an empty text if there is no token.</summary>
    public static string Read(NetworkNamespace replica)
    {
        try
        {
            return File.ReadAllText($"/run/gale-lb/token-{replica.ReadInode()}-{Topology.ApiPort}");
        }
        catch (IOException)
        {
            return "";
        }
    }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (request.Headers.Authorization is not null)
        {
            return await base.SendAsync(request, cancellationToken);
        }

        for (var watch = Stopwatch.StartNew(); ; await Task.Delay(100, cancellationToken))
        {
            request.Headers.Authorization = Read(replica) is { Length: > 0 } token ? new("Bearer", token) : null;
            var response = await base.SendAsync(request, cancellationToken);
            if (response.StatusCode != HttpStatusCode.Forbidden || watch.Elapsed > WriteTimeout)
            {
                return response;
            }

            response.Dispose();
        }
    }
}
