using GaleLb.Api;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Server;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Holds the cluster at its state version during an upgrade, and releases it.</summary>
internal sealed class StateVersionApi(CommandRunner runner)
{
    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.HoldStateVersion, request => runner.RunAsync(request, _ => StateVersionHold.Command(isHeld: true)));
        routes.Map(ApiEndpoints.ReleaseStateVersion, request => runner.RunAsync(request, _ => StateVersionHold.Command(isHeld: false)));
    }
}
