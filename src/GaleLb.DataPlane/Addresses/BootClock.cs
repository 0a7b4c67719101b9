using GaleLb.DataPlane.Native;

namespace GaleLb.DataPlane.Addresses;

/// <summary>CLOCK_BOOTTIME, which the packet programs compare leases with. It includes the time while the machine is suspended.</summary>
public static class BootClock
{
    public static unsafe TimeSpan Now
    {
        get
        {
            const int BootTime = 7;
            long* time = stackalloc long[2]; // struct timespec: seconds, nanoseconds
            if (LibC.clock_gettime(BootTime, time) != 0)
                throw BpfException.LastError("read the clock");
            return TimeSpan.FromSeconds(time[0]) + TimeSpan.FromTicks(time[1] / 100);
        }
    }
}
