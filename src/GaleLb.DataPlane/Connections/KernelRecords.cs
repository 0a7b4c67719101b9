using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Connections;

/// <summary>Tells the packet programs which services log their connections, and reads their records (bpf/maps/log_maps.h).</summary>
/// <param name="open">Opens a map of the programs by its name.</param>
/// <param name="pins">Where the inner maps wait for the next process; null if they need not.</param>
/// <param name="isElsewhere">Whether another replica forwards the L2 or L3 flow with this hash now.</param>
internal sealed class KernelRecords(
    Func<string, BpfMap> open, PinDirectory? pins, Func<Protocol, ulong, bool> isElsewhere, FlowTimeoutOptions timeouts, TimeProvider time)
    : IConnectionRecords, IDisposable
{
    private const string Buffer = "log_buffer", Direct = "log_direct";

    /// <summary>Part of the names of pins. Another layout of records or entries needs another one.</summary>
    private const string Inner = "_1";
    private const uint NoPrealloc = 1;

    private readonly Lock _gate = new();
    private readonly RecentTables _tables = new();
    private readonly BpfMap _counters = open("reason_stats");
    private readonly GaleCounter[] _perCpu = new GaleCounter[BpfObject.PossibleCpus];
    private BpfMappedArray? _state;
    private MappedRingBuffer<GaleLogRecord>? _buffer;
    private DirectRecords? _direct;
    private ImmutableHashSet<int>? _logged;

    /// <summary>Since when the programs may log more services than <see cref="_logged"/>.</summary>
    private uint? _changedMs;
    private LostRecords _lost;
    private volatile string? _failure;
    private bool _disposed;

    /// <summary>Why records are missing; null if all is well.</summary>
    public string? Failure => _failure;

    public LostRecords Lost
    {
        get
        {
            lock (_gate)
                return _lost = _disposed ? _lost : new LostRecords(Count(GaleLogLimit.LostFull), Count(GaleLogLimit.LostFlood));
        }
    }

    private uint NowMs => MonotonicClock.Milliseconds(time);

    private Span<byte> Logs => MemoryMarshal.AsRef<GaleLogState>(_state!.Bytes).Logs;

    /// <summary>Takes a table before the programs get it. What fails here must not hold the table up; the next one tries again.</summary>
    public void SetTable(ForwardingTable table, LocalBinding binding)
    {
        ServiceRow[] rows = [.. table.Services.Where(row => row.Definition.LogConnections)];
        lock (_gate)
        {
            _failure = null;
            if (rows.Length == 0 && _state is null && !IsPinned(Buffer))
                return;
            _tables.Add(table, binding, NowMs);
            try
            {
                OpenBuffer();
                ImmutableHashSet<int> logged = rows.Length == 0 ? [] : [.. rows.Select(row => (int)row.Id.Value), .. FormerIds(table)];
                foreach (int id in logged)
                    Logs[id] = 1;
                if (_logged?.SetEquals(logged) != true)
                    (_logged, _changedMs) = (logged, NowMs);
                if (_direct is null && (rows.Any(row => row.Forwarding != ForwardingMode.L4) || IsPinned(Direct)))
                    _direct = new DirectRecords(OpenInner(Direct, CreateDirect), isElsewhere, _tables, timeouts);
            }
            catch (BpfException e)
            {
                _failure = $"connections are not logged: {e.Message}";
            }
        }
    }

    /// <summary>Notes that an operator ends flows now.</summary>
    public void NoteDisconnect()
    {
        lock (_gate)
            _tables.NoteDisconnect(NowMs);
    }

    /// <summary>Forgets former tables, and stops logging their services, whose flows have been ended by now. Call it regularly.</summary>
    public void Expire()
    {
        lock (_gate)
        {
            _tables.Expire(NowMs);
            if (_disposed || _changedMs is not { } changed || NowMs - changed < RecentTables.KeptMs)
                return;
            for (int id = 0; id < Logs.Length; id++)
                Logs[id] = _logged!.Contains(id) ? (byte)1 : (byte)0;
            _changedMs = null;
        }
    }

    public int Read(Span<ConnectionRecord> records)
    {
        lock (_gate)
        {
            if (_disposed || _buffer is null)
                return 0;
            uint nowMs = NowMs;
            RecordDecoder decoder = new(_tables, time.GetUtcNow(), nowMs);
            int count = 0;
            while (count < records.Length && _buffer.TryTake(out GaleLogRecord raw))
                count += decoder.TryDecode(raw, out records[count]) ? 1 : 0;
            try
            {
                _direct?.Step(nowMs);
                while (count < records.Length && _direct is not null && _direct.TryTake(nowMs, out GaleLogRecord raw))
                    count += decoder.TryDecode(raw, out records[count]) ? 1 : 0;
            }
            catch (BpfException e)
            {
                _failure = $"idle connections of L2 and L3 are not logged: {e.Message}";
            }

            return count;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_disposed)
                return;
            _disposed = true;
            _counters.Dispose();
            _state?.Dispose();
            _buffer?.Dispose();
            _direct?.Dispose();
        }
    }

    private static BpfMap CreateDirect() => BpfMap.Create(
        BpfMapType.Hash, Direct, Unsafe.SizeOf<GaleFlowKey>(), Unsafe.SizeOf<GaleLogDirect>(), GaleLogLimit.DirectMax, NoPrealloc);

    /// <summary>Logged ids that no service has now. The flows of a renamed service keep such an id.</summary>
    private IEnumerable<int> FormerIds(ForwardingTable table) =>
        Enumerable.Range(0, Logs.Length).Where(id => Logs[id] != 0).Except(table.Services.Select(row => (int)row.Id.Value));

    private void OpenBuffer()
    {
        if (_buffer is not null)
            return;
        using BpfMap state = open("log_state");
        _state ??= state.MapMemory();
        using BpfMap buffer = OpenInner(Buffer, () => BpfMap.Create(BpfMapType.RingBuffer, Buffer, 0, 0, GaleLogLimit.BufferBytes, 0));
        _buffer = new MappedRingBuffer<GaleLogRecord>(buffer);
    }

    private bool IsPinned(string name) => pins is not null && PinDirectory.Has(pins.Path(name + Inner));

    /// <summary>An inner map has a pin of its own, because opening it by its id would need CAP_SYS_ADMIN.</summary>
    private BpfMap OpenInner(string name, Func<BpfMap> create)
    {
        using BpfMap outer = open(name);
        BpfMap inner = IsPinned(name) ? BpfMap.OpenPinned(pins!.Path(name + Inner)) : create();
        try
        {
            if (pins is not null && !IsPinned(name))
                inner.Pin(pins.Path(name + Inner));
            if (!outer.TryLookUp(0u, out uint id) || id != inner.Info.Id)
                outer.UpdateInner(0u, inner);
            return inner;
        }
        catch
        {
            inner.Dispose();
            throw;
        }
    }

    private ulong Count(uint index)
    {
        _counters.TryLookUpPerCpu(index, _perCpu.AsSpan());
        return _perCpu.Aggregate(0ul, (sum, cpu) => sum + cpu.Packets);
    }
}
