using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>The results of probes by which replicas compare their fitness. <see cref="PathWatcher"/> is the source.</summary>
internal interface IPathReach
{
    /// <inheritdoc cref="ReplicaFitness.Addresses"/>
    ImmutableSortedDictionary<IPAddress, AddressAccess>? Access { get; }

    /// <inheritdoc cref="PathFacts.HearsNoNode"/>
    bool HearsNoNode { get; }

    /// <inheritdoc cref="PathFacts.Unprobed"/>
    IEnumerable<string> Unprobed { get; }

    /// <summary>Returns the reach of the services that have nodes; null before the first round with a table in the kernel.</summary>
    ImmutableSortedDictionary<string, ServiceReach>? ReadReach();
}
