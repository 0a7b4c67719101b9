using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Finds the source ports of connections to nodes, for the source addresses that the maps have now.</summary>
internal sealed class SourcePortReader(KernelMaps maps, SourcePortSupply supply)
{
    public ImmutableArray<SourceAddressPorts> SourcePorts
    {
        get
        {
            maps.Config.TryLookUp(0u, out GaleConfig config);
            return supply.Of(config);
        }
    }

    public int CountSourcePorts(NodeIndex node)
    {
        maps.Config.TryLookUp(0u, out GaleConfig config);
        maps.Nodes.TryLookUp((uint)node.Value, out GaleNode value);
        maps.NextHops.TryLookUp((uint)node.Value, out GaleNextHop hop);
        return supply.CountTowards(config, value, hop);
    }
}
