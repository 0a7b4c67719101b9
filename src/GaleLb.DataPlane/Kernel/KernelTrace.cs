using System.Collections.Immutable;
using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Netlink;
using GaleLb.DataPlane.Programs;
using GaleLb.DataPlane.Tracing;

namespace GaleLb.DataPlane.Kernel;

/// <summary>A running trace. The tracing programs replace the others until it ends.</summary>
/// <param name="end">Attaches the other programs again; called once.</param>
internal sealed class KernelTrace(TracingPrograms programs, NetworkSnapshot network, TimeProvider time, Action end) : IPacketTrace
{
    private readonly Lock _gate = new();
    private ulong _lost;
    private bool _ended;

    public ulong Lost
    {
        get
        {
            lock (_gate)
                return _ended ? _lost : programs.Lost;
        }
    }

    public ImmutableArray<TracedPacket> Take()
    {
        lock (_gate)
        {
            if (_ended)
                return [];
            ulong now = MonotonicClock.Nanoseconds(time);
            return [.. programs.TakeTold().Select(record => TraceRecords.Describe(record, now, network))];
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_ended)
                return;
            _ended = true;
            end();
            _lost = programs.Lost;
            programs.Dispose();
        }
    }
}
