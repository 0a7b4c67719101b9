using System.Collections.Immutable;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Maps;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Programs;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Kernel;

/// <summary>Reads the counters of the packet programs, and names them by the table that is in effect.</summary>
internal sealed class KernelCounters(
    KernelSetup setup, DataPlaneState state, CounterSlots counterSlots, FlowSweeper sweeper, RedirectErrors? redirectErrors,
    BpfMappedArray silenceMemory) : ITrafficCounters
{
    public Counters ReadCounters()
    {
        ForwardingTable? current;
        lock (state.Gate)
            current = state.Table;
        return CounterReader.Read(setup.Maps, current, counterSlots, sweeper.Counters) with
        {
            RedirectErrors = redirectErrors?.Count ?? 0,
        };
    }

    public ImmutableArray<ServiceCounter> ReadServiceCounters()
    {
        ForwardingTable? current;
        lock (state.Gate)
            current = state.Table;
        return current is null ? [] : CounterReader.ReadServices(setup.Maps, current, counterSlots);
    }

    public ImmutableArray<string> ReadUnansweredNodes(TimeSpan silence)
    {
        // The caller must not wait while a table is applied. It asks again soon.
        if (!state.Gate.TryEnter())
            return [];
        ForwardingTable? current = state.IsDisposed ? null : state.Table;
        state.Gate.Exit();
        return current is null ? [] : UnansweredNodes.Read(silenceMemory, current, silence, MonotonicClock.Milliseconds(setup.Time));
    }

    public BlockCounter ReadBlock(ClientPrefix prefix) => CounterReader.ReadBlock(setup.Maps, prefix);
}
