using System.Collections.Immutable;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.NextHops;

/// <summary>Names the nodes of L2 services that get no clients, because L2 cannot reach them.</summary>
internal static class L2Warnings
{
    private const int ShownMax = 3;

    /// <summary>Returns one warning for each such service.</summary>
    public static IEnumerable<DataPlaneWarning> Of(ForwardingTable table, ImmutableArray<NextHopStatus> hops)
    {
        ServiceRow[] services =
            [.. table.Services.Where(s => s is { Forwarding: ForwardingMode.L2, Ring: not null }).DistinctBy(s => s.Name)];
        NextHopStatus[] unreached = services.Length == 0 ? [] : [.. hops.Where(hop => hop.L2Obstacle is not null)];
        if (unreached.Length == 0)
            yield break;
        foreach (ServiceRow service in services)
        {
            HashSet<NodeIndex> members = [.. RingContent.Of(table.Rings.First(ring => ring.Id == service.Ring).Slots).Nodes];
            NextHopStatus[] nodes = [.. unreached.Where(hop => members.Contains(hop.Node))];
            if (nodes.Length == 0)
                continue;
            string named = string.Join("; ", nodes.Take(ShownMax).Select(hop => $"{hop.Name}, because {hop.L2Obstacle}"));
            string more = nodes.Length > ShownMax ? $"; and {nodes.Length - ShownMax} more" : "";
            string effect = nodes.Length == members.Count ? "The service has no other node" : "The other nodes get their clients";
            yield return new(
                nodes.Length == members.Count ? WarningKind.AllBeyondL2 : WarningKind.SomeBeyondL2,
                $"service {service.Name}: forwarding \"l2\" cannot reach node {named}{more}. {effect}", service.Name);
        }
    }
}
