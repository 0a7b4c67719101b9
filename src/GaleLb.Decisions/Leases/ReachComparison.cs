using System.Collections.Immutable;
using GaleLb.State.Log;

namespace GaleLb.Decisions.Leases;

/// <summary>
/// What a replica has found when its clients got no answers. It has probed some nodes of each service before and after the other replicas
/// did, so no clocks need to be compared.
/// </summary>
/// <param name="SilentNodes">The number of nodes that had left SYNs of its clients without an answer.</param>
/// <param name="HearsNoNode">No node has answered one of its probes, or meanwhile one of its clients.</param>
/// <param name="Services">The services that it has probed.</param>
/// <param name="Reached">For each other replica that has answered in time, the services of which it has reached every probed node.</param>
public sealed record ReachComparison(
    int SilentNodes, bool HearsNoNode, ImmutableArray<string> Services, ImmutableDictionary<MemberId, ImmutableArray<string>> Reached)
{
    /// <summary>A single silent node is probably dead.</summary>
    public const int SilentNodesMin = 2;

    /// <summary>Returns the replicas whose results show that the fault lies with this one; none if there is no such evidence.</summary>
    public IEnumerable<MemberId> FindBetter() => SilentNodes >= SilentNodesMin && HearsNoNode
        ? Reached.Where(other => other.Value.Intersect(Services, StringComparer.Ordinal).Any()).Select(other => other.Key)
        : [];
}
