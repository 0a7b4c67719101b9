using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Connections;

/// <summary>
/// Finds the L2 and L3 flows whose end no packet shows (bpf/flows/log_direct.h). It disposes of its map. Not thread-safe.
/// </summary>
/// <param name="flows">The map in log_direct.</param>
/// <param name="isElsewhere">Whether another replica forwards a flow now, and so writes its record.</param>
internal sealed class DirectRecords(BpfMap flows, Func<Protocol, ulong, bool> isElsewhere, RecentTables tables, FlowTimeoutOptions timeouts)
    : IDisposable
{
    private const uint IntervalMs = 5_000, HoldIntervalMs = 3_600_000;
    private const int StepSize = 2048;

    private readonly GaleFlowKey[] _keys = new GaleFlowKey[StepSize];
    private readonly GaleLogDirect[] _values = new GaleLogDirect[StepSize];
    private BpfBatchCursor _cursor = new();
    private uint? _begunMs;
    private int _next, _count;

    /// <summary>Reads the next entries, if the last ones are done and a pass is running or due.</summary>
    public void Step(uint nowMs)
    {
        if (_next < _count)
            return;
        _begunMs ??= nowMs;
        if (_cursor.AtEnd && nowMs - _begunMs >= IntervalMs)
            (_cursor, _begunMs) = (new BpfBatchCursor(), nowMs);
        (_next, _count) = (0, flows.LookUpBatch(_cursor, _keys.AsSpan(), _values.AsSpan()));
    }

    /// <summary>Deletes the entries of this step that are over, up to the next one that needs a record.</summary>
    public bool TryTake(uint nowMs, out GaleLogRecord record)
    {
        while (_next < _count)
        {
            (GaleFlowKey key, GaleLogDirect entry) = (_keys[_next], _values[_next]);
            _next++;
            if (MonotonicClock.MsSince(entry.Flow.CreatedMs, nowMs) > MonotonicClock.AgeHeldMs + HoldIntervalMs)
                HoldAge(key, entry.Flow.CreatedMs, nowMs);
            // The entry is read again, because this step may have waited for the reader.
            if (CauseOf(key, entry, nowMs) is null || !flows.TryLookUp(key, out entry))
                continue;
            if (CauseOf(key, entry, nowMs) is not { } cause || !flows.Delete(key))
                continue;
            if (cause == GaleLogCause.None || entry.Flow.State == GaleFlowState.Closed)
                continue;
            // Answers do not pass the replica, so a single datagram does not mean that the node was silent.
            if (key.Protocol == (byte)Protocol.Udp)
                entry.Flow.State = GaleFlowState.Udp;
            record = new GaleLogRecord { Key = key, Flow = entry.Flow, EndedMs = nowMs, Cause = cause };
            return true;
        }

        record = default;
        return false;
    }

    public void Dispose() => flows.Dispose();

    /// <summary>Keeps the age of an old flow from wrapping around, as gale_sweep does in L4.</summary>
    private void HoldAge(in GaleFlowKey key, uint createdMs, uint nowMs)
    {
        if (!flows.TryLookUp(key, out GaleLogDirect entry) || entry.Flow.CreatedMs != createdMs)
            return;
        entry.Flow.CreatedMs = nowMs - MonotonicClock.AgeHeldMs;
        try
        {
            flows.Update(key, entry, BpfUpdate.Exist);
        }
        catch (BpfException e) when (e.Errno == Errno.ENOENT)
        {
            // A packet has just ended the flow.
        }
    }

    /// <summary>Returns null if the entry stays.</summary>
    private GaleLogCause? CauseOf(in GaleFlowKey key, in GaleLogDirect entry, uint nowMs)
    {
        if (tables.ServiceAt(key, nowMs) is not { Forwarding: not ForwardingMode.L4 } service)
            return GaleLogCause.Ended;
        uint idleMs = MonotonicClock.MsSince(entry.Flow.LastSeenMs, nowMs);
        if (!service.Definition.LogConnections || (idleMs >= IntervalMs && isElsewhere((Protocol)key.Protocol, entry.Hash)))
            return GaleLogCause.None;
        TimeSpan timeout = entry.Flow.State switch
        {
            GaleFlowState.SynReceived => timeouts.SynSent,
            GaleFlowState.Established => timeouts.Established,
            GaleFlowState.Closed => timeouts.Fin,
            _ => timeouts.Udp,
        };
        return idleMs > timeout.TotalMilliseconds ? GaleLogCause.Expired : null;
    }
}
