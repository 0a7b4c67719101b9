using GaleLb.State;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Forwarding;

/// <summary>
/// Returns the forwarding table of any state. Tables other than the newest are derived again, one at a time, so that requests
/// for old states use at most one thread.
/// </summary>
internal sealed class ForwardingTableCache(ITableSource tables)
{
    private readonly ForwardingTableBuilder _builder = new();
    private readonly Lock _deriving = new();

    public ForwardingTable Of(ClusterState state)
    {
        ForwardingTable table = tables.View.Table;
        if (table.Index == state.AppliedIndex)
            return table;
        lock (_deriving)
            return _builder.Next(state);
    }
}
