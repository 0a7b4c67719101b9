using System.Net;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Checks a file against this machine and its cluster, before a reload changes anything.</summary>
internal interface IReloadGuard
{
    /// <summary>Returns why the edited definitions cannot work on this machine; null if they can.</summary>
    string? FindObstacle(ClusterSettings edited);

    /// <summary>Returns why the nodes and services of a whole file cannot work together in this cluster; null if they can.</summary>
    string? FindConflict(ClusterSettings whole);

    /// <summary>Reads the public addresses that belong to this machine, and never move.</summary>
    IEnumerable<IPAddress> ReadOwnAddresses();
}
