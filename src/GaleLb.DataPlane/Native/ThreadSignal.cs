using Microsoft.Win32.SafeHandles;

namespace GaleLb.DataPlane.Native;

/// <summary>
/// Lets one thread sleep in the kernel until a time has passed or another thread wakes it. Each wait of .NET, also Thread.Sleep, takes
/// several locks before and after, and cannot wait for a socket too.
/// </summary>
public sealed unsafe class ThreadSignal : SafeHandleMinusOneIsInvalid
{
    private const short Readable = 1;

    /// <exception cref="BpfException">The kernel refused.</exception>
    public ThreadSignal()
        : base(ownsHandle: true)
    {
        const int CloseOnExec = 0x80000;
        SetHandle(LibC.eventfd(0, CloseOnExec));
        if (IsInvalid)
            throw BpfException.LastError("create an eventfd");
    }

    /// <summary>Ends the present wait, or the next one.</summary>
    public void Set() => _ = LibC.eventfd_write(this, 1);

    /// <summary>Ends early after <see cref="Set"/>, or after a signal of the kernel.</summary>
    public void Wait(long milliseconds) => _ = Wait(milliseconds, socket: -1);

    /// <summary>Also ends when a socket can be read or has an error. Returns whether that is so.</summary>
    internal bool Wait(long milliseconds, int socket)
    {
        PollFd* polled = stackalloc PollFd[] { new() { Fd = (int)handle, Events = Readable }, new() { Fd = socket, Events = Readable } };
        _ = LibC.poll(polled, 2, (int)Math.Clamp(milliseconds, 0, int.MaxValue));
        if (polled[0].ReturnedEvents != 0)
            _ = LibC.eventfd_read(this, out _);
        return polled[1].ReturnedEvents != 0;
    }

    protected override bool ReleaseHandle() => LibC.close((int)handle) == 0;
}
