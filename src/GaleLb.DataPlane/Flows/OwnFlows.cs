using System.Net;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Flows;

/// <summary>Tells this replica's flows from its copies, so that each connection of the cluster belongs to one replica.</summary>
internal sealed class OwnFlows
{
    private readonly HashSet<GaleAddress> _held, _foreign;

    /// <param name="held">The source addresses that this replica holds. Copies with one of them have become its own flows.</param>
    /// <param name="moving">
    /// The source addresses of all replicas. Their flows belong to the holder, also while the client's packets pass another replica.
    /// </param>
    public OwnFlows(IEnumerable<IPAddress> held, IEnumerable<GaleAddress> moving)
    {
        _held = [.. held.Select(GaleAddress.From)];
        _foreign = [.. moving.Except(_held)];
    }

    public bool Contains(FlowTable table, int set, int slot, in GaleFlow flow)
    {
        bool isUnusedCopy = table.CopiedIn(set, slot) > 0 && !_held.Contains(flow.Source);
        return !isUnusedCopy && !_foreign.Contains(flow.Source);
    }
}
