using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>Gives a reloaded file the checks that it would get in a request.</summary>
internal sealed class ReloadGuard(DefinitionObstacles obstacles, DataPlaneOptions options, IServiceAddresses dataPlane) : IReloadGuard
{
    public string? FindObstacle(ClusterSettings edited) =>
        obstacles.Find(edited) is { } problem ? $"{problem.Document.Field}: {problem.Message}" : null;

    public string? FindConflict(ClusterSettings whole) => obstacles.FindOnBalancers(whole)?.Message;

    public IEnumerable<IPAddress> ReadOwnAddresses() =>
        options.PublicInterfaces.SelectMany(name => LocalInterface.ReadAddresses(name)).Except(dataPlane.HeldAddresses);
}
