using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Traffic;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>The traffic through all replicas.</summary>
internal sealed class TrafficApi(ClusterTraffic traffic)
{
    public void Map(ApiRoutes routes) => routes.Map(ApiEndpoints.Traffic, ReadAsync);

    private async Task<IResult> ReadAsync(HttpRequest request)
    {
        Func<string, bool> isListed = ListFilter.OfNames(request, "service");
        int top = TableQuery.Number(request, "top", otherwise: int.MaxValue, int.MaxValue, least: 0);
        TrafficDocument all = await traffic.ReadAsync(request.HttpContext.RequestAborted);
        return Results.Json(
            all with
            {
                Services = [.. all.Services.Where(service => isListed(service.Name))],
                Nodes = top >= all.Nodes.Count ? all.Nodes : [.. all.Nodes.OrderByDescending(node => node.Connections).Take(top)],
            },
            RestJson.Answers.TrafficDocument);
    }
}
