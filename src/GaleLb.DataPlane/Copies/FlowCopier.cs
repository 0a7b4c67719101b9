using System.Collections.Immutable;
using System.Numerics;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Pins;
using GaleLb.DataPlane.Programs;

namespace GaleLb.DataPlane.Copies;

/// <summary>Copies flows from and to the kernel's flow table.</summary>
internal sealed class FlowCopier : IFlowCopier, IDisposable
{
    private const byte Udp = 17;

    /// <summary>COPIES_MAX in bpf/flow_copies.bpf.c.</summary>
    internal const int StepSize = 1024;

    /// <summary>The programs note the time of a flow's packets once a second, by a clock that is a tick late.</summary>
    private const uint SeenGrainMs = 1_100;

    /// <summary>A little more than the time between two passes over the table.</summary>
    private const int UsedMs = 35_000;

    /// <summary>
    /// A replica that returns sends others the connections that only its kernel knows. Until they are reported, they stay here.
    /// </summary>
    private const int NewMs = 10_000;

    /// <summary>After that, most clients have confirmed a connection that the node has accepted.</summary>
    private const int HandshakeMs = 200;

    /// <summary>In this time, a node answers a packet, and the replica that gets the answer reports it.</summary>
    private const uint AnswerMs = 300;

    private sealed record Held(ImmutableHashSet<GaleAddress> Sources, TimeSpan Until);

    private readonly Lock _reading = new();
    private readonly Lock _inserting = new();
    private readonly FlowTable _table;
    private readonly BpfMappedArray _changes;
    private readonly BpfProgram _program;
    private readonly BpfMap _progress;
    private readonly BpfMappedArray _copies;
    private readonly TimeProvider _time;
    private readonly Func<ImmutableHashSet<GaleAddress>> _allSources;

    /// <summary>By bucket, a bit for each slot whose flow was reported as open. Its end must follow, however young it is.</summary>
    private readonly uint[] _reportedOpen;
    private Held _held = new([], TimeSpan.MaxValue);
    private ushort _number;
    private bool _disposed;

    private FlowCopier(
        FlowTable table, BpfMappedArray changes, BpfObject obj, Func<ImmutableHashSet<GaleAddress>> allSources, TimeProvider time)
    {
        (_table, _changes, _allSources, _time) = (table, changes, allSources, time);
        _reportedOpen = new uint[table.Sets];
        _program = obj.OpenProgram(GaleObject.Copy);
        _progress = obj.OpenMap("copying");
        using BpfMap map = obj.OpenMap("copies");
        _copies = map.MapMemory();
        // Copies that an earlier process has left must not look like those of the next pass.
        _number = (ushort)Random.Shared.Next(GaleLimit.CopyDisputed);
    }

    public ImmutableHashSet<GaleAddress> AllSources => _allSources();

    public int Sets => _table.Sets;

    public uint NowMs => MonotonicClock.Milliseconds(_time);

    /// <summary>Loads the program, and maps the pinned flow table.</summary>
    internal static FlowCopier Open(PinDirectory pins, uint flowSeed, Func<ImmutableHashSet<GaleAddress>> allSources, TimeProvider time)
    {
        using BpfObject obj = GaleObject.OpenCopies();
        FlowTable flows = FlowTable.OpenPinned(pins.Root, flowSeed);
        try
        {
            FlowTable.SetSizes(obj, (uint)flows.Sets);
            obj.Map(FlowTable.Changes).SetMaxEntries((uint)flows.Sets);
            foreach (BpfMapDefinition map in ProgramSet.Pinned(obj))
                map.SetPinPath(pins.Path(map.Name));
            obj.Load();
            using BpfMap pinned = BpfMap.OpenPinned(pins.Path(FlowTable.Changes));
            return new FlowCopier(flows, pinned.MapMemory(), obj, allSources, time);
        }
        catch
        {
            flows.Dispose();
            throw;
        }
    }

    public ImmutableHashSet<GaleAddress> Sources
    {
        get
        {
            Held now = Volatile.Read(ref _held);
            return BootClock.Now <= now.Until ? now.Sources : [];
        }
    }

    /// <summary>Sets <see cref="Sources"/> until a moment on the clock of leases. Called by one thread at a time.</summary>
    public void Hold(ImmutableHashSet<GaleAddress> sources, TimeSpan until) => Volatile.Write(ref _held, new Held(sources, until));

