using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Reads and writes the map of next hops. It runs under the lock of the monitor, so it must not take the main lock.</summary>
internal sealed class NextHopWriter(KernelSetup setup, DataPlaneState state, MapImage image, RedirectTargets redirectTargets)
{
    /// <summary>Writes next hops. Asks for a restart if native XDP was chosen automatically and cannot reach one of them.</summary>
    public void Write(ImmutableArray<(NodeIndex Node, GaleNextHop Value)> changed)
    {
        setup.Maps.WriteNextHops(changed);
        if (setup.Choice is { IsAutomatic: true, Mode: XdpMode.Native } && redirectTargets.Refusal(changed) is { } refusal)
            state.RequireRestart(refusal);
    }

    /// <summary>
    /// Returns the next hop that the map already has for a node, or zeros. A plan clears the next hop of an index before another node gets
    /// it. So an existing entry belongs to the node in the map.
    /// </summary>
    public GaleNextHop Inherit(NodeRow node)
    {
        GaleNode present = image.Nodes[node.Index.Value];
        return present.Address == GaleAddress.From(node.Address) && present.Generation == node.Generation.Value
            && setup.Maps.NextHops.TryLookUp((uint)node.Index.Value, out GaleNextHop hop)
                ? hop
                : default;
    }
}
