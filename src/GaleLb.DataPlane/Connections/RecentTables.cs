using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Connections;

/// <summary>
/// The last forwarding tables. They have the names of services and nodes that were just removed, and tell why a flow was ended. Times are
/// those of the packet programs. Not thread-safe.
/// </summary>
internal sealed class RecentTables
{
    /// <summary>Much longer than it takes to end the flows that a table does not let continue, and to read their records.</summary>
    public const uint KeptMs = 30_000;

    private const int TablesMax = 32;

    /// <summary>The clock of the programs is up to a tick late.</summary>
    private const uint TickMs = 10;

    /// <summary>Replicas get the same request at slightly different times, and each ends the flows of the others too.</summary>
    private const uint DisconnectMs = 5_000;

    /// <summary>Times wrap around, and only the first table is old. So a time that seems this far after another one is before it.</summary>
    private const uint LaterMaxMs = 86_400_000;

    private readonly List<Entry> _tables = [];
    private uint? _disconnectedMs;

    public void Add(ForwardingTable table, LocalBinding binding, uint nowMs)
    {
        if (_tables.Count == TablesMax)
            _tables.RemoveAt(0);
        _tables.Add(new Entry(table with { Rings = [] }, binding, nowMs));
    }

    public void NoteDisconnect(uint nowMs) => _disconnectedMs = nowMs;

    public void Expire(uint nowMs)
    {
        if (nowMs - _disconnectedMs > LaterMaxMs)
            _disconnectedMs = null;
        while (_tables.Count > 1 && nowMs - _tables[1].FromMs >= KeptMs)
            _tables.RemoveAt(0);
    }

    /// <summary>The service of a flow at a moment; null if there was none.</summary>
    public ServiceRow? ServiceAt(in GaleFlowKey key, uint atMs) => _tables[IndexAt(atMs + TickMs)].Flows.ServiceOf(key, isCopy: false);

    /// <summary>The same for a flow that may be a copy.</summary>
    public ServiceRow? ServiceAt(in GaleLogRecord record, uint atMs) =>
        _tables[IndexAt(atMs + TickMs)].Flows.ServiceOf(record.Key, IsToAnotherReplica(record));

    /// <summary>The service of a flow at its end, or else the last one before.</summary>
    public ServiceRow? ServiceOf(in GaleLogRecord record) => FindService(record, IsToAnotherReplica(record));

    /// <summary>An ended flow has lost its generation, so its node is the first one with its index and address.</summary>
    public NodeRow? NodeOf(in GaleFlow flow)
    {
        for (int i = IndexAt(flow.CreatedMs); i < _tables.Count; i++)
        {
            if (_tables[i].NodeOf(flow) is { } node)
                return node;
        }

        return null;
    }

    /// <summary>Why GaleLB has ended a flow.</summary>
    public ConnectionReason ReasonOf(in GaleLogRecord record)
    {
        int last = IndexAt(record.EndedMs + TickMs), first = IndexAt(record.Flow.CreatedMs + TickMs);
        ConnectionReason reason = FindReason(record, first, last);
        if (reason != ConnectionReason.None)
            return reason;
        if (record.Cause == GaleLogCause.Moved)
            return ConnectionReason.NodeLeftService;
        if (_disconnectedMs is { } at && record.EndedMs - at + DisconnectMs < 2 * DisconnectMs)
            return ConnectionReason.Disconnect;
        if (NodeOf(record.Flow)?.Generation != _tables[^1].NodeOf(record.Flow)?.Generation)
            return ConnectionReason.NodeRemoved;
        // Another replica may have had the next table first.
        return FindReason(record, last + 1, _tables.Count - 1);
    }

    /// <summary>A service with the flow's address goes first, also a removed one.</summary>
    private bool IsToAnotherReplica(in GaleLogRecord record) =>
        _tables[^1].Flows.IsOfAnotherReplica(record.Flow) && FindService(record, isCopy: false) is null;

    private ServiceRow? FindService(in GaleLogRecord record, bool isCopy)
    {
        for (int i = IndexAt(record.EndedMs + TickMs); i >= 0; i--)
        {
            if (_tables[i].Flows.ServiceOf(record.Key, isCopy) is { } service)
                return service;
        }

        return null;
    }

    private ConnectionReason FindReason(in GaleLogRecord record, int first, int last)
    {
        bool isCopy = IsToAnotherReplica(record);
        ConnectionReason reason = ConnectionReason.None;
        for (int i = last; i >= first && reason == ConnectionReason.None; i--)
            reason = _tables[i].Flows.ReasonOf(record.Key, _tables[i].NodeOf(record.Flow), isCopy);
        return reason;
    }

    /// <summary>The first table also stands for the time before it.</summary>
    private int IndexAt(uint atMs)
    {
        int index = _tables.Count - 1;
        while (index > 0 && atMs - _tables[index].FromMs > LaterMaxMs)
            index--;
        return index;
    }

    private sealed class Entry(ForwardingTable table, LocalBinding binding, uint fromMs)
    {
        private Dictionary<(ushort Index, GaleAddress Address), NodeRow>? _nodes;

        public uint FromMs => fromMs;

        public UnservedFlows Flows => field ??= new UnservedFlows(table, binding);

        public NodeRow? NodeOf(in GaleFlow flow)
        {
            _nodes ??= table.Nodes.ToDictionary(row => (row.Index.Value, GaleAddress.From(row.Address)));
            _nodes.TryGetValue((flow.NodeIndex, flow.Destination), out NodeRow? node);
            return flow.NodeGeneration == GaleLimit.GenerationEnded || flow.NodeGeneration == node?.Generation.Value ? node : null;
        }
    }
}
