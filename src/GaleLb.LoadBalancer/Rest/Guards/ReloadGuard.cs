using System.Net;
using GaleLb.DataPlane;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Local;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Guards;

/// <summary>Gives a reloaded file the checks that it would get in a request.</summary>
internal sealed class ReloadGuard(DefinitionObstacles obstacles, DataPlaneOptions options, IServiceAddresses dataPlane) : IReloadGuard
{
    /// <summary>The file is valid by itself, but it meets this process's own keys, and the cluster's other health settings.</summary>
    public string? FindObstacle(ClusterSettings edited)
    {
        if (edited.Floating is [var floating, ..] && options is not { MovesAddresses: true, RoutesAddresses: false })
        {
            return $"floating.{floating.Name}.addresses: floating addresses move by ARP; restart all replicas with failover = \"arp\" in "
                + "[public_interface] first";
        }

        if (edited.NodeHealth.ForgetAfterMs <= edited.NodeHealth.ChecksTimeoutMs)
            return "node_health.forget_after: with the cluster's other settings, it is not longer than checks_timeout; set both keys";
        return obstacles.Find(edited) is { } problem ? $"{problem.Document.Field}: {problem.Message}" : null;
    }

    public string? FindConflict(ClusterSettings whole) => obstacles.FindOnBalancers(whole)?.Message;

    public IEnumerable<IPAddress> ReadOwnAddresses() =>
        options.PublicInterfaces.SelectMany(name => LocalInterface.ReadAddresses(name)).Except(dataPlane.HeldAddresses);
}
