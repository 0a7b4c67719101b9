using GaleLb.Api;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>The state of all services at a glance.</summary>
internal sealed class ServiceStateApi(StateReader states, ServiceStates services, LeaderHeartbeats heartbeats, LatestFindings findings)
{
    public void Map(ApiRoutes routes) => routes.Map(
        ApiEndpoints.ServiceStates, request => states.ReadAsync(request, () => ListAsync(request.HttpContext.RequestAborted)));

    private async Task<IResult> ListAsync(CancellationToken cancellation)
    {
        ClusterState state = states.State;
        if (state.Services.Values.Any(service => service.Chosen is not null))
            await heartbeats.RefreshAsync(cancellation);
        FindingsView view = findings.View;
        ServiceStatesDocument answer =
            services.Of(state, view.BeyondChecks.Select(finding => finding.Key.Service), UnservedAddresses.In(view));
        return Results.Json(states.DescribeWithoutDigest(state, answer), RestJson.Answers.ServiceStatesDocument);
    }
}
