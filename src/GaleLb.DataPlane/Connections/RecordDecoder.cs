using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Connections;

/// <summary>Turns records of the packet programs (bpf/maps/log_layout.h) into those for users.</summary>
/// <param name="nowMs">The same moment as <paramref name="now"/>, on the clock of the programs.</param>
internal readonly struct RecordDecoder(RecentTables tables, DateTimeOffset now, uint nowMs)
{
    /// <summary>SYN_REFUSED in bpf/flows/flow_table.h.</summary>
    private const byte SynRefused = 4;

    /// <summary>Returns false if the service does not log its connections. The programs learn that with a delay.</summary>
    public bool TryDecode(in GaleLogRecord raw, out ConnectionRecord record)
    {
        ServiceRow? service = tables.ServiceOf(raw);
        bool isRefusal = raw.Cause == GaleLogCause.Refused;
        uint ageMs = isRefusal ? 0 : MonotonicClock.MsSince(raw.Flow.CreatedMs, raw.EndedMs);
        uint usedMs = raw.Key.Protocol == (byte)Protocol.Udp ? MonotonicClock.MsSince(raw.Flow.CreatedMs, raw.Flow.LastSeenMs) : ageMs;
        NodeRow? node = isRefusal ? null : tables.NodeOf(raw.Flow);
        ConnectionEnd end = EndOf(raw);
        record = new ConnectionRecord
        {
            Start = now - TimeSpan.FromMilliseconds((long)(int)(nowMs - raw.EndedMs) + ageMs),
            Duration = TimeSpan.FromMilliseconds(ageMs < MonotonicClock.AgeMaxMs ? Math.Min(usedMs, ageMs) : ageMs),
            Protocol = (Protocol)raw.Key.Protocol,
            ClientAddress = raw.Key.Source,
            ClientPort = raw.Key.SourcePort.Host,
            Service = service?.Name,
            Group = isRefusal ? service?.LogGroup : GroupOf(raw, service, node),
            ServiceAddress = raw.Key.Destination,
            ServicePort = raw.Key.DestinationPort.Host,
            Node = node?.Name,
            NodeAddress = raw.Flow.Destination,
            NodePort = raw.Flow.DestinationPort.Host,
            SourceAddress = raw.Flow.Source,
            SourcePort = raw.Flow.SourcePort.Host,
            End = end,
            Reason = end switch
            {
                ConnectionEnd.Refused => ReasonOf(raw.Reason),
                ConnectionEnd.Ended => tables.ReasonOf(raw),
                _ => ConnectionReason.None,
            },
        };
        return service is not { Definition.LogConnections: false };
    }

    /// <summary>Returns null if the flow may belong to a former service at this address, whose records the group must not read.</summary>
    private string? GroupOf(in GaleLogRecord raw, ServiceRow? service, NodeRow? node)
    {
        if (service?.LogGroup is not { } group || node is null)
            return null;
        ServiceRow first = tables.ServiceAt(raw, raw.Flow.CreatedMs) ?? service;
        bool isSameOwner = first.Definition.LogConnections ? first.LogGroup == group : first.Name == service.Name;
        return isSameOwner ? group : null;
    }

    private ConnectionEnd EndOf(in GaleLogRecord raw) => (raw.Cause, raw.Flow.State) switch
    {
        (GaleLogCause.Refused, _) => ConnectionEnd.Refused,
        (GaleLogCause.Ended or GaleLogCause.Moved, _) => ConnectionEnd.Ended,
        // The programs turn a node's data into a reset if its service was removed.
        (GaleLogCause.NodeReset or GaleLogCause.Expired, _) when tables.ServiceAt(raw, raw.EndedMs) is null => ConnectionEnd.Ended,
        (GaleLogCause.ClientClosed, _) => ConnectionEnd.ClientClosed,
        (GaleLogCause.NodeClosed, _) => ConnectionEnd.NodeClosed,
        (GaleLogCause.ClientReset, _) => ConnectionEnd.ClientReset,
        (GaleLogCause.NodeReset, GaleFlowState.SynSent or GaleFlowState.UdpOneWay or GaleFlowState.Udp) => ConnectionEnd.NodeRefused,
        (GaleLogCause.NodeReset, _) => ConnectionEnd.NodeReset,
        (GaleLogCause.Evicted, _) => ConnectionEnd.Evicted,
        (GaleLogCause.Expired, GaleFlowState.SynSent) when (raw.Flow.FinNode & SynRefused) != 0 => ConnectionEnd.NodeRefused,
        (GaleLogCause.Expired, GaleFlowState.SynSent) => ConnectionEnd.NodeSilent,
        (GaleLogCause.Expired, GaleFlowState.UdpOneWay) when raw.Flow.FinNode == 0 => ConnectionEnd.NodeSilent,
        (GaleLogCause.Expired, GaleFlowState.SynReceived) => ConnectionEnd.HandshakeIncomplete,
        (GaleLogCause.Expired, _) => ConnectionEnd.IdleTimeout,
        _ => ConnectionEnd.Closed,
    };

    private static ConnectionReason ReasonOf(GaleReason reason) => reason switch
    {
        GaleReason.DropBlocked => ConnectionReason.ClientBlocked,
        GaleReason.DropNotAllowed => ConnectionReason.ClientNotAllowed,
        GaleReason.DropNoNodes or GaleReason.DropFamily => ConnectionReason.NoNodes,
        GaleReason.DropNodeInvalid or GaleReason.DropNodeRefused => ConnectionReason.NodeFailed,
        GaleReason.DropNodeFull => ConnectionReason.NodesFull,
        GaleReason.DropUnresolved => ConnectionReason.NodeUnreachable,
        GaleReason.DropClientConnections => ConnectionReason.ClientConnections,
        GaleReason.DropClientRate => ConnectionReason.ClientRate,
        GaleReason.DropPorts => ConnectionReason.NoSourcePort,
        GaleReason.DropNoSource => ConnectionReason.NoSourceAddress,
        GaleReason.DropTableFull => ConnectionReason.TableFull,
        GaleReason.DropHandshakes => ConnectionReason.SynFlood,
        GaleReason.DropDeadMan or GaleReason.DropWriterUnknown => ConnectionReason.DeadMan,
        _ => ConnectionReason.None,
    };
}
