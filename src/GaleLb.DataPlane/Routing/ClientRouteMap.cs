using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Routing;

/// <summary>Writes plans to the map client_routes. Not thread-safe.</summary>
/// <param name="activate">Writes the flags and the usual networks of a plan, which decide who is looked up.</param>
internal sealed class ClientRouteMap(BpfMap map, Action<ClientRoutePlan> activate)
{
    /// <summary>Null if the map has the entries of an earlier process, or of a write that has failed.</summary>
    private ClientRoutePlan? _written;

    /// <summary>
    /// In this order, each packet finds its old route or its new one: a prefix exists only together with the longer ones in it, and a view
    /// is complete while a source names it.
    /// </summary>
    public void Write(ClientRoutePlan plan)
    {
        ClientRoutePlan? before = _written;
        _written = null;
        IEnumerable<GaleRouteKey> present = before is null ? map.Keys<GaleRouteKey>() : before.Entries.Keys;
        foreach (GaleRouteKey key in InOrder(plan.Entries.Keys))
        {
            if (before is null || !before.Entries.TryGetValue(key, out GaleRoute old) || !AreSame(old, plan.Entries[key]))
                map.Update(key, plan.Entries[key]);
        }

        activate(plan);
        foreach (GaleRouteKey key in InOrder(present.Except(plan.Entries.Keys)).Reverse())
            map.Delete(key);
        _written = plan;
    }

    private static IOrderedEnumerable<GaleRouteKey> InOrder(IEnumerable<GaleRouteKey> keys) =>
        keys.OrderBy(key => key.View == GaleRouteLimit.ViewSources).ThenByDescending(key => key.PrefixLength);

    private static bool AreSame(GaleRoute one, GaleRoute other) =>
        one.View == other.View && ((ReadOnlySpan<GaleRouteHop>)one.Hops).SequenceEqual(other.Hops);
}
