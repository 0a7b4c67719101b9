using System.Collections.Immutable;
using GaleLb.DataPlane.Layout;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>Reads idle connections from those parts of the flow table in which the sweeper has counted some.</summary>
/// <param name="sets">The number of buckets of the flow table.</param>
/// <param name="heldSources">The source addresses that this replica has a lease for; null if they do not move.</param>
/// <param name="established">The timeout of services that have none of their own.</param>
internal sealed class IdleFlows(
    uint sets, Func<FlowTable> open, FlowEnder ender, Func<ImmutableHashSet<GaleAddress>?> heldSources, TimeSpan established,
    TimeProvider time) : IIdleFlows
{
    private const int SetsInPart = 16;

    /// <summary>COPY_AHEAD_MS and LAST_SEEN_GRAIN_MS in bpf/maps/clock.h.</summary>
    private const uint CopyAheadMs = 55_000, GrainMs = 1_000;

    /// <summary>Has no lock, because the next pass of the sweeper repeats a mark that was lost.</summary>
    private readonly bool[] _marked = new bool[(sets + SetsInPart - 1) / SetsInPart];
    private readonly long _begun = time.GetTimestamp();
    private int _next;

    /// <summary>The services in the kernel; none before the first table.</summary>
    public required Func<ImmutableArray<ServiceRow>> Services { get; init; }

    /// <summary>Whether the flow table is that of an earlier process.</summary>
    public required bool IsInherited { get; init; }

    public bool HasCandidates => _marked.AsSpan().Contains(true);

    public uint KnownMs => IsInherited ? uint.MaxValue : uint.CreateSaturating(time.GetElapsedTime(_begun).TotalMilliseconds);

    /// <summary>Notes that there are idle connections in a range of buckets, which includes the last one.</summary>
    public void Mark(int first, int last) =>
        _marked.AsSpan((first / SetsInPart)..Math.Min(_marked.Length, (last / SetsInPart) + 1)).Fill(true);

    public IReadOnlyList<IdleFlow> Take()
    {
        Dictionary<int, long> timeoutsMs = [];
        foreach (ServiceRow service in Services())
            timeoutsMs[service.Id.Value] = service.Definition.IdleTimeoutMs is > 0 and var own ? own : (long)established.TotalMilliseconds;
        List<IdleFlow> found = [];
        using FlowTable flows = open();
        for (int left = _marked.Length; left > 0 && found.Count <= IIdleFlows.TakenMax - (SetsInPart * GaleLimit.FlowSlots); left--)
        {
            if (Interlocked.Exchange(ref _marked[_next], false))
                ReadPart(flows, _next * SetsInPart, timeoutsMs, found);
            _next = (_next + 1) % _marked.Length;
        }

        return found;
    }

    public uint[] ReadIdleMs(ReadOnlySpan<GaleFlowKey> keys)
    {
        using FlowTable flows = open();
        uint[] idleMs = new uint[keys.Length];
        for (int i = 0; i < keys.Length; i++)
            idleMs[i] = ReadIdleMs(flows, keys[i]);
        return idleMs;
    }

    public bool TryEnd(IdleFlow flow, uint idleMs, uint knownMs) => heldSources()?.Contains(flow.Source) != false
        && ender.TryEnd(new GaleEndRequest { Slot = flow.Slot, Version = flow.Version, OnlyIdle = 1, IdleMs = idleMs, KnownMs = knownMs });

    private static bool IsOpen(GaleFlowState state) => state is GaleFlowState.Established or GaleFlowState.Fin;

    /// <summary>The time stamp of a copy counts although it is ahead, because its last report may have been overdue.</summary>
    private void ReadPart(FlowTable flows, int first, Dictionary<int, long> timeoutsMs, List<IdleFlow> found)
    {
        ImmutableHashSet<GaleAddress>? held = heldSources();
        uint nowMs = MonotonicClock.Milliseconds(time);
        for (int set = first; set < Math.Min(first + SetsInPart, flows.Sets); set++)
        {
            for (int index = 0; index < GaleLimit.FlowSlots; index++)
            {
                if (flows.CopiedIn(set, index) is not { } copied)
                    continue;
                ref GaleFlowSlot slot = ref flows.At(set).Slot[index];
                uint version = Volatile.Read(ref slot.Version);
                bool isIdle = timeoutsMs.TryGetValue(slot.ServiceId, out long timeoutMs) && IsOpen(slot.State)
                    && MonotonicClock.MsSince(slot.LastSeenMs, nowMs) > timeoutMs + GrainMs;
                if (!isIdle || !flows.TryCopy(set, index, out GaleFlowKey key, out GaleFlow flow))
                    continue;
                if (held?.Contains(flow.Source) ?? copied == 0)
                    found.Add(new IdleFlow(key, flow.Source, (uint)((set * FlowEnder.SlotsInSet) + index), version, timeoutMs));
            }
        }
    }

    private uint ReadIdleMs(FlowTable flows, in GaleFlowKey key)
    {
        (int set, ushort tag) = FlowTable.Position(key, flows.Sets, flows.Seed);
        for (int index = 0; index < GaleLimit.FlowSlots; index++)
        {
            if (flows.At(set).Tag[index] != tag)
                continue;
            // Packets and reports write the time stamp and the mark of a copy one after the other. In doubt, the later time counts.
            bool wasCopy = flows.CopiedIn(set, index) > 0;
            if (!flows.TryCopy(set, index, out GaleFlowKey stored, out GaleFlow flow) || stored != key)
                continue;
            bool isAhead = wasCopy && flows.CopiedIn(set, index) > 0 && IsOpen(flow.State);
            return MonotonicClock.MsSince(flow.LastSeenMs - (isAhead ? CopyAheadMs : 0), MonotonicClock.Milliseconds(time));
        }

        return uint.MaxValue;
    }
}
