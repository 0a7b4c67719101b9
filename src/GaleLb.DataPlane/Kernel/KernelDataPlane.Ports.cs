using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Netlink;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <content>The source ports of connections to nodes.</content>
public sealed partial class KernelDataPlane
{
    private readonly SourcePortSupply _sourcePorts;

    public ImmutableArray<SourceAddressPorts> SourcePorts
    {
        get
        {
            _programs.Maps.Config.TryLookUp(0u, out GaleConfig config);
            return _sourcePorts.Of(config);
        }
    }

    public int CountSourcePorts(NodeIndex node)
    {
        KernelMaps maps = _programs.Maps;
        maps.Config.TryLookUp(0u, out GaleConfig config);
        maps.Nodes.TryLookUp((uint)node.Value, out GaleNode value);
        maps.NextHops.TryLookUp((uint)node.Value, out GaleNextHop hop);
        return _sourcePorts.CountTowards(config, value, hop);
    }

    private SourcePortSupply FindSourcePorts(ImmutableArray<IPAddress> sources, SourcePortRange.LocalPorts local, NetworkSnapshot network)
    {
        using NetlinkSocket netlink = NetlinkSocket.Open();
        return new SourcePortSupply(
            _options, sources, local, source => SourcePortSupply.IsUnused(source, network, to => Route.Ask(netlink.Request, to)));
    }
}