    public void ReadChanged(ICollection<FlowRecord> found, int ageMs)
    {
        lock (_reading)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            Span<ulong> marks = MemoryMarshal.Cast<byte, ulong>(_changes.Bytes);
            ImmutableHashSet<GaleAddress> held = Sources;
            Prefetch(marks);
            for (int set = 0; set < marks.Length; set++)
            {
                int next = marks[set..].IndexOfAnyExcept(0ul);
                if (next < 0)
                    return;
                set += next;
                // First the marks, then the flows: what changes meanwhile is marked again.
                for (ulong changed = Interlocked.Exchange(ref marks[set], 0); changed != 0; changed &= changed - 1)
                {
                    int slot = BitOperations.TrailingZeroCount(changed);
                    if (!ReadChanged(set, slot, found, ageMs, held))
                        Interlocked.Or(ref marks[set], 1ul << slot);
                }
            }
        }
    }

    public void ReadSets(int first, int count, ImmutableHashSet<GaleAddress> from, ICollection<FlowRecord> found)
    {
        lock (_reading)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            for (int set = first; set < Math.Min(first + count, Sets); set++)
            {
                for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
                {
                    if (TryRead(set, slot, out FlowRecord flow) && (from.Contains(flow.Flow.Source) || IsOnlyUsedHere(set, slot, flow)))
                        Report(set, slot, flow, found);
                }
            }
        }
    }

    public ushort NextNumber()
    {
        lock (_inserting)
        {
            if (++_number >= GaleLimit.CopyDisputed)
                _number = 1;
            return _number;
        }
    }

    public int Insert(ReadOnlySpan<FlowRecord> flows, ushort copied)
    {
        ulong refused = 0;
        lock (_inserting)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            while (!flows.IsEmpty)
            {
                int count = Math.Min(flows.Length, StepSize);
                Span<GaleCopy> step = MemoryMarshal.Cast<byte, GaleCopy>(_copies.Bytes);
                for (int i = 0; i < count; i++)
                {
                    _table.Prefetch(flows[i].Key);
                    step[i] = new GaleCopy
                    {
                        Key = flows[i].Key,
                        Flow = flows[i].Flow,
                        Copied = copied,
                        Proxy = flows[i].Proxy,
                        ProxyStart = flows[i].ProxyStart,
                        HasCookie = flows[i].Cookie is null ? (byte)0 : (byte)1,
                        Cookie = flows[i].Cookie.GetValueOrDefault(),
                    };
                }

                refused += Run(count).Refused;
                flows = flows[count..];
            }
        }

        return (int)refused;
    }

    public void Forget(IReadOnlySet<GaleAddress> from, ushort current, uint sinceMs, Predicate<GaleAddress> isSpared)
    {
        if (from.Count == 0)
            return;
        List<GaleCopy> old = [];
        for (int set = 0; set < Sets; set++)
        {
            lock (_reading)
            {
                ObjectDisposedException.ThrowIf(_disposed, this);
                for (int slot = 0; slot < GaleLimit.FlowSlots; slot++)
                {
                    // If the flow is reported after this, it gets another number, and the program leaves it.
                    if (_table.CopiedIn(set, slot) is not { } copied || (copied & ~GaleLimit.CopyDisputed) == current)
                        continue;
                    bool hasNamedSource = _table.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow) && from.Contains(flow.Source);
                    if (!hasNamedSource)
                        continue;

                    bool isKept = copied == 0 && IsUsedOrNew(flow, sinceMs);
                    if (!isKept && !isSpared(flow.Source))
                        old.Add(new GaleCopy { Key = key, Flow = flow with { State = GaleFlowState.None }, Copied = copied });
                }
            }

            if (old.Count < StepSize - GaleLimit.FlowSlots && set < Sets - 1)
                continue;
            lock (_inserting)
            {
                ObjectDisposedException.ThrowIf(_disposed, this);
                CollectionsMarshal.AsSpan(old).CopyTo(MemoryMarshal.Cast<byte, GaleCopy>(_copies.Bytes));
                Run(old.Count);
            }

            old.Clear();
        }
    }

    public void Dispose()
    {
        lock (_reading)
        {
            lock (_inserting)
            {
                if (_disposed)
                    return;
                _disposed = true;
                _table.Dispose();
                _changes.Dispose();
                _copies.Dispose();
                _program.Dispose();
                _progress.Dispose();
            }
        }
    }

    /// <summary>A client on a machine that has the service address uses it as its own. Clients on other replicas do so too.</summary>
    private static bool IsForOthers(in GaleFlowKey key) => key.Source != key.Destination;

    /// <summary>A flow that its client has replaced is over, although it stays here for the last packets of its node.</summary>
    private static GaleFlow AsReplaced(in GaleFlow flow) => flow.IsOpen
        ? flow with { State = GaleFlowState.Closed, NodeGeneration = GaleLimit.GenerationEnded, FinClient = 1, FinNode = 1 }
        : flow;

    private bool IsUsedOrNew(in GaleFlow flow, uint sinceMs)
    {
        uint nowMs = NowMs;
        return (int)(flow.LastSeenMs - (sinceMs - SeenGrainMs)) >= 0
            || MonotonicClock.MsSince(flow.CreatedMs, nowMs) <= MonotonicClock.MsSince(sinceMs - NewMs, nowMs);
    }

    private void Prefetch(ReadOnlySpan<ulong> marks)
    {
        for (int set = 0; set < marks.Length; set++)
        {
            int next = marks[set..].IndexOfAnyExcept(0ul);
            if (next < 0)
                return;
            set += next;
            for (ulong changed = marks[set]; changed != 0; changed &= changed - 1)
                _table.Prefetch(set, BitOperations.TrailingZeroCount(changed));
        }
    }

    /// <summary>Returns false if the flow is still too young, and must be read again.</summary>
    private bool ReadChanged(int set, int slot, ICollection<FlowRecord> found, int ageMs, ImmutableHashSet<GaleAddress> held)
    {
        if (!_table.TryCopy(set, slot, out GaleFlowKey key, out GaleFlow flow) || !IsForOthers(key))
            return true;
        if (flow.Direction == GaleFlowDirection.Reverse)
            flow = AsReplaced(flow) with { Direction = GaleFlowDirection.Forward };
        if (flow.State == GaleFlowState.SynReceived)
        {
            // After a repeated SYN, the node's last answer is much younger than the flow.
            if (ageMs > 0)
                return MonotonicClock.IdleMs(flow.LastSeenMs, NowMs) > HandshakeMs;
            // The programs of 0.5.0 mark a repeated SYN in the byte of the node's FIN.
            flow = flow with { FinNode = 0 };
        }
        else if (FlowTable.IsHalfOpen(flow.State))
        {
            return true;
        }

        bool isKnownElsewhere = (_reportedOpen[set] & (1u << slot)) != 0 || !held.Contains(flow.Source);
        if (MonotonicClock.MsSince(flow.CreatedMs, NowMs) < ageMs && (flow.IsOpen || !isKnownElsewhere))
            return !flow.IsOpen;
        if (ageMs > 0 && AwaitsAnswerElsewhere(flow, held))
            return false;
        Report(set, slot, Record(set, slot, key, flow), found);
        // A stray FIN may have moved the start into the future (slot_resume), which a report cannot say.
        return !flow.IsOpen || !MonotonicClock.IsAhead(flow.CreatedMs, NowMs);
    }

    private void Report(int set, int slot, in FlowRecord flow, ICollection<FlowRecord> found)
    {
        bool isOpen = flow.Flow.IsOpen || flow.Flow.State == GaleFlowState.SynReceived;
        _reportedOpen[set] = isOpen ? _reportedOpen[set] | (1u << slot) : _reportedOpen[set] & ~(1u << slot);
        found.Add(flow);
    }

    /// <summary>The node's answer may be a reset. The report waits, so that it does not cross the owner's report of that answer.</summary>
    private bool AwaitsAnswerElsewhere(in GaleFlow flow, ImmutableHashSet<GaleAddress> held) =>
        flow.State == GaleFlowState.Established && !held.Contains(flow.Source) && NowMs - flow.LastSeenMs < AnswerMs;

    private FlowRecord Record(int set, int slot, in GaleFlowKey key, in GaleFlow flow)
    {
        (GaleFlowProxy proxy, uint start) = _table.ProxyOf(set, slot);
        return new FlowRecord(key, flow, proxy, start) { Cookie = _table.CookieOf(set, slot) };
    }

    private bool TryRead(int set, int slot, out FlowRecord found)
    {
        bool isConfirmed = _table.TryRead(set, slot, out GaleFlowKey key, out GaleFlow flow) && !FlowTable.IsHalfOpen(flow.State);
        bool isReported = isConfirmed && flow.Direction == GaleFlowDirection.Forward && IsForOthers(key);
        found = isReported ? Record(set, slot, key, flow) : default;
        return isReported;
    }

    /// <summary>
    /// Whether the replica that has the flow's source address may see no packets of it, because only the client sends. It would give the
    /// port to another client. TCP is acknowledged.
    /// </summary>
    private bool IsOnlyUsedHere(int set, int slot, in FlowRecord flow) =>
        flow.Key.Protocol == Udp && _table.CopiedIn(set, slot) == 0 && NowMs - flow.Flow.LastSeenMs < UsedMs;

    private GaleCopying Run(int count)
    {
        _progress.Update(0u, default(GaleCopying));
        GaleCopying reached = default;
        while ((int)reached.Next < count)
        {
            FlowSweeper.RunStep(_program, count - (int)reached.Next);
            _progress.TryLookUp(0u, out reached);
        }

        return reached;
    }
}
