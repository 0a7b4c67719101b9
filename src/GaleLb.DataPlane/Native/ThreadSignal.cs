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
        if (IsInvalid) throw BpfException.LastError("create an eventfd");
    }

    /// <summary>Ends the present wait, or the next one.</summary>
    public void Set() => _ = LibC.eventfd_write(this, 1);

    /// <summary>Returns whether <see cref="Set"/> has ended the wait. A signal of the kernel may end it early too.</summary>
    public bool Wait(long milliseconds) => Wait(milliseconds, socket: -1, out _);

    /// <summary>Also ends when a socket can be read, or has an error.</summary>
    internal bool Wait(long milliseconds, int socket, out bool isReadable)
    {
        PollFd* polled = stackalloc PollFd[] { new() { Fd = (int)handle, Events = Readable }, new() { Fd = socket, Events = Readable } };
        _ = LibC.poll(polled, 2, (int)Math.Clamp(milliseconds, 0, int.MaxValue));
        isReadable = polled[1].ReturnedEvents != 0;
        return polled[0].ReturnedEvents != 0 && LibC.eventfd_read(this, out _) == 0;
    }

    protected override bool ReleaseHandle() => LibC.close((int)handle) == 0;
}
