using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Pins;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Programs;

/// <summary>
/// Finds interfaces through which nodes are reached and to which XDP may have to redirect. If such an interface cannot transmit
/// these packets, gale-lb must restart; the next start finds the interface in the map next_hops.
/// </summary>
/// <param name="known">The interfaces for which native XDP was chosen: the public ones, and the device below the private one.</param>
internal sealed class RedirectTargets(params Link[] known)
{
    /// <summary>Interfaces of an earlier process's next hops that do not transmit what XDP redirects.</summary>
    public IEnumerable<Link> FindUnfit(PinDirectory pins, NetworkSnapshot network) =>
        KernelMaps.ReadHopInterfaces(pins).Where(i => !Transmits(i)).Select(network.Find).OfType<Link>();

    /// <summary>Why XDP cannot send packets to one of the next hops; null if it can reach all of them.</summary>
    public string? Refusal(ImmutableArray<(NodeIndex Node, GaleNextHop Value)> hops)
    {
        IEnumerable<int> interfaces = hops.Where(hop => hop.Value is { State: GaleNextHopState.Resolved, IsLocal: 0 })
            .Select(hop => (int)hop.Value.Ifindex).Distinct();
        return interfaces.FirstOrDefault(i => !Transmits(i)) is > 0 and var unfit
            ? $"interface {unfit} towards the nodes does not transmit frames that XDP redirects; restart gale-lb to forward in TC"
            : null;
    }

    private bool Transmits(int ifindex) =>
        known.Any(k => k.Ifindex == ifindex) || XdpFeaturesReader.Read(ifindex)?.HasFlag(XdpFeatures.Transmit) == true;
}
