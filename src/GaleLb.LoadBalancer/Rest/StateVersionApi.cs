using GaleLb.Api;
using GaleLb.LoadBalancer.Local;

namespace GaleLb.LoadBalancer.Rest;

/// <summary>Holds the cluster at its state version during an upgrade, and releases it.</summary>
internal sealed class StateVersionApi(CommandRunner runner)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.HoldStateVersion, request => runner.RunAsync(request, _ => StateVersionHold.Command(isHeld: true)));
        routes.Map(ApiEndpoints.ReleaseStateVersion, request => runner.RunAsync(request, _ => StateVersionHold.Command(isHeld: false)));
    }
}
