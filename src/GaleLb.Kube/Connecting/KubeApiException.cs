using System.Net;

namespace GaleLb.Kube.Connecting;

/// <summary>The API server refused a request, or ended a watch with an error.</summary>
/// <param name="retryAfter">The header Retry-After; null without it.</param>
internal sealed class KubeApiException(ApiStatus status, TimeSpan? retryAfter = null)
    : HttpRequestException(Describe(status), null, (HttpStatusCode)status.Code)
{
    /// <summary>A wrong header must not stop gale-kube for days.</summary>
    private const int RetrySecondsMax = 300;

    public ApiStatus Status { get; } = status;

    /// <summary>How long the server wants no such request; zero if it has not said so.</summary>
    public TimeSpan RetryAfter { get; } =
        TimeSpan.FromSeconds(Math.Clamp(retryAfter?.TotalSeconds ?? status.Details?.RetryAfterSeconds ?? 0, 0, RetrySecondsMax));

    /// <summary>Whether the same request can succeed later. Status 504 can mean that the server will never have the version.</summary>
    public bool IsOverload => Status.Code == 429 || (Status.Code == 503 && RetryAfter > TimeSpan.Zero);

    private static string Describe(ApiStatus status) => status.Code switch
    {
        401 => "the API server does not accept the credentials of the kubeconfig (401); the token or certificate has expired, was revoked, "
            + "or is for another cluster",
        403 => $"the API server forbids it (403): {status.Message}; the account needs the role of gale-kube's rbac.yaml",
        _ => $"the API server answered {status.Code}: {status.Message}",
    };
}
