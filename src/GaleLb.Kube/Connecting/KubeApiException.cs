using System.Net;

namespace GaleLb.Kube.Connecting;

/// <summary>The API server refused a request, or ended a watch with an error.</summary>
internal sealed class KubeApiException(ApiStatus status) : HttpRequestException(Describe(status), null, (HttpStatusCode)status.Code)
{
    public ApiStatus Status { get; } = status;

    private static string Describe(ApiStatus status) => status.Code switch
    {
        401 => "the API server does not accept the credentials of the kubeconfig (401); the token or certificate has expired, was revoked, "
            + "or is for another cluster",
        403 => $"the API server forbids it (403): {status.Message}; the account needs the role of gale-kube's rbac.yaml",
        _ => $"the API server answered {status.Code}: {status.Message}",
    };
}
