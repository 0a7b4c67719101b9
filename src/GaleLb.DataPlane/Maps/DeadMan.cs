using GaleLb.DataPlane.Flows;
using GaleLb.DataPlane.Layout;

namespace GaleLb.DataPlane.Maps;

/// <summary>Controls whether the packet programs open new flows: until a deadline that the control plane renews, or not at all.</summary>
/// <param name="limit">dead_man: how long new flows are opened without a renewal. Null for always.</param>
internal sealed class DeadMan(KernelMaps maps, TimeSpan? limit, TimeProvider time)
{
    /// <summary>Protects only the deadline, so that a slow table does not delay its renewal.</summary>
    private readonly Lock _gate = new();
    private bool _refuses;

    public bool TakesNewFlows
    {
        get
        {
            lock (_gate)
            {
                if (_refuses || limit is null)
                    return !_refuses;
                return maps.DeadMan.TryLookUp(0u, out ulong until) && MonotonicClock.Nanoseconds(time) <= until;
            }
        }
    }

    /// <summary>Renews the deadline.</summary>
    public void Confirm()
    {
        if (limit is not { } length)
            return;
        lock (_gate)
        {
            if (_refuses)
                return;
            maps.DeadMan.Update(0u, MonotonicClock.Nanoseconds(time) + (ulong)(length.TotalMilliseconds * 1_000_000));
        }
    }

    /// <summary>Sets the deadline of services with one writer; null for none.</summary>
    public void AdmitWriters(TimeSpan? length) => maps.Small.SetWritersUntil(
        length is { } left ? MonotonicClock.Nanoseconds(time) + (ulong)(left.Ticks * TimeSpan.NanosecondsPerTick) : 0);

    /// <summary>Refuses new flows, or opens them again. The caller lets no other map be written meanwhile.</summary>
    public void Refuse(bool on)
    {
        if (on == _refuses)
            return;
        lock (_gate)
        {
            _refuses = on;
            if (on)
                maps.DeadMan.Update(0u, 0ul);
        }

        maps.SetFlag(GaleConfigFlag.DeadMan, on || limit is not null);
    }
}
