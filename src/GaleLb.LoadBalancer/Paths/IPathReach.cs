using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Leases;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>The results of probes by which replicas compare their fitness. <see cref="PathWatcher"/> is the source.</summary>
internal interface IPathReach
{
    /// <inheritdoc cref="ReplicaFitness.Addresses"/>
    ImmutableSortedDictionary<IPAddress, AddressAccess>? Access { get; }

    /// <summary>Whether no node at all has lately answered a client or a probe. The reach covers only some nodes.</summary>
    bool HearsNoNode { get; }

    /// <summary>The services that have had no probe yet. Their reach is the same as if clients had refuted failed probes.</summary>
    IEnumerable<string> Unprobed { get; }

    /// <summary>Returns the reach of the services that have nodes; null before the first round with a table in the kernel.</summary>
    ImmutableSortedDictionary<string, ServiceReach>? ReadReach();
}
